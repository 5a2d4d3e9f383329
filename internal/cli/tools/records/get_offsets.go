package records

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/settings"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

func GetOffsetsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "HOST1:PORT1,...,HOST3:PORT3", Help: "The servers to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "config file", Help: "Properties for the admin client."},
		options.Option{Name: "topic-partitions", Argument: options.Required, Value: "topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3", Help: "Topic and partition patterns."},
		options.Option{Name: "topic", Argument: options.Required, Value: "topic", Help: "A topic or a regular expression."},
		options.Option{Name: "partitions", Argument: options.Required, Value: "partition ids", Help: "Partitions, separated by commas."},
		options.Option{Name: "time", Argument: options.Required, Value: "timestamp", Default: "latest",
			Help: "-1 or latest, -2 or earliest, -3 or max-timestamp, -4 or earliest-local, -5 or latest-tiered, -6 or earliest-pending-upload, or milliseconds."},
		options.Option{Name: "exclude-internal-topics", Help: "Skip internal topics."},
		tool.OutputOption,
	)
}

// GetOffsets is kafka-get-offsets.
func GetOffsets(args []string, o tool.IO) int {
	set := GetOffsetsOptions()
	if done, exit := tool.Parse(set, args, o, "bootstrap-server"); done {
		return exit
	}
	return tool.Exit(o, tool.ClientError(getOffsets(set, o)))
}

var timeWords = map[string]int64{"latest": kafka.TimestampLatest, "earliest": kafka.TimestampEarliest, "max-timestamp": kafka.TimestampMax,
	"earliest-local": kafka.TimestampEarliestLocal, "latest-tiered": kafka.TimestampLatestTiered, "earliest-pending-upload": kafka.TimestampEarliestPendingUpload}

func parseTime(text string) (int64, error) {
	if t, ok := timeWords[text]; ok {
		return t, nil
	}
	t, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp", text)
	}
	return t, nil
}

func getOffsets(set *options.Set, o tool.IO) error {
	if set.Has("topic-partitions") && (set.Has("topic") || set.Has("partitions")) {
		return errors.New("--topic-partitions cannot be used with --topic or --partitions")
	}
	timestamp, err := parseTime(set.Get("time"))
	if err != nil {
		return err
	}
	asJSON, err := tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return err
	}
	filter, err := partitionFilter(set)
	if err != nil {
		return err
	}
	admin, err := tool.OpenAdmin(o, tool.TargetOf(set))
	if err != nil {
		return err
	}
	defer admin.Done()
	listed, err := admin.Conn.Metadata(o.Context, nil)
	if err != nil {
		return err
	}
	var partitions []client.TopicPartition
	for _, t := range listed.Topics {
		if t.IsInternal && set.Has("exclude-internal-topics") {
			continue
		}
		for _, p := range t.Partitions {
			if filter.matches(*t.Topic, p.Partition) {
				partitions = append(partitions, client.TopicPartition{Topic: *t.Topic, Partition: p.Partition})
			}
		}
	}
	if err := filter.err(); err != nil {
		return err
	}
	if len(partitions) == 0 {
		return tool.WithHint(errors.New("Could not match any topic-partitions with the specified filters"), "barnabas topics --describe lists the topics and their partitions.")
	}
	warnOfMissingLeaders(admin, listed, partitions)
	stopWatching := warnOfClosedTopics(admin, partitions)
	offsets, err := admin.ListOffsets(o.Context, client.TimestampOffset(time.UnixMilli(timestamp)), partitions...)
	stopWatching()
	failed, err := tool.ResourceErrors(err, "partition ")
	if err != nil {
		return err
	}
	for _, name := range sorting.Keys(failed) {
		o.Warnf("Skipping partition %s: %s", name, failed[name])
	}
	return printOffsets(o, offsets, asJSON)
}

// warnOfClosedTopics explains the wait for topics that a restore or a standby keeps closed, until stop is called.
func warnOfClosedTopics(admin *tool.Admin, partitions []client.TopicPartition) (stop func()) {
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	return adminops.WatchRestores(admin.IO.Context, admin.Admin, tool.SortedSet(topics), func(closed []adminops.HeldTopic) {
		admin.IO.Warnf("%v This command waits for it until its timeout.", adminops.RestoreInProgress(closed...))
	})
}

// warnOfMissingLeaders explains the wait for those of partitions that have no leader.
func warnOfMissingLeaders(admin *tool.Admin, metadata *kmsg.MetadataResponse, partitions []client.TopicPartition) {
	leaderless := map[client.TopicPartition]bool{}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			leaderless[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader < 0
		}
	}
	awaited := slices.DeleteFunc(slices.Clone(partitions), func(tp client.TopicPartition) bool { return !leaderless[tp] })
	if len(awaited) > 0 {
		admin.IO.Warnf("Waiting up to %s for %d partition(s) without a leader, such as %s.", admin.Conn.Timeout, len(awaited), awaited[0])
	}
}

func printOffsets(o tool.IO, offsets map[client.TopicPartition]int64, asJSON bool) error {
	list := []tool.PartitionOffset{}
	for tp, offset := range offsets {
		list = append(list, tool.PartitionOffset{TopicPartition: tool.TopicPartition(tp), Offset: offset})
	}
	if asJSON {
		sorting.SortFunc(list, func(a, b tool.PartitionOffset) int {
			return kafka.TopicPartition(a.TopicPartition).Compare(kafka.TopicPartition(b.TopicPartition))
		})
		return tool.PrintJSON(o, list)
	}
	// Apache Kafka's tool sorts the names as text, so t-10 comes before t-2.
	sorting.SortFunc(list, func(a, b tool.PartitionOffset) int {
		return strings.Compare(client.TopicPartition(a.TopicPartition).String(), client.TopicPartition(b.TopicPartition).String())
	})
	for _, l := range list {
		o.Printf("%s:%d:%d\n", l.Topic, l.Partition, l.Offset)
	}
	return nil
}

// partitionRule selects the partitions from low up to, but not including, high.
type partitionRule struct {
	topics    *tool.TopicMatcher
	low, high int64
}

// partitionRules selects the partitions that any of its rules selects.
type partitionRules []partitionRule

func (rules partitionRules) matches(topic string, partition int32) bool {
	return slices.ContainsFunc(rules, func(r partitionRule) bool {
		return int64(partition) >= r.low && int64(partition) < r.high && r.topics.Match(topic)
	})
}

// err reports an expression that could not be evaluated.
func (rules partitionRules) err() error {
	for _, r := range rules {
		if err := r.topics.Err(); err != nil {
			return err
		}
	}
	return nil
}

// partitionFilter parses --topic-partitions, or --topic and --partitions.
func partitionFilter(set *options.Set) (partitionRules, error) {
	var rules partitionRules
	if set.Has("topic-partitions") {
		for _, word := range tool.SplitList(set.Get("topic-partitions"), ",") {
			rule, err := topicPartitionRule(word)
			if err != nil {
				return nil, err
			}
			rules = append(rules, rule)
		}
		return rules, nil
	}
	topics, err := tool.NewTopicMatcher(set.Get("topic"))
	if err != nil {
		return nil, err
	}
	for _, word := range settings.List(set.Get("partitions")) {
		n, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("--partitions expects a comma separated list of numeric partition ids, but received: %s", set.Get("partitions"))
		}
		rules = append(rules, partitionRule{topics: topics, low: n, high: n + 1})
	}
	if len(rules) == 0 {
		rules = append(rules, partitionRule{topics: topics, low: 0, high: math.MaxInt64})
	}
	return rules, nil
}

// topicPartitionRule parses one of "topic", "topic:1", "topic:0-3", "topic:5-", "topic:-3"
// and ":1". Upper bounds are exclusive.
func topicPartitionRule(word string) (partitionRule, error) {
	name, span, _ := strings.Cut(word, ":")
	topics, err := tool.NewTopicMatcher(name)
	rule := partitionRule{topics: topics, low: 0, high: math.MaxInt64}
	if err != nil || span == "" {
		return rule, err
	}
	from, to, isRange := strings.Cut(span, "-")
	rule.low, err = bound(from, 0)
	if err == nil && isRange {
		rule.high, err = bound(to, rule.high)
	} else {
		rule.high = rule.low + 1
	}
	if err != nil {
		return rule, fmt.Errorf("Invalid rule specification: %s", word)
	}
	return rule, nil
}

func bound(text string, otherwise int64) (int64, error) {
	if text == "" {
		return otherwise, nil
	}
	return strconv.ParseInt(text, 10, 32)
}
