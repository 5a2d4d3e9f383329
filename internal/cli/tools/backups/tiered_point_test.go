package backups

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// addTieredPoint adds a restore point in the form that "cluster backup" of 0.4 and 0.5 has stored. It has the records
// of compacted topics, names the remote segments of tiered ones, and has only the offsets of the others. It is derived
// from a whole backup in another store. test/release restores the objects that those releases have really written.
func (s *site) addTieredPoint() state.Point {
	s.t.Helper()
	ctx := s.t.Context()
	scratch := *s
	scratch.dir = s.t.TempDir()
	whole := scratch.copyAll()
	reader := must(journal.Open(ctx, scratch.journal()))
	w := must(journal.OpenWriter(ctx, s.journal(), journal.WriterOptions{}))
	defer w.Close()
	next := whole.Clone()
	next.Cluster.Chosen = false
	next.Cluster.IntervalMs = 0
	next.Cluster.LastCopy = 1
	if last, ok := w.Last(); ok {
		next.Cluster.LastCopy += last.Cluster.LastCopy
	}
	for id, p := range whole.Partitions {
		topic := next.Topics[id.Topic]
		switch {
		case topic.Kind == state.Followed:
		case inspect.IsTrue(topic.Configs["remote.storage.enable"]):
			s.nameSegments(next, id)
		case !strings.Contains(topic.Configs["cleanup.policy"], "compact"):
			topic.Kind = state.Unprotected
			topic.Reason = "it is neither tiered nor compacted"
			next.Topics[id.Topic] = topic
			next.Partitions[id] = state.Partition{Start: p.Start, End: p.Start, Wanted: p.Wanted, Issued: p.Issued}
		case len(p.Extents) > 0:
			run := journal.Run{Partition: id, Copy: next.Cluster.LastCopy, From: p.Start, To: p.End}
			for all, err := range reader.Read(ctx, whole, map[state.PartitionID]kafka.Offset{id: p.Start}) {
				for _, records := range must(all, err) {
					run.Batches = append(run.Batches, records.Batches...)
				}
			}
			check(s.t, w.Add(ctx, run))
			p.Extents = []state.Extent{{Copy: run.Copy, From: run.From}}
			next.Partitions[id] = p
		}
	}
	header, _, err := w.Commit(ctx, whole.Header, next)
	check(s.t, err)
	return state.Point{Header: header, State: next}
}

// nameSegments replaces the copy of a partition by its leader's history and its finished segments.
func (s *site) nameSegments(point *state.State, id state.PartitionID) {
	s.t.Helper()
	topic := point.Topics[id.Topic]
	name := kafka.TopicIDPartition{ID: kafka.UUID(id.Topic), Topic: topic.Name, Partition: id.Partition}
	var catalog inspect.Catalog
	check(s.t, catalog.CatchUp(s.t.Context(), s.Cluster))
	leader := must(s.Positions(s.t.Context(), []kafka.TopicIDPartition{name}))[name]
	check(s.t, leader.Err)
	history := leader.History
	p := state.Partition{Start: history.LogStart, Wanted: history.LogEnd, Issued: history.LogEnd}
	for _, epoch := range history.Epochs {
		p.Epochs = append(p.Epochs, state.Epoch(epoch))
	}
	for _, segment := range catalog.All(name) {
		if end := history.SharedEnd(segment); segment.State == remotelog.CopyFinished && end > max(segment.Start, p.Start) {
			p.End = max(p.End, end)
			p.Progress.Newest = max(p.Progress.Newest, segment.MaxTimestamp)
			point.Segments[id] = append(point.Segments[id], state.ID(segment.ID))
		}
	}
	topic.Kind = state.Tiered
	topic.LeaderEpoch = max(topic.LeaderEpoch, leader.LeaderEpoch)
	if inspect.IsTrue(topic.Configs["remote.log.copy.disable"]) {
		topic.Reason = "remote.log.copy.disable=true stops its uploads"
	}
	point.Topics[id.Topic] = topic
	point.Partitions[id] = p
}

func TestABackupContinuesAJournalOfTieredPoints(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	old.create("table", 1, "cleanup.policy=compact")
	old.create("clicks", 1)
	old.write("table", "a")
	old.write("clicks", "a")
	old.commit("g", "logs", 3)
	tiered := old.addTieredPoint()
	old.write("table", "b")
	whole := old.copyAll()
	if len(whole.Lacks) > 0 || len(whole.Notes) > 0 || len(whole.Segments) > 0 || len(whole.Deleted) > 0 || len(whole.Lost) > 0 {
		t.Errorf("the first point of the backup is %+v with %+v", whole.Header, whole.State)
	}
	// The upkeep keeps the newest ten points in any case.
	old.createKnown("busy", 1)
	for range 10 {
		old.write("busy", "a")
		old.copyAll()
	}
	runOffline(t, "verify-backup --read-data --from "+old.config, 0, "12 restore points", "The backup is intact")

	plain := startPlainSite(t)
	plain.restore(old, "--execute", 0)
	plain.wantRecords("logs", filled+" 6:pad6")
	plain.wantRecords("table", "0:a 1:b")
	plain.wantRecords("clicks", "0:a")
	plain.wantOffset("g", "logs", 3)

	s := startSite(t)
	s.run(fmt.Sprint("restore --execute --generation ", tiered.Number, " --from ", old.config), 2, "logs lacks the last 1 offsets", "clicks is restored empty")
	s.wantRecords("logs", filled)
	s.wantRecords("table", "0:a")
}

func TestAPointWithRemoteSegmentsAsksWhichTopicOfANameIsWanted(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.createKnown("other", 1)
	s.createKnown("table", 1, "cleanup.policy=compact")
	s.write("table", "a", "b")
	s.copyAll()
	s.deleteTopic("table")
	s.createKnown("table", 1, "cleanup.policy=compact")
	s.write("table", "stray")
	s.copyAll()
	s.amendPoint(func(point *state.Point) { point.Cluster.Chosen = false })
	s.restore(s, "--topic table --as copy --execute", 1, "2 topics of that name")
}
