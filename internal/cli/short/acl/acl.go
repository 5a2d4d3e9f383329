// Package acl is the command "barnabas acl". scope.go reads the options that its subcommands share,
// and doubts.go finds what in them probably matches nothing.
package acl

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

const principalHelp = "A PRINCIPAL without a colon is a user, so alice is User:alice. '*' stands for all users, and as a name for all resources."

// Command returns the declaration of the command.
func Command() short.Command {
	optional := []short.Arg{{Name: "PRINCIPAL", Many: true, Optional: true}}
	return short.Command{
		Name:  "acl",
		About: "list, create and delete ACLs",
		Commands: []short.Command{{
			Name:     "list",
			Aliases:  []string{"ls"},
			About:    "list ACLs",
			Help:     "The options are filters. A resource selects all ACLs that apply to it, also by a prefix or by '*'. A principal selects only its own.",
			Examples: []string{"barnabas acl list", "barnabas acl list alice", "barnabas acl list --topic orders"},
			Args:     optional,
			Options:  scopeOptions(),
			Uses:     short.Cluster | short.JSON,
			Run:      list,
		}, {
			Name:  "create",
			About: "allow or deny operations on resources",
			Help:  "It creates an ACL for each combination of principal, resource, operation and host, and refuses one that can never match. " + principalHelp,
			Examples: []string{"barnabas acl create alice --allow read,describe --topic orders",
				"barnabas acl create billing --consumer --topic orders --group billing", "barnabas acl create shop --producer --topic shop- --prefixed"},
			Args:    []short.Arg{{Name: "PRINCIPAL", Many: true}},
			Options: scopeOptions(),
			Uses:    short.Cluster | short.JSON,
			Run:     create,
		}, {
			Name:     "delete",
			Aliases:  []string{"rm"},
			About:    "delete ACLs",
			Help:     "The options are filters, and a principal or a resource is required. A resource selects only the ACLs with exactly that name and pattern.",
			Examples: []string{"barnabas acl delete alice", "barnabas acl delete alice --allow read --topic orders"},
			Args:     optional,
			Options:  append(scopeOptions(), short.Option{Name: "if-exists", Help: "It is no error if no ACL matches."}),
			Uses:     short.Cluster | short.JSON | short.Confirmation,
			Run:      remove,
		}},
	}
}

func list(c *short.Call) error {
	s, err := scopeOf(c)
	if err != nil {
		return err
	}
	if !c.Has("prefixed") {
		s.pattern = "MATCH"
	}
	_, acls, err := find(c, s)
	if err != nil {
		return err
	}
	return printACLs(c, acls)
}

func create(c *short.Call) error {
	s, err := scopeOf(c)
	if err != nil {
		return err
	}
	if c.Has("consumer") && (!c.Has("topic") || !c.Has("group")) {
		return short.Usagef("--consumer needs --topic and --group")
	}
	acls, err := s.combinations()
	if err != nil {
		return err
	}
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	if err := admin.CreateACLs(c.Context, acls...); err != nil {
		return explain(err)
	}
	err = printACLs(c, acls)
	warnOfDoubts(c, s.doubts())
	return err
}

// warnOfDoubts follows the table, so that a long one does not push the warnings off the screen.
func warnOfDoubts(c *short.Call, doubts []string) {
	for _, doubt := range doubts {
		c.Warnf("%s", doubt)
	}
	if len(doubts) > 0 {
		c.Warnf("The ACLs were created as written. barnabas acl delete with the same arguments removes them.")
	}
}

// remove deletes exactly the ACLs that it has shown, and not one that is created while it asks.
func remove(c *short.Call) error {
	s, err := scopeOf(c)
	if err != nil {
		return err
	}
	if len(s.principals) == 0 && len(s.resources) == 0 {
		return short.Usagef("name a principal or a resource")
	}
	admin, acls, err := find(c, s)
	switch {
	case err != nil:
		return err
	case len(acls) == 0 && c.Has("if-exists"):
		return printACLs(c, nil)
	case len(acls) == 0:
		return short.NotFoundf("No ACL matches.")
	}
	var filters []client.ACLFilter
	var details []string
	for _, a := range acls {
		filters = append(filters, a.Filter())
		details = append(details, strings.TrimPrefix(a.String(), "ACL "))
	}
	if err := c.Confirm("delete "+phrase.Counted(len(acls), "ACL"), details...); err != nil {
		return err
	}
	deleted, err := admin.DeleteACLs(c.Context, filters...)
	return errors.Join(err, printACLs(c, sorted(deleted)))
}

// find returns the ACLs in a scope, sorted.
func find(c *short.Call, s scope) (*tool.Admin, []client.ACL, error) {
	admin, err := c.Admin()
	if err != nil {
		return nil, nil, err
	}
	var all []client.ACL
	for _, filter := range s.filters() {
		acls, err := admin.DescribeACLs(c.Context, filter)
		if err != nil {
			return nil, nil, explain(adminops.FirstCause(err))
		}
		all = append(all, acls...)
	}
	return admin, sorted(slices.DeleteFunc(all, func(a client.ACL) bool { return !s.includes(a) })), nil
}

// explain reports a cluster without an authorizer once, and not for each ACL.
func explain(err error) error {
	if !errors.Is(err, kerr.SecurityDisabled) {
		return err
	}
	return tool.WithHint(errors.New("the cluster has no authorizer, so it allows everything and stores no ACLs"),
		"Set authorizer.class.name on all nodes. barnabas dev --secure starts a local cluster that has one.")
}

func cells(a client.ACL) []string {
	return []string{a.Principal, a.ResourceType, a.ResourceName, a.PatternType, a.Permission, a.Operation, a.Host}
}

func sorted(acls []client.ACL) []client.ACL {
	sorting.SortFunc(acls, func(a, b client.ACL) int { return slices.Compare(cells(a), cells(b)) })
	return slices.Compact(acls)
}

func printACLs(c *short.Call, acls []client.ACL) error {
	type entry struct {
		ResourceType string `json:"resourceType"`
		ResourceName string `json:"resourceName"`
		PatternType  string `json:"patternType"`
		Principal    string `json:"principal"`
		Host         string `json:"host"`
		Operation    string `json:"operation"`
		Permission   string `json:"permission"`
	}
	all := []entry{}
	var rows [][]string
	for _, a := range acls {
		all = append(all, entry(a))
		rows = append(rows, cells(a))
	}
	return c.Print(all, []string{"PRINCIPAL", "RESOURCE", "NAME", "PATTERN", "PERMISSION", "OPERATION", "HOST"}, rows)
}
