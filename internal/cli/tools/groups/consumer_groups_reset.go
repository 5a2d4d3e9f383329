package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// newOffset is what a partition of a group is set to.
type newOffset struct {
	partition client.TopicPartition
	offset    int64
}

// groupOffsets are the new offsets of a group, in the order in which they are printed.
type groupOffsets struct {
	group   string
	offsets []newOffset
	refused string // why there are none
}

// skippedGroup is why one group is left out while the others are reset.
type skippedGroup struct{ text string }

func (s *skippedGroup) Error() string { return s.text }

// resetOffsets sets, or only shows, new offsets of groups without members.
func (t *groupsTool) resetOffsets() error {
	ids, err := t.groups()
	if err != nil {
		return err
	}
	found, failed, err := t.describeGroups(ids)
	if err != nil {
		return wrapped(err)
	}
	var results []groupOffsets
	for i, id := range tool.AsInHashMap(ids, java.StringHash, tool.PowerOfTwo(len(ids))) {
		t.o.Progressf("%d of %d groups", i, len(ids))
		if failed[id] != nil && tool.CodeOf(failed[id]) != kafka.ErrGroupIDNotFound {
			return wrapped(failed[id])
		}
		r := groupOffsets{group: id}
		r.offsets, err = t.resetGroup(id, found[id].State)
		if skipped, ok := errors.AsType[*skippedGroup](err); ok {
			r.refused = skipped.text
		} else if err != nil {
			return err
		}
		if r.refused != "" && !t.asJSON {
			printGroupsError(t.o, r.refused)
		}
		results = append(results, r)
	}
	if t.asJSON {
		return t.printNewOffsetsJSON(results)
	}
	return t.reportNewOffsets(results, t.printNewOffsets)
}

// reportNewOffsets prints the CSV of --export, or else calls printTable.
func (t *groupsTool) reportNewOffsets(results []groupOffsets, printTable func([]groupOffsets)) error {
	results = tool.AsInHashMap(results, func(g groupOffsets) int32 { return java.StringHash(g.group) }, tool.SmallestTable)
	if t.set.Has("export") {
		// The export is the only copy of the old offsets in a backup, so a failed write counts.
		if _, err := fmt.Fprintln(t.o.Stdout, exportCSV(results, len(t.set.All("group")) != 1)); err != nil {
			t.o.PrintError(fmt.Errorf("the offsets were not exported: %w", err))
			return errReported
		}
		return nil
	}
	printTable(results)
	return nil
}

// resetGroup computes the new offsets of a group, and commits them with --execute. The state is
// empty if the group does not exist.
func (t *groupsTool) resetGroup(group, state string) ([]newOffset, error) {
	if err := checkInactive(group, state); err != nil {
		return nil, err
	}
	partitions, err := t.partitionsToReset(group)
	if err != nil {
		return nil, err
	}
	if err := t.checkPartitions(partitions); err != nil {
		return nil, err
	}
	offsets, err := t.newOffsets(group, inJavaOrder(partitions), t.committedOffsets)
	if err != nil || !t.set.Has("execute") {
		return offsets, err
	}
	return offsets, t.commitOffsets(group, offsets)
}

// checkInactive returns a skippedGroup if the group has members.
func checkInactive(group, state string) error {
	if state == "" || state == "Empty" || state == "Dead" {
		return nil
	}
	return &skippedGroup{fmt.Sprintf("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", group, state)}
}

// checkPartitions fails unless all partitions exist and have a leader.
func (t *groupsTool) checkPartitions(partitions []client.TopicPartition) error {
	leaders, err := t.leadersOf(topicsOf(partitions))
	if err != nil {
		return wrapped(err)
	}
	return cmp.Or(checkExist(partitions, leaders), checkLed(partitions, leaders))
}

func (t *groupsTool) commitOffsets(group string, offsets []newOffset) error {
	commit := client.Offsets{}
	for _, n := range offsets {
		commit[n.partition] = client.At(n.offset)
	}
	return tool.ClientError(adminops.UnlessGroupClosed(t.o.Context, t.admin.Admin, group, func(ctx context.Context) error {
		return t.admin.AlterConsumerGroupOffsets(ctx, group, commit)
	}))
}

// partitionsToReset returns those of --topic, or all that the group has offsets of.
func (t *groupsTool) partitionsToReset(group string) ([]client.TopicPartition, error) {
	switch {
	case t.set.Has("all-topics"):
		offsets, err := t.committedOffsets(group)
		return inJavaOrder(adminops.SortedPartitions(offsets)), err
	case !t.set.Has("topic") && !t.set.Has("from-file"):
		return nil, &tool.UsageError{Text: "One of the reset scopes should be defined: --all-topics, --topic."}
	}
	return t.namedPartitions(t.set.All("topic"))
}

// namedPartitions returns the partitions of words of the form "topic" or "topic:0,1,2".
func (t *groupsTool) namedPartitions(words []string) ([]client.TopicPartition, error) {
	var partitions []client.TopicPartition
	var whole []string
	for _, word := range words {
		if !strings.Contains(word, ":") {
			whole = append(whole, word)
			continue
		}
		some, err := topicAndPartitions(word)
		if err != nil {
			return nil, err
		}
		partitions = append(partitions, some...)
	}
	leaders, err := t.leadersOf(whole)
	return append(partitions, adminops.SortedPartitions(leaders)...), err
}

func checkExist(partitions []client.TopicPartition, leaders map[client.TopicPartition]int32) error {
	absent := slices.DeleteFunc(slices.Clone(partitions), func(p client.TopicPartition) bool { _, ok := leaders[p]; return ok })
	if len(absent) == 0 {
		return nil
	}
	return tool.CodeFailure(kafka.ErrUnknownTopicOrPartition, fmt.Sprintf(`The partitions "%s" do not exist`, tool.JoinAll(absent, ",")))
}

func checkLed(partitions []client.TopicPartition, leaders map[client.TopicPartition]int32) error {
	leaderless := slices.DeleteFunc(slices.Clone(partitions), func(p client.TopicPartition) bool { return leaders[p] >= 0 })
	if len(leaderless) == 0 {
		return nil
	}
	return tool.CodeFailure(kafka.ErrLeaderNotAvailable, fmt.Sprintf(`The partitions "%s" have no leader`, tool.JoinAll(leaderless, ",")))
}

// offsetReader returns the offsets that a group has.
type offsetReader func(group string) (client.Offsets, error)

// newOffsets follows the scenario of the command line, and keeps the order of the partitions.
func (t *groupsTool) newOffsets(group string, partitions []client.TopicPartition, read offsetReader) ([]newOffset, error) {
	switch given := t.set.Given(); { // share-groups does not have all scenarios
	case t.set.Has("to-offset"):
		offset, _, err := t.set.Int("to-offset", 64)
		if err != nil {
			return nil, err
		}
		return t.clampedToLog(partitions, func(client.TopicPartition) int64 { return offset })
	case t.set.Has("to-earliest"):
		return t.warnAdjusted(t.lister().LogStart(partitions))
	case t.set.Has("to-latest"):
		return t.warnAdjusted(t.lister().OrLogEnd(partitions, nil))
	case slices.Contains(given, "shift-by"):
		return t.shifted(group, partitions, read)
	case t.set.Has("to-datetime"), slices.Contains(given, "by-duration"):
		at, err := t.resetTime()
		if err != nil {
			return nil, err
		}
		return t.warnAdjusted(t.lister().AtTime(partitions, at))
	case t.set.Has("from-file"):
		return t.fromFile(group)
	case t.set.Has("to-current"):
		return t.current(group, partitions, read)
	}
	return nil, &tool.UsageError{Text: "Option '[reset-offsets]' requires one of the following scenarios: [[" + strings.Join(resetScenarios, "], [") + "]]"}
}

// resetTime returns the time of --to-datetime or --by-duration.
func (t *groupsTool) resetTime() (time.Time, error) {
	if t.set.Has("to-datetime") {
		return parseDateTime(t.set.Get("to-datetime"))
	}
	ago, err := kafka.ParseDuration(t.set.Get("by-duration"))
	if err != nil {
		return time.Time{}, tool.WithHint(tool.Plain("Text cannot be parsed to a Duration"), "--by-duration: %v.", err)
	}
	return time.Now().Add(-ago), nil
}

// lister computes new offsets with the tool's form of errors.
func (t *groupsTool) lister() adminops.OffsetLister { return t.listOffsets }

// clampedToLog returns the wanted offsets, moving those outside of the log to its nearer end.
func (t *groupsTool) clampedToLog(partitions []client.TopicPartition, wanted func(client.TopicPartition) int64) ([]newOffset, error) {
	return t.warnAdjusted(t.lister().Clamped(partitions, wanted))
}

// warnAdjusted prints a warning for each offset that is not the one that was asked for.
func (t *groupsTool) warnAdjusted(offsets []adminops.NewOffset, err error) ([]newOffset, error) {
	var out []newOffset
	for _, n := range offsets {
		switch p := n.Partition; {
		case n.Adjusted == adminops.AboveLogEnd:
			t.o.Warnf("New offset (%d) is higher than latest offset for topic partition %s. Value will be set to %d.", n.Wanted, p, n.Offset)
		case n.Adjusted == adminops.BelowLogStart:
			t.o.Warnf("New offset (%d) is lower than earliest offset for topic partition %s. Value will be set to %d.", n.Wanted, p, n.Offset)
		case n.Adjusted == adminops.NoLaterRecord && t.asJSON:
			t.o.Warnf("%s has no record from that time on; its latest offset is used.", p)
		case n.Adjusted == adminops.NoLaterRecord:
			t.o.Printf("\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n", p.Partition, p.Topic)
		}
		out = append(out, newOffset{partition: n.Partition, offset: n.Offset})
	}
	return out, err
}

// shifted moves the committed offsets.
func (t *groupsTool) shifted(group string, partitions []client.TopicPartition, read offsetReader) ([]newOffset, error) {
	by, _, err := t.set.Int("shift-by", 64)
	if err != nil {
		return nil, err
	}
	offsets, err := read(group)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if _, ok := offsets[p]; !ok {
			return nil, &tool.UsageError{Text: fmt.Sprintf("Cannot shift offset for partition %s since there is no current committed offset", p)}
		}
	}
	return t.clampedToLog(partitions, func(p client.TopicPartition) int64 { return offsets[p].Offset + by })
}

// current keeps the committed offsets; partitions without one go to the log end offset.
func (t *groupsTool) current(group string, partitions []client.TopicPartition, read offsetReader) ([]newOffset, error) {
	offsets, err := read(group)
	if err != nil {
		return nil, err
	}
	known := map[client.TopicPartition]int64{}
	for p, o := range offsets {
		known[p] = o.Offset
	}
	return t.warnAdjusted(t.lister().OrLogEnd(partitions, known))
}

// fromFile returns the offsets of --from-file. The file is read once, since it may be a pipe.
func (t *groupsTool) fromFile(group string) (_ []newOffset, err error) {
	if t.plan == nil {
		only := ""
		if given := t.set.All("group"); len(given) == 1 {
			only = given[0]
		}
		t.plan, err = readPlan(t.set.Get("from-file"), only)
		if err != nil {
			return nil, err
		}
	}
	if len(t.plan[group]) == 0 {
		return nil, &skippedGroup{fmt.Sprintf("No reset plan for group %s found.", group)}
	}
	offsets := map[client.TopicPartition]int64{}
	var partitions []client.TopicPartition
	for _, n := range t.plan[group] {
		partitions = append(partitions, n.partition)
		offsets[n.partition] = n.offset
	}
	partitions = inJavaOrder(partitions)
	if err := t.checkPlan(partitions); err != nil {
		return nil, err
	}
	return t.clampedToLog(partitions, func(p client.TopicPartition) int64 { return offsets[p] })
}

// checkPlan names a topic or partition of the file that does not exist.
func (t *groupsTool) checkPlan(partitions []client.TopicPartition) error {
	leaders, err := t.leadersOf(topicsOf(partitions))
	if e, ok := errors.AsType[*topicError](err); ok {
		p := partitions[slices.IndexFunc(partitions, func(p client.TopicPartition) bool { return p.Topic == e.topic })]
		switch code := tool.CodeOf(err); code {
		case kafka.ErrUnknownTopicOrPartition:
			err = tool.CodeFailure(code, fmt.Sprintf("Failed to fetch metadata for partition %s because metadata for topic `%s` could not be found", p, p.Topic))
		case kafka.ErrInvalidTopicException:
			err = tool.CodeFailure(code, fmt.Sprintf("Failed to fetch metadata for partition %s due to invalid topic `%s`", p, p.Topic))
		}
	}
	if err != nil {
		return wrapped(err)
	}
	return checkExist(partitions, leaders)
}

func (t *groupsTool) printNewOffsets(results []groupOffsets) {
	group := 15
	topic := 15
	for _, r := range results {
		group = max(group, tool.Width(r.group))
		for _, n := range r.offsets {
			topic = max(topic, tool.Width(n.partition.Topic))
		}
	}
	line := func(g, tp, partition, offset string) {
		t.o.Printf("\n%s %s %-10s %s", tool.Pad(g, group), tool.Pad(tp, topic), partition, offset)
	}
	if len(results) > 0 {
		line("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")
	}
	for _, r := range results {
		for _, n := range r.offsets {
			line(r.group, n.partition.Topic, strconv.Itoa(int(n.partition.Partition)), strconv.FormatInt(n.offset, 10))
		}
	}
	t.o.Printf("\n")
}
