package groups

import (
	"errors"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/why"
)

func GroupsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "Brokers to connect to, as host:port separated by commas."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "A file of properties for the admin client."},
		options.Option{Name: "list", Help: "List the groups of all types."},
		options.Option{Name: "group-type", Argument: options.Required, Value: "type", Help: "List only groups of this type: classic, consumer, share or streams."},
		options.Option{Name: "protocol", Argument: options.Required, Value: "protocol", Help: "List only groups of this protocol type, such as consumer or connect."},
		options.Option{Name: "consumer", Help: "List only consumer groups: those of type consumer, and classic groups whose protocol type is consumer or empty."},
		options.Option{Name: "share", Help: "List only share groups."},
		options.Option{Name: "streams", Help: "List only streams groups."},
		tool.OutputOption,
	)
}

// groupsTimeout is how long the groups tool waits for the cluster.
const groupsTimeout = 30 * time.Second

// Groups is kafka-groups.
//
// "groups why GROUP" exists only in Barnabas: see package why.
func Groups(args []string, o tool.IO) int {
	if rest, ok := why.Arguments(args); ok {
		return why.Run(&why.GroupReport{}, rest, o)
	}
	set := GroupsOptions()
	set.About = "Lists groups of all types.\nbarnabas groups why GROUP explains a group's recent rebalances and its lag, and why a share group does not move."
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if err := checkGroupsOptions(set); err != nil {
		return tool.UsageExit(set, o, err)
	}
	if set.Has("group-type") && typeName(set.Get("group-type"), "") == "" {
		return tool.Exit(o, tool.WithHint(errors.New("--group-type must be a valid group type."), "The types are classic, consumer, share and streams."))
	}
	for _, one := range []string{"consumer", "share", "streams"} {
		if err := tool.Excludes(set, one, "consumer", "group-type", "protocol", "share", "streams"); err != nil {
			return tool.UsageExit(set, o, err)
		}
	}
	target := tool.TargetOf(set)
	target.Timeout = groupsTimeout
	if err := tool.WithAdmin(set, o, target, func(a *tool.Admin, asJSON bool) error { return listAllGroups(set, a, asJSON) }); err != nil {
		o.Printf("Error while executing groups command : %s\n", tool.Printable(err.Error()))
		return tool.Exit(o, err)
	}
	return 0
}

func checkGroupsOptions(set *options.Set) error {
	switch {
	case !set.Has("bootstrap-server"):
		return errors.New("Missing required option(s) [bootstrap-server]")
	case !set.Has("list"):
		return errors.New("Command must include exactly one action: --list.")
	}
	return nil
}

func listAllGroups(set *options.Set, admin *tool.Admin, asJSON bool) error {
	o := admin.IO
	groups, err := listGroups(admin, client.GroupFilter{})
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(g client.GroupListing) bool { return !wantedGroup(set, g) })
	if asJSON {
		return tool.PrintJSON(o, listedGroups(groups))
	}
	var rows [][3]string
	width := 20
	for _, g := range groups {
		row := [3]string{g.GroupID, typeName(g.Type, ""), g.Protocol}
		for _, column := range row {
			width = max(width, tool.Width(column))
		}
		rows = append(rows, row)
	}
	o.Printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL")
	for _, r := range rows {
		o.Printf("%s %s %s \n", tool.Pad(r[0], width), tool.Pad(r[1], width), tool.Pad(r[2], width))
	}
	return nil
}

func wantedGroup(set *options.Set, g client.GroupListing) bool {
	kind := typeName(g.Type, "")
	switch {
	case set.Has("group-type"):
		return kind == typeName(set.Get("group-type"), "") && (!set.Has("protocol") || g.Protocol == set.Get("protocol"))
	case set.Has("protocol"):
		return g.Protocol == set.Get("protocol")
	case set.Has("consumer"):
		return g.Protocol == "consumer" || g.Protocol == "" || kind == "Consumer"
	case set.Has("share"):
		return kind == "Share"
	case set.Has("streams"):
		return kind == "Streams"
	}
	return true
}
