package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/protocol/kafka"
)

// clusterOffsets are the offsets of all topics and groups of a cluster.
type clusterOffsets struct {
	starts, ends map[partition]int64
	// committed is by group, and omits the groups without offsets.
	committed map[string]map[partition]int64
}

func (s *site) readOffsets() (found clusterOffsets) {
	admin := kadm.NewClient(s.client)
	check(s.t, s.cluster.Await("the offsets", func() error {
		starts, startsErr := admin.ListStartOffsets(s.t.Context())
		ends, endsErr := admin.ListEndOffsets(s.t.Context())
		groups, groupsErr := admin.ListGroups(s.t.Context())
		if err := errors.Join(startsErr, starts.Error(), endsErr, ends.Error(), groupsErr); err != nil {
			return err
		}
		found = clusterOffsets{starts: byPartition(starts), ends: byPartition(ends), committed: map[string]map[partition]int64{}}
		for group := range groups {
			offsets, err := s.committedOffsets(group)
			if err != nil {
				return err
			}
			if len(offsets) > 0 {
				found.committed[group] = offsets
			}
		}
		return nil
	}))
	return found
}

// byPartition omits the topics that a standby has and its source has not.
func byPartition(listed kadm.ListedOffsets) map[partition]int64 {
	offsets := map[partition]int64{}
	listed.Each(func(o kadm.ListedOffset) {
		if !kafka.IsStandbyTopic(o.Topic) {
			offsets[partition{topic: o.Topic, index: o.Partition}] = o.Offset
		}
	})
	return offsets
}

// compareOffsets returns each log start, log end and committed offset in which two clusters differ.
func compareOffsets(source, target clusterOffsets) error {
	var differences []error
	compare := func(what string, want, got map[partition]int64) {
		for p, offset := range want {
			if found, exists := got[p]; !exists || found != offset {
				differences = append(differences, fmt.Errorf("%s in %s is %d instead of %d", what, p, found, offset))
			}
		}
		if len(got) != len(want) {
			differences = append(differences, fmt.Errorf("%s exists in %d partitions instead of %d", what, len(got), len(want)))
		}
	}
	compare("the log start", source.starts, target.starts)
	compare("the log end", source.ends, target.ends)
	for group, offsets := range source.committed {
		compare("the offset of group "+group, offsets, target.committed[group])
	}
	if len(target.committed) != len(source.committed) {
		differences = append(differences, fmt.Errorf("%d groups have offsets instead of %d", len(target.committed), len(source.committed)))
	}
	return errors.Join(differences...)
}

// compareTopics finds each record of the source in the target. It reads one topic at a time, to limit its memory.
// It leaves out the repartition topic, whose records the application deletes when it has read them.
func (m *move) compareTopics(promoted clusterOffsets) {
	topics := map[string]bool{}
	for p := range promoted.ends {
		topics[p.topic] = true
	}
	delete(topics, repartitionTopic)
	records := 0
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		source, err := m.source.read(topic)
		check(m.t, err)
		target, err := m.target.read(topic)
		check(m.t, err)
		check(m.t, compareRecords(source.records[topic], target.records[topic], promoted.ends))
		records += len(source.records[topic])
	}
	m.t.Logf("%d records in %d topics, and the offsets of %d groups, are the same in both clusters", records, len(topics), len(promoted.committed))
}

// compareRecords compares the source's records with those that the target has below the ends of its promotion.
func compareRecords(source, target []record, ends map[partition]int64) error {
	moved := map[record]bool{}
	for _, r := range target {
		if r.offset < ends[r.partition] {
			moved[r] = true
		}
	}
	for _, r := range source {
		if !moved[r] {
			return fmt.Errorf("%s is missing or differs in the target", r)
		}
		delete(moved, r)
	}
	for r := range moved {
		return fmt.Errorf("%s is only in the target", r)
	}
	return nil
}

// checkNoRepeats requires exact results of the two applications that may repeat records after a disaster.
// They have read all their input, and checkCut has found that they skipped none.
func checkNoRepeats(final *snapshot) error {
	if copies, lines := len(final.records[copiesTopic]), len(final.records[linesTopic]); copies != lines {
		return fmt.Errorf("the plain group has written %d copies of %d records", copies, lines)
	}
	if records, lines := int64(len(final.records[plainConnector])), final.linesRead(plainConnector); records != lines {
		return fmt.Errorf("the plain connector has written %d records for %d lines", records, lines)
	}
	return nil
}

// checkNoGap requires that the first new line of each partition has the offset after the source's last one.
func checkNoGap(source, final *snapshot) error {
	for p, end := range source.ends {
		if added := final.offsetsFrom(p, end); p.topic == linesTopic && len(added) > 0 && added[0] != end {
			return fmt.Errorf("%s continues at offset %d, and the source ends at %d", p, added[0], end)
		}
	}
	return nil
}

// acknowledgedAround returns when the last record before a time was stored, and the first one after it.
func (l *ledger) acknowledgedAround(at time.Time) (last, first time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.stored.Before(at) && e.stored.After(last) {
			last = e.stored
		}
		if e.stored.After(at) && (first.IsZero() || e.stored.Before(first)) {
			first = e.stored
		}
	}
	return last, first
}

func TestComparisonOfAMoveFindsEachDifference(t *testing.T) {
	p := partition{topic: "t"}
	offsets := func() clusterOffsets {
		return clusterOffsets{starts: map[partition]int64{p: 0}, ends: map[partition]int64{p: 2}, committed: map[string]map[partition]int64{"g": {p: 1}}}
	}
	check(t, compareOffsets(offsets(), offsets()))
	for name, tamper := range map[string]func(clusterOffsets){
		"start":         func(o clusterOffsets) { o.starts[p]++ },
		"end":           func(o clusterOffsets) { o.ends[p]++ },
		"committed":     func(o clusterOffsets) { o.committed["g"][p]++ },
		"no group":      func(o clusterOffsets) { delete(o.committed, "g") },
		"another group": func(o clusterOffsets) { o.committed["h"] = o.committed["g"] },
		"another topic": func(o clusterOffsets) { o.ends[partition{topic: "u"}] = 0 },
	} {
		target := offsets()
		tamper(target)
		if compareOffsets(offsets(), target) == nil {
			t.Errorf("%s: the offsets pass for the same", name)
		}
	}
	source := []record{{partition: p, value: "a"}}
	check(t, compareRecords(source, []record{source[0], {partition: p, offset: 2}}, offsets().ends))
	for name, target := range map[string][]record{
		"missing":  nil,
		"shifted":  {{partition: p, offset: 1, value: "a"}},
		"changed":  {{partition: p, value: "b"}},
		"repeated": {source[0], {partition: p, offset: 1, value: "a"}},
	} {
		if compareRecords(source, target, offsets().ends) == nil {
			t.Errorf("%s: the records pass for the same", name)
		}
	}
}
