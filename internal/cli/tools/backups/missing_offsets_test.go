package backups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

// writeTo sends records with a timestamp to a partition of the topic orders.
func (s *site) writeTo(partition int32, count int, at time.Time) {
	p := s.producer(nil)
	for range count {
		must(p.SendSync(s.t.Context(), client.ProducerRecord{Topic: "orders", Partition: &partition, Timestamp: at, Value: []byte("v")}))
	}
}

// startWithQuietPartitions returns a source whose groups have begun at the ends of three partitions, and have committed
// only the first. The group before is older than the backup, and the group history reads from the start.
func startWithQuietPartitions(t *testing.T) *site {
	source := startPlainSite(t)
	source.createKnown("orders", 3)
	longAgo := time.Now().Add(-time.Hour)
	for partition := range int32(3) {
		source.writeTo(partition, 5, longAgo)
	}
	source.commit("before", "orders", 5)
	source.writeTo(2, 1, time.Now())
	source.copyAll()
	source.writeTo(0, 1, time.Now())
	source.commit("latest", "orders", 6)
	source.commit("history", "orders", 2)
	source.copyAll()

	// Neither a backdated record nor later commits hide what has arrived since the first commit.
	source.writeTo(2, 1, longAgo)
	check(t, source.Admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "orders", Total: 4}))
	source.copyAll()
	source.writeTo(0, 1, time.Now())
	source.commit("latest", "orders", 7)
	source.commit("history", "orders", 7)
	source.copyAll()
	return source
}

func TestAPartitionWithoutACommitStartsAtWhatTheGroupCanHaveMissed(t *testing.T) {
	t.Parallel()
	source := startWithQuietPartitions(t)
	target := startPlainSite(t)
	target.restore(source, "--execute", 0, "Group latest had no offset for 1 of the partitions of topic orders, and gets those")
	target.wantCommits("before", "orders-0:5 orders-2:5 orders-3:0")
	target.wantCommits("latest", "orders-0:7 orders-2:6 orders-3:0")
	target.wantCommits("history", "orders-0:7 orders-1:0 orders-2:0 orders-3:0")

	source.deleteGroup("latest")
	source.restore(source, "--group latest --execute", 0, "older than its first commit")
	source.wantCommits("latest", "orders-0:7 orders-1:5 orders-2:6 orders-3:0")
}

func TestAPlannedPromotionInventsNoCommit(t *testing.T) {
	t.Parallel()
	source := startWithQuietPartitions(t)
	target := startPlainSite(t)
	target.follow(source)
	must(target.promoteWith(t.Context(), source, func(string) {}))
	for _, group := range []string{"before", "latest", "history"} {
		target.wantCommits(group, source.commits(group))
	}
}

// commits returns the committed offsets of a group, in the order of their partitions.
func (s *site) commits(group string) string {
	var all []string
	for p, o := range must(s.Admin.ListConsumerGroupOffsets(s.t.Context(), group)) {
		all = append(all, fmt.Sprintf("%s-%d:%d", p.Topic, p.Partition, o.Offset))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (s *site) wantCommits(group, want string) {
	s.t.Helper()
	if got := s.commits(group); got != want {
		s.t.Errorf("group %s has the offsets %q, want %q", group, got, want)
	}
}
