package task

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/worker/plugins"
)

func TestTaskFencesItsOwnPredecessorBeforeItReadsOffsets(t *testing.T) {
	w := newWorld(t, true)
	config := sourceConfig("name=other")
	record := client.ProducerRecord{Topic: "data"}
	predecessor := w.inTransaction("workers-other-1", record)
	bystanders := []*client.Producer{w.inTransaction("workers-other-0", record), w.inTransaction("workers-src-1", record)}
	w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, _ connect.Batch) error {
		return connect.Fatal(fmt.Errorf("starts at %d", *next))
	}
	task := w.runner.Start(Spec{Connector: "other", ID: 1, Count: 2, Config: config,
		Report: func(s Status) { w.locked(func() { w.statuses = append(w.statuses, s) }) },
		Fence: func(ctx context.Context) error {
			_, err := w.runner.AlterOffsets(ctx, config, []Offset{{Partition: onlyPartition, Offset: map[string]any{"next": 7}}})
			return err
		},
		Current: func(ctx context.Context) error {
			if predecessor.CommitTransaction(ctx) == nil {
				t.Error("the predecessor can still commit")
			}
			return nil
		}})
	defer task.Stop()
	if trace := w.awaitStatus(Failed); !strings.Contains(trace, "starts at 7") {
		t.Errorf("the task has failed with %s", trace)
	}
	for _, p := range bystanders {
		must(t, p.CommitTransaction(t.Context()))
	}
}

func TestTransactionThatIsFencedAfterItsLastRecordCountsForNothing(t *testing.T) {
	w := newWorld(t, true, onDemand)
	task, s := w.enterPoll()
	must(t, s.AddThen(&connect.Record{Topic: "data"}, func(client.RecordMetadata) { t.Error("the record is acknowledged to its source") }))
	must(t, errors.Join(markAt(s, 1), s.producer.Flush(t.Context())))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if w.runner.FenceTasks(ended, sourceConfig(), 1) == nil {
		t.Error("tasks count as fenced without a request")
	}
	must(t, w.runner.FenceTasks(t.Context(), sourceConfig(), 1))
	if s.Commit() == nil || markAt(s, 2) == nil || s.Committed(onlyPartition) != nil {
		t.Error("the source does not see that its commit has failed")
	}
	task.Stop()
	w.expectCommitted(0, "")
}

func TestPauseWaitsForTheNextMarkOfATransaction(t *testing.T) {
	w := newWorld(t, true, onDemand)
	var added bool
	w.poll = func(_ context.Context, task connect.SourceTask, _ *int64, b connect.Batch) error {
		if added {
			return markAt(b, 1)
		}
		added = true
		task.(*source).owner.SetPaused(true)
		return add(b, "a")
	}
	w.start(sourceConfig())
	w.awaitStatus(Paused)
	w.expectCommitted(1, "1")
}

func TestOnlyTheConnectorEndsTransactionsThatItDefines(t *testing.T) {
	s := &source{attempt: &attempt{connector: connector{Connector: new(plugins.Connector)}, now: time.Now()}}
	s.transactional = true
	s.inTransaction = true
	for boundary, want := range map[string]bool{"poll": true, "interval": true, "connector": false} {
		s.TransactionBoundary = boundary
		if s.due(true) != want || s.due(false) != want {
			t.Errorf("transaction.boundary=%s: an old transaction is due: %v", boundary, !want)
		}
	}
}

func TestPositionThatCannotBeStoredCommitsNothing(t *testing.T) {
	w := newWorld(t, true, onDemand)
	invalid := connect.Position{"list": []int{1}}
	for _, mark := range [][2]connect.Position{{invalid, {"next": 1}}, {onlyPartition, invalid}} {
		task, s := w.enterPoll()
		must(t, add(s, "a"))
		if err := s.Mark(mark[0], mark[1]); err == nil && (mark[0]["list"] != nil || s.Commit() == nil) {
			t.Errorf("the mark %v is accepted", mark)
		} else if markAt(s, 2) == nil {
			t.Errorf("a mark is accepted after %v", mark)
		}
		task.Stop()
	}
	w.expectCommitted(0, "")
}
