package group

import (
	"cmp"
	"errors"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
)

func listCommand() short.Command {
	return short.Command{
		Name:     "list",
		Aliases:  []string{"ls"},
		About:    "list groups",
		Examples: []string{"barnabas group list", "barnabas group list --type share"},
		Options: []short.Option{
			{Name: "type", Value: "TYPE", Many: true, Choices: []string{"classic", "consumer", "share", "streams"}, Help: "List only groups of this type."},
			{Name: "state", Value: "STATE", Many: true, Help: "List only groups in this state.",
				Choices: []string{"Empty", "Stable", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead"}},
		},
		Uses: short.Cluster | short.JSON,
		Run:  list,
	}
}

type listing struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Protocol string `json:"protocol"`
	State    string `json:"state"`
}

// typeName returns the spelling of group.protocol. A broker that reports no type has classic groups only.
func typeName(groupType string) string { return strings.ToLower(cmp.Or(groupType, "classic")) }

// list prints the groups of the brokers that respond, and fails if one does not.
func list(c *short.Call) error {
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	groups, err := admin.ListGroups(c.Context, client.GroupFilter{Types: c.All("type"), States: c.All("state")})
	if err != nil && len(groups) == 0 {
		return err
	}
	sorting.SortFunc(groups, func(a, b client.GroupListing) int { return cmp.Compare(a.GroupID, b.GroupID) })
	all := []listing{}
	var rows [][]string
	for _, g := range groups {
		all = append(all, listing{Name: g.GroupID, Type: typeName(g.Type), Protocol: g.Protocol, State: g.State})
		rows = append(rows, []string{g.GroupID, typeName(g.Type), g.Protocol, g.State})
	}
	return errors.Join(err, c.Print(all, []string{"GROUP", "TYPE", "PROTOCOL", "STATE"}, rows))
}
