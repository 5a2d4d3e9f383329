package groups

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// StreamsResetOptions returns the options of streams-application-reset.
func StreamsResetOptions() *options.Set {
	return options.New(
		options.Option{Name: "application-id", Argument: options.Required, Value: "id", Help: "The application.id of the Streams application. Required."},
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Default: "localhost:9092", Help: "Brokers to connect to, as host:port separated by commas."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "file name", Help: "A file of properties for the admin client."},
		options.Option{Name: "config-file", Argument: options.Required, Value: "file name", Deprecated: true, Help: "The old name of --command-config."},
		options.Option{Name: "input-topics", Argument: options.Required, Value: "list", Many: true, Help: "Topics that the application reads, separated by commas. Their offsets are reset, by default to the earliest."},
		options.Option{Name: "intermediate-topics", Argument: options.Required, Value: "list", Many: true, Deprecated: true, Help: "Topics that the application both writes and reads. Their offsets are reset to the latest."},
		options.Option{Name: "internal-topics", Argument: options.Required, Value: "list", Many: true, Help: "Delete only these internal topics, and not all whose names begin with the application id."},
		options.Option{Name: "to-offset", Argument: options.Required, Value: "offset", Help: "Reset the input topics to this offset."},
		options.Option{Name: "to-datetime", Argument: options.Required, Value: "datetime", Help: "Reset the input topics to the first record from this time on: YYYY-MM-DDThh:mm:ss.sss."},
		options.Option{Name: "by-duration", Argument: options.Required, Value: "duration", Help: "Reset the input topics to the first record that is at most this old: PnDTnHnMnS."},
		options.Option{Name: "to-earliest", Help: "Reset the input topics to their earliest offsets."},
		options.Option{Name: "to-latest", Help: "Reset the input topics to their latest offsets."},
		options.Option{Name: "from-file", Argument: options.Required, Value: "path", Help: "Reset the input topics to the offsets in a file of lines topic,partition,offset."},
		options.Option{Name: "shift-by", Argument: options.Required, Value: "number-of-offsets", Help: "Move the committed offsets of the input topics by this number, which may be negative."},
		options.Option{Name: "force", Help: "Remove the group's members without waiting for their sessions to expire. Stop all instances first."},
		options.Option{Name: "dry-run", Help: "Print what would be done, and change nothing."},
	)
}

var streamsScenarios = []string{"to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "from-file", "shift-by"}

// StreamsReset is kafka-streams-application-reset.
func StreamsReset(args []string, o tool.IO) int {
	set := StreamsResetOptions()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if err := checkStreamsResetOptions(set); err != nil {
		return tool.UsageExit(set, o, err)
	}
	tool.WarnDeprecated(set, o, "Option --%s has been deprecated and will be removed in a future version. Use --%s instead.\n", "config-file", "command-config")
	target := tool.TargetOf(set)
	if set.Has("config-file") {
		target.ConfigFile = set.Get("config-file")
	}
	admin, err := tool.OpenAdmin(o, target)
	if err != nil {
		return tool.Exit(o, err)
	}
	defer admin.Done()
	r := &streamsReset{admin: admin, set: set, o: o, id: set.Get("application-id"),
		inputs: listOption(set, "input-topics"), intermediates: listOption(set, "intermediate-topics")}
	return tool.Exit(o, r.run())
}

func checkStreamsResetOptions(set *options.Set) error {
	if !set.Has("application-id") {
		return errors.New("Missing required option(s) [application-id]") //nolint:staticcheck // Apache Kafka's message
	}
	for _, one := range streamsScenarios {
		if err := tool.Excludes(set, one, streamsScenarios...); err != nil {
			return err
		}
	}
	_, _, offsetErr := set.Int("to-offset", 64)
	_, _, shiftErr := set.Int("shift-by", 64)
	return errors.Join(offsetErr, shiftErr, tool.Excludes(set, "config-file", "command-config"))
}

// listOption returns the items of an option that takes lists with commas.
func listOption(set *options.Set, name string) []string {
	return strings.FieldsFunc(strings.Join(set.All(name), ","), func(r rune) bool { return r == ',' })
}

func javaList(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

// streamsReset is one run of the tool.
type streamsReset struct {
	groupsTool
	id                    string
	inputs, intermediates []string
	topics                []string // all of the cluster, in Java's order
}

func (r *streamsReset) run() error {
	names, err := r.admin.ListTopics(r.o.Context)
	if err != nil {
		return tool.ClientError(err)
	}
	r.topics = tool.AsInHashMap(names, java.StringHash, tool.SmallestTable)
	kind, doomed, err := r.topicsToDelete()
	if err != nil {
		return err
	}
	if err := r.removeMembers(); err != nil {
		return err
	}
	r.warnOfOmittedTopics()
	if r.set.Has("dry-run") {
		r.o.Printf("----Dry run displays the actions which will be performed when running Streams Reset Tool----\n")
	}
	missing, err := r.resetUserTopics()
	if err != nil {
		return err
	}
	r.o.Printf("Deleting %s internal topics %s\n", kind, javaList(doomed))
	if len(doomed) > 0 && !r.set.Has("dry-run") {
		if err := r.admin.DeleteTopics(r.o.Context, tool.Distinct(doomed)...); err != nil {
			return fmt.Errorf("not all internal topics were deleted: %w", err)
		}
	}
	r.o.Printf("Done.\n")
	if len(missing) > 0 {
		return fmt.Errorf("these topics do not exist, and were skipped: %s", javaList(missing))
	}
	return nil
}

// removeMembers fails if the group has members, unless --force removes them.
func (r *streamsReset) removeMembers() error {
	found, failed, err := r.describeGroups([]string{r.id})
	if err == nil && failed[r.id] != nil && tool.CodeOf(failed[r.id]) != kafka.ErrGroupIDNotFound {
		err = failed[r.id]
	}
	members := found[r.id].Members
	if err != nil || len(members) == 0 {
		return err
	}
	if !r.set.Has("force") {
		var ids []string
		for _, m := range members {
			ids = append(ids, tool.Printable(m.MemberID))
		}
		return tool.WithHint(fmt.Errorf("Consumer group '%s' is still active and has following members: %s.", r.id, javaList(ids)), //nolint:staticcheck // Apache Kafka's message
			"Stop all instances of the application. --force removes those whose sessions have not expired yet.")
	}
	r.o.Printf("Force deleting all active members in the group: %s\n", r.id)
	if r.set.Has("dry-run") {
		return nil
	}
	// A member may have left meanwhile. If another remains, the commit of the offsets fails.
	if err := r.admin.RemoveMembersFromConsumerGroup(r.o.Context, r.id, "application reset", members...); !errors.Is(err, client.ErrUnknownMember) {
		return tool.ClientError(err)
	}
	return nil
}

// internalSuffix matches the ends of the names of changelog, repartition and foreign-key join topics.
var internalSuffix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)
})

func (r *streamsReset) isNamedAsInternal(topic string) bool { return isInternalName(r.id, topic) }

// isInternalName reports whether Kafka Streams could have named a topic for an application.
func isInternalName(application, topic string) bool {
	return strings.HasPrefix(topic, application+"-") && internalSuffix().MatchString(topic)
}

// warnOfOmittedTopics names the topics that the application has read and that the reset leaves out. Apache
// Kafka's tool has no such check, so its failure does not stop the reset.
func (r *streamsReset) warnOfOmittedTopics() {
	committed, err := r.committedOffsets(r.id)
	if err != nil {
		r.o.Warnf("Cannot check that --input-topics has all topics that the application reads: %v", err)
		return
	}
	var omitted []string
	for p := range committed {
		if !r.isNamedAsInternal(p.Topic) && !slices.Contains(r.inputs, p.Topic) && !slices.Contains(r.intermediates, p.Topic) {
			omitted = append(omitted, p.Topic)
		}
	}
	if len(omitted) == 0 {
		return
	}
	sorting.Sort(omitted)
	r.o.Warnf("The group %s has offsets for topics that are not in --input-topics: %s. These offsets are not reset, so the state "+
		"from their earlier records is not rebuilt after its changelog is deleted. To rebuild it, run the tool with all of the topics in --input-topics.",
		r.id, javaList(slices.Compact(omitted)))
}

// topicsToDelete returns the topics of --internal-topics, or else those that look like the
// application's. kind is "specified" or "inferred".
func (r *streamsReset) topicsToDelete() (kind string, topics []string, err error) {
	inferred := slices.DeleteFunc(slices.Clone(r.topics), func(name string) bool {
		return !r.isNamedAsInternal(name) || slices.Contains(r.inputs, name) || slices.Contains(r.intermediates, name)
	})
	specified := listOption(r.set, "internal-topics")
	if len(specified) == 0 {
		topics, err = r.withoutOtherApplications(inferred)
		return "inferred", topics, err
	}
	for _, name := range specified {
		if !slices.Contains(inferred, name) {
			return "", nil, tool.WithHint(fmt.Errorf("Invalid topic specified in the --internal-topics option: %s is not an internal topic of %s.", name, r.id), //nolint:staticcheck // in the style of Apache Kafka's tool
				"--dry-run without --internal-topics lists the internal topics.")
		}
	}
	return "specified", specified, nil
}

// withoutOtherApplications leaves out the topics that are also named like internal topics of a
// group with a longer id: orders-eu-totals-changelog, if there are groups orders and orders-eu.
func (r *streamsReset) withoutOtherApplications(topics []string) ([]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	groups, err := listGroups(r.admin, client.GroupFilter{})
	return slices.DeleteFunc(topics, func(name string) bool {
		for _, g := range groups {
			if rest, ok := strings.CutPrefix(name, g.GroupID+"-"); ok && len(g.GroupID) > len(r.id) && internalSuffix().MatchString(rest) {
				r.o.Warnf("%s is kept because it may belong to the application %s. --internal-topics can delete it.", name, g.GroupID)
				return true
			}
		}
		return false
	}), err
}
