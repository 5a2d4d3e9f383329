package backups

import (
	"reflect"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// wantCount waits until partition 0 has a number of offsets outside its gaps, and returns its end.
func (s *site) wantCount(topic string, want int64) (end int64) {
	s.t.Helper()
	p := client.TopicPartition{Topic: topic}
	testwait.Until(s.t, "the count of "+topic, func() bool {
		end = must(s.Admin.ListOffsets(s.t.Context(), client.LatestOffset, p))[p]
		return adminops.ReadGaps(s.t.Context(), s.Conn, must(s.Conn.Metadata(s.t.Context(), nil)).Topics...).Count(p, 0, end) == want
	})
	return end
}

// goBack writes a good record and two bad ones, and replaces the topic by its state before those.
func (s *site) goBack(topic string) (good state.Point) {
	s.t.Helper()
	s.write(topic, "good")
	good = s.copyAll()
	s.write(topic, "bad", "bad")
	s.copyAll()
	s.deleteTopic(topic)
	s.restore(s, "--execute --topic "+topic+at(good), 0)
	return good
}

func TestGapsOfEveryRestoreAreNotCounted(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.createKnown("orders", 1)
	s.createKnown("other", 1) // The backup recognizes its cluster by a topic that stays.
	s.goBack("orders")
	if end := s.wantCount("orders", 1); end != 1 {
		t.Fatalf("the topic ends at %d, and not with its restored record", end)
	}
	source := must(s.Topic(t.Context(), "orders")).ID
	good := s.goBack("orders")
	s.write("orders", "new")
	if end := s.wantCount("orders", 3); end < 7 {
		t.Fatalf("the topic ends at %d, without its gaps", end)
	}
	s.restore(s, "--topic orders --as copy -o json"+at(good), 0, `"recordCount": 2`)

	texts := must(adminops.DescribeGaps(t.Context(), s.Conn.Any, []string{"orders"}))
	recorded := offsetgap.Decode(must(s.Topic(t.Context(), "orders")).ID, texts["orders"])
	shared := map[int32]kafka.Offset{0: good.Partitions[state.PartitionID{Topic: state.ID(source)}].End}
	if recorded.Source != source || !reflect.DeepEqual(recorded.Shared, shared) {
		t.Errorf("recorded %+v, want the source %v and %v", recorded, source, shared)
	}
	if value, listed := s.configOf("orders")[kafka.RestoreGapsKey]; listed {
		t.Errorf("the configuration lists the gaps %q", value)
	}
}

func TestGapsOfATieredTopicAreNotCounted(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("orders")
	old.addTieredPoint()
	s := startSite(t)
	s.run("restore --execute --from "+old.config, 2, "lacks the last 1 offsets")
	if end := s.wantCount("orders", int64(len(s.records("orders")))); end <= int64(len(s.records("orders"))) {
		t.Errorf("the topic ends at %d, without a gap", end)
	}
}

func TestOnlyRestoredTopicsAreAskedForGaps(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.createKnown("orders", 1)
	// A request would panic without a connection.
	if gaps := adminops.ReadGaps(t.Context(), nil, must(s.Conn.Metadata(t.Context(), nil)).Topics...); len(gaps) > 0 {
		t.Errorf("got %v", gaps)
	}
}
