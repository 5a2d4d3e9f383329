package console

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// ShareConsumerOptions returns the options of console-share-consumer.
func ShareConsumerOptions() *options.Set {
	shared := []string{"bootstrap-server", "topic", "timeout-ms", "key-deserializer", "value-deserializer", "formatter", "property", "formatter-property",
		"formatter-config", "consumer-property", "command-property", "command-config", "enable-systest-events"}
	all := slices.DeleteFunc(slices.Clone(ConsumerOptions().Options()), func(o options.Option) bool { return !slices.Contains(shared, o.Name) })
	return options.New(append(all,
		options.Option{Name: "group", Argument: options.Required, Value: "share group id", Help: "The share group. The default is console-share-consumer. A new group starts at the earliest record unless its share.auto.offset.reset says otherwise."},
		options.Option{Name: "max-messages", Argument: options.Required, Value: "num_messages", Help: "Stop after this many records. Further records that were fetched are released."},
		options.Option{Name: "release", Help: "Release each printed record instead of accepting it. It returns after a backoff, until it has reached the group's delivery limit, if there is one."},
		options.Option{Name: "reject", Help: "Reject each printed record instead of accepting it."},
		options.Option{Name: "reject-message-on-error", Help: "Reject a record that cannot be deserialized instead of stopping."},
		options.Option{Name: "consumer-config", Argument: options.Required, Value: "config file", Help: "See command-config.", Deprecated: true},
	)...)
}

func checkShareConsumerOptions(set *options.Set) error {
	switch {
	case !set.Has("topic"):
		return tool.Plain("--topic is a required argument")
	case set.Has("reject") && set.Has("release"):
		return tool.Plain("At most one of --reject and --release may be specified.")
	case set.Has("consumer-property") && set.Has("command-property"):
		return tool.Plain("Options --consumer-property and --command-property cannot be specified together.")
	case set.Has("consumer-config") && set.Has("command-config"):
		return tool.Plain("Options --consumer-config and --command-config cannot be specified together.")
	case set.Has("property") && set.Has("formatter-property"):
		return tool.Plain("Options --property and --formatter-property cannot be specified together.")
	}
	return tool.MissingArgument(set, "bootstrap-server")
}

// defaultMaxPollRecords is Kafka's default of max.poll.records.
const defaultMaxPollRecords = 500

// shareConsumerProperties merges the file, the properties on the command line and the tool's flags.
func shareConsumerProperties(set *options.Set) (map[string]string, error) {
	props, err := tool.ReadProperties(cmp.Or(set.Get("command-config"), set.Get("consumer-config")), nil)
	if err != nil {
		return nil, err
	}
	line, err := tool.ReadProperties("", slices.Concat(set.All("consumer-property"), set.All("command-property")))
	if err != nil {
		return nil, err
	}
	groups := slices.DeleteFunc(tool.Distinct([]string{set.Get("group"), props["group.id"], line["group.id"]}), func(id string) bool { return id == "" })
	if len(groups) > 1 {
		return nil, &tool.UsageError{Text: "The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--consumer-config') do not match. Detected group ids: '" + strings.Join(groups, "', '") + "'"}
	}
	maps.Copy(props, line)
	props["group.id"] = cmp.Or(append(groups, "console-share-consumer")...)
	props["client.id"] = cmp.Or(props["client.id"], "console-share-consumer")
	props["bootstrap.servers"] = set.Get("bootstrap-server")
	return props, nil
}

// limitAcquisition keeps the consumer from acquiring more records than are wanted, unless the user's properties say
// otherwise. A record that is acquired and not printed uses up one of its deliveries. With whole batches, five runs
// of --max-messages 1 would archive records that nobody has seen.
func limitAcquisition(props map[string]string, wanted int64) {
	if wanted > 0 && wanted < math.MaxInt64 {
		props["share.acquire.mode"] = cmp.Or(props["share.acquire.mode"], "record_limit")
		props["max.poll.records"] = cmp.Or(props["max.poll.records"], strconv.FormatInt(min(wanted, defaultMaxPollRecords), 10))
	}
}
