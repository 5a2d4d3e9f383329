package groups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
)

// consumerGroupTypes and consumerProtocols choose what consumer-groups is about.
var (
	consumerGroupTypes = []string{"Classic", "Consumer"}
	consumerProtocols  = []string{"", "consumer"}
)

// consumerGroupStates are the states of consumer groups, as the tool lists them.
var consumerGroupStates = []string{"Stable", "Assigning", "Reconciling", "PreparingRebalance", "CompletingRebalance", "Dead", "Empty"}

// listGroups returns groups in the order in which Apache Kafka's admin client keeps them.
func listGroups(admin *tool.Admin, filter client.GroupFilter) ([]client.GroupListing, error) {
	groups, err := admin.ListGroups(admin.IO.Context, filter)
	hash := func(g client.GroupListing) int32 { return java.StringHash(g.GroupID) }
	return tool.AsInHashMap(groups, hash, tool.SmallestTable), tool.ClientError(err)
}

// listFilter is what --list asks for.
func (t *groupsTool) listFilter() (filter client.GroupFilter, err error) {
	filter = client.GroupFilter{Types: consumerGroupTypes, Protocols: consumerProtocols}
	if !t.set.Has("type") && !t.set.Has("state") {
		return filter, nil
	}
	var ok bool
	filter.Types, ok = namesIn(t.set.Get("type"), consumerGroupTypes)
	if !ok {
		return filter, &tool.UsageError{Text: fmt.Sprintf("Invalid types list '%s'. Valid types are: Consumer, Classic", t.set.Get("type"))}
	}
	filter.States, ok = namesIn(t.set.Get("state"), consumerGroupStates)
	if !ok {
		return filter, &tool.UsageError{Text: fmt.Sprintf("Invalid state list '%s'. Valid states are: %s", t.set.Get("state"), strings.Join(consumerGroupStates, ", "))}
	}
	return filter, nil
}

// list prints groups, with their types and states if asked for.
func (t *groupsTool) list(filter client.GroupFilter) error {
	withType, withState := t.set.Has("type"), t.set.Has("state")
	groups, err := listGroups(t.admin, filter)
	if err != nil {
		return &tool.ExecutionError{Err: err}
	}
	if t.asJSON {
		return tool.PrintJSON(t.o, listedGroups(groups))
	}
	if !withType && !withState {
		for _, g := range groups {
			t.o.Printf("%s\n", tool.Printable(g.GroupID))
		}
		return nil
	}
	width := 25
	for _, g := range groups {
		width = max(width, tool.Width(g.GroupID)+10)
	}
	row := func(group, kind, state string) {
		t.o.Printf("%s", tool.Pad(group, width))
		if withType {
			t.o.Printf(" %-20s", kind)
		}
		if withState {
			t.o.Printf(" %-20s", state)
		}
		t.o.Printf("\n")
	}
	row("GROUP", "TYPE", "STATE")
	for _, g := range groups {
		row(g.GroupID, typeName(g.Type, "Unknown"), cmp.Or(g.State, "Unknown"))
	}
	return nil
}

func listedGroups(groups []client.GroupListing) []listedGroup {
	out := []listedGroup{}
	for _, g := range groups {
		out = append(out, listedGroup{
			Group:    g.GroupID,
			Type:     typeName(g.Type, "Unknown"),
			Protocol: g.Protocol,
			State:    cmp.Or(g.State, "Unknown"),
		})
	}
	return out
}

// typeName is the type as Apache's tools print it, whatever case a broker sent.
func typeName(sent, otherwise string) string {
	for _, name := range []string{"Classic", "Consumer", "Share", "Streams"} {
		if strings.EqualFold(sent, name) {
			return name
		}
	}
	return otherwise
}

// namesIn reads a list of names, of which "" has none; ok is false if one is not known.
func namesIn(text string, known []string) (names []string, ok bool) {
	if text == "" {
		return nil, true
	}
	for word := range strings.SplitSeq(text, ",") {
		i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, strings.TrimSpace(word)) })
		if i < 0 {
			return nil, false
		}
		names = append(names, known[i])
	}
	return names, true
}
