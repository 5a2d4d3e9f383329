package consume

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// span is a range of offsets, without to.
type span struct{ from, to int64 }

type spans map[client.TopicPartition]span

func (s spans) partitions() []client.TopicPartition { return slices.Collect(maps.Keys(s)) }

// selection is the part of a topic that the options name.
type selection struct {
	partitions   []int32 // nil for all
	offset       int64
	last         int
	since, until time.Time // zero if not given
	// fullScan leaves it to the timestamps of the records alone which of them are in the period.
	fullScan bool
}

func readSelection(c *short.Call) (s selection, err error) {
	for _, list := range c.All("partition") {
		for text := range strings.SplitSeq(list, ",") {
			n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
			if err != nil {
				return s, short.Usagef("--partition must be a number, or a list such as 0,2, not %q", list)
			}
			s.partitions = append(s.partitions, int32(n))
		}
	}
	for name, t := range map[string]*time.Time{"since": &s.since, "until": &s.until} {
		if !c.Has(name) {
			continue
		}
		*t, err = tool.ParseTime(c.Get(name), time.Now())
		if err != nil {
			return s, short.Usagef("--%s: %w", name, err)
		}
	}
	s.fullScan = c.Has("full-scan")
	last, err := c.Int("last", 0, maxLast)
	if err != nil {
		return s, err
	}
	s.last = int(last)
	s.offset, err = c.Int("offset", 0, math.MaxInt64)
	return s, err
}

// find returns the offsets of the selection, and the period that their records must be in.
func (s selection) find(c *short.Call, admin *tool.Admin, sc *scanner) (spans, *period, error) {
	partitions, err := s.choosePartitions(sc)
	if err != nil {
		return nil, nil, err
	}
	if err := warnOfLeaderless(c, sc, partitions); err != nil {
		return nil, nil, err
	}
	stopWatching := adminops.WatchRestores(sc.ctx, admin.Admin, []string{sc.topic}, c.WarnOfRestore)
	starts, err := sc.consumer.BeginningOffsets(sc.ctx, partitions...)
	stopWatching()
	if err != nil {
		return nil, nil, err
	}
	// The high watermarks come first, so that only an open transaction puts an end before them.
	highWatermarks, err := admin.ListOffsets(sc.ctx, client.LatestOffset, partitions...)
	if err != nil {
		return nil, nil, err
	}
	ends, err := sc.consumer.EndOffsets(sc.ctx, partitions...)
	if err != nil {
		return nil, nil, err
	}
	times := newPeriod(s, ends)
	if s.fullScan {
		s.since = time.Time{}
	}
	// A group stops at the first record that is too new, since it would commit past those that it has not printed.
	if !c.Has("group") {
		s.until = time.Time{}
	}
	since, err := offsetsAt(sc, s.since, starts, ends)
	if err != nil {
		return nil, nil, err
	}
	until, err := offsetsAt(sc, s.until, ends, ends)
	if err != nil {
		return nil, nil, err
	}
	found := spans{}
	var withheld int64
	for _, p := range partitions {
		found[p] = span{from: min(max(since[p], s.offset), until[p]), to: until[p]}
		if until[p] == ends[p] {
			withheld += max(0, highWatermarks[p]-ends[p])
		}
	}
	if withheld > 0 && !c.Has("follow") {
		c.Warnf("An open transaction withholds the last %d offsets. --uncommitted reads them.", withheld)
	}
	return found, times, nil
}

// warnOfLeaderless explains why the offsets will take long, or never come.
func warnOfLeaderless(c *short.Call, sc *scanner, partitions []client.TopicPartition) error {
	infos, err := sc.consumer.PartitionsFor(sc.ctx, sc.topic)
	for _, info := range infos {
		if info.Leader < 0 && slices.Contains(partitions, info.TopicPartition) {
			c.Warnf("Partition %d has no leader, and the command waits for one. -p reads only some partitions.", info.Partition)
			break
		}
	}
	return err
}

func (s selection) choosePartitions(sc *scanner) (chosen []client.TopicPartition, err error) {
	all, err := sc.partitions()
	if err != nil || s.partitions == nil {
		return all, err
	}
	if highest := slices.Max(s.partitions); int(highest) >= len(all) {
		return nil, short.NotFoundf("the topic %s has no partition %d; its last is %d", sc.topic, highest, len(all)-1)
	}
	return slices.DeleteFunc(all, func(p client.TopicPartition) bool { return !slices.Contains(s.partitions, p.Partition) }), nil
}

// partitions returns those that the topic has now.
func (s *scanner) partitions() (all []client.TopicPartition, err error) {
	infos, err := s.consumer.PartitionsFor(s.ctx, s.topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil, tool.WithHint(short.NotFoundf("the topic %s does not exist", s.topic), "barnabas topic list lists the topics.")
	}
	for _, info := range infos {
		all = append(all, info.TopicPartition)
	}
	return all, err
}

// offsetsAt returns the first offsets at or after a time, at most the ends. For the zero time it returns unset.
func offsetsAt(sc *scanner, t time.Time, unset, ends map[client.TopicPartition]int64) (map[client.TopicPartition]int64, error) {
	if t.IsZero() {
		return unset, nil
	}
	times := map[client.TopicPartition]time.Time{}
	for p := range ends {
		times[p] = time.UnixMilli(max(t.UnixMilli(), 0)) // negative times have special meanings
	}
	found, err := sc.consumer.OffsetsForTimes(sc.ctx, times)
	offsets := maps.Clone(ends)
	for p, first := range found {
		offsets[p] = min(first.Offset, ends[p])
	}
	return offsets, err
}
