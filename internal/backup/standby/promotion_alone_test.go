package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
)

func (p *pair) optionsWithoutBackup() PromotionOptions {
	o := p.promotionOptions(Selection{})
	o.Backup = nil
	return o
}

func (p *pair) setPosition(id state.PartitionID, offset kafka.Offset) {
	p.source.Other.Positions[state.PositionKey{Group: "billing", Topic: id.Topic}] = state.Position{Offset: offset}
}

// describePromoted returns the values of some topics, each with the position of the group billing.
func (p *pair) describePromoted(topics ...string) (text string) {
	offsets := must(p.options.Cluster.Admin.ListConsumerGroupOffsets(p.t.Context(), "billing"))
	for _, topic := range topics {
		text += fmt.Sprintf("[%s at %d]", p.values(topic), offsets[client.TopicPartition{Topic: topic}].Offset)
	}
	return text
}

// startBeforeRound returns a standby of the topics a and b, and the time of its point. The backup has two more points.
// The first has a record of a, and the second one of b and the positions after them.
func startBeforeRound(t *testing.T) (*pair, time.Time) {
	p := startPair(t)
	ids := slices.Concat(p.source.CreateTopic("a", 1), p.source.CreateTopic("b", 1))
	for _, id := range ids {
		p.appendBatches(id, 1)
		p.setPosition(id, 2)
	}
	p.backUp()
	complete := p.followWithStatus().CompleteUpTo
	for _, id := range ids {
		p.appendBatches(id, 1)
		p.setPosition(id, 4)
		p.backUp()
	}
	return p, complete
}

func (p *pair) lastPack() (last string) {
	for _, key := range p.store.Keys() {
		if strings.Contains(key, "/packs/") {
			last = max(last, key)
		}
	}
	return last
}

func TestAStoreThatVanishesDuringARoundLeavesTheEarlierPointWhole(t *testing.T) {
	t.Parallel()
	p, complete := startBeforeRound(t)
	last := p.lastPack()
	var requests atomic.Int64
	p.store.Inject(func(_ context.Context, r memstore.Request) (f memstore.Fault) {
		// The first request finds the packs that are needed.
		if r.Key == last && requests.Add(1) > 1 {
			f.Err = objectstore.ErrDenied
		}
		return f
	})
	if err := p.follow(); !errors.Is(err, objectstore.ErrDenied) {
		t.Fatalf("the follower has returned %v", err)
	}
	report := must(Promote(t.Context(), p.optionsWithoutBackup()))
	wantText(t, "the losses", report.Losses, "lacks the offsets 2 to 3 of a-0, 2 to 3 of b-0, which restore point 3 has in the backup. Its records and positions are all those of")
	wantText(t, "the warnings", report.Warnings, "The window of loss begins at "+formatTime(complete))
	if got := p.values("a") + ", " + p.values("b"); got != "0 of copy 1, 0 of copy 2" {
		t.Errorf("the standby has %s", got)
	}
}

func TestARoundThatIsHalfDoneIsALossAlsoAfterAnInterruption(t *testing.T) {
	t.Parallel()
	p, complete := startBeforeRound(t)
	// The follower imports the records of a, and crashes before it can end the round.
	s := p.openSession()
	var imported atomic.Bool
	s.imported = func(int) { imported.Store(true) }
	s.stillWriter = func() error {
		if imported.Load() {
			return errNotWriter
		}
		return nil
	}
	backup := must(journal.Open(t.Context(), locationOf(p.options.Backup)))
	if _, err := s.apply(t.Context(), backup, backup.Newest(), scope{selects: func(name string) bool { return name == "a" }}); !errors.Is(err, errNotWriter) {
		t.Fatalf("the round has returned %v", err)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	o := p.optionsWithoutBackup()
	o.Progress = func(format string, _ ...any) {
		if strings.HasPrefix(format, "opening") {
			interrupt()
		}
	}
	if _, err := Promote(ctx, o); !errors.Is(err, context.Canceled) {
		t.Fatalf("the promotion has returned %v", err)
	}
	// The backup is back, but its records no longer fit behind what the first run has appended.
	report := must(Promote(t.Context(), p.promotionOptions(Selection{})))
	wantText(t, "the losses", report.Losses, "did not finish restore point 3, so the standby lacks records at the offsets 2 to 3 of b-0, which")
	wantText(t, "the losses", report.Losses, "can repeat output: a-0.")
	wantText(t, "the warnings", report.Warnings, "The window of loss begins at "+formatTime(complete))
	if got := p.describePromoted("a") + p.values("b"); got != "[0 of copy 1, 2 of copy 1 at 2]0 of copy 2" {
		t.Errorf("the standby has %s", got)
	}
}

func TestACanceledFollowerFinishesItsRound(t *testing.T) {
	t.Parallel()
	p, _ := startBeforeRound(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	last := p.lastPack()
	p.store.Inject(func(_ context.Context, r memstore.Request) (f memstore.Fault) {
		if r.Key == last {
			cancel()
		}
		return f
	})
	if err := New(p.options).Once(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("the follower has returned %v", err)
	}
	wantText(t, "the losses", must(PlanPromotion(t.Context(), p.optionsWithoutBackup())).Losses, "")
	if a, b := p.heldEnd("a"), p.heldEnd("b"); a != 4 || b != 4 {
		t.Errorf("the partitions end at %d and %d", a, b)
	}
}

func TestTheGraceOfARoundEndsWithTheLease(t *testing.T) {
	t.Parallel()
	parent, cancel := context.WithCancel(t.Context())
	cancel()
	began := time.Now()
	ctx, stop := withGrace(parent, func() error { return errNotWriter })
	defer stop()
	<-ctx.Done()
	if waited := time.Since(began); waited >= roundGrace {
		t.Errorf("it ended after %v", waited)
	}
}

func TestAPartitionThatIsLoadedAgainGetsThePositionsOfItsNewHistory(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 2)
	p.setPosition(id, 4)
	p.backUp()
	p.followWithStatus()
	p.source.Truncate(id, 2)
	p.appendBatches(id, 2)
	p.setPosition(id, 2)
	p.backUp()
	p.appendBatches(id, 1)
	p.backUpAndLose()
	p.followWithStatus()

	report := must(Promote(t.Context(), p.optionsWithoutBackup()))
	wantText(t, "the losses", report.Losses, "had not loaded the offsets 6 to 7 of orders-0")
	if got := p.describePromoted("orders"); got != "[0 of copy 1, 2 of copy 2, 4 of copy 2 at 2]" {
		t.Errorf("the standby has %s", got)
	}
}

func TestTheLossOfAnEarlierPromotionIsNotThatOfTheRest(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("damaged", 1)[0]
	p.appendBatches(p.source.CreateTopic("fine", 1)[0], 1)
	p.backUp()
	p.appendBatches(id, 1)
	p.backUpAndLose()
	p.followWithStatus()
	o := p.optionsWithoutBackup()
	if complete := must(CompleteWithoutBackup(t.Context(), o)); !complete.IsZero() {
		t.Errorf("the standby is complete up to %v", complete)
	}
	o.Topics = []string{"damaged"}
	wantText(t, "the losses", must(Promote(t.Context(), o)).Losses, "0 to 1 of damaged-0")
	wantText(t, "the losses of the rest", must(PlanPromotion(t.Context(), p.optionsWithoutBackup())).Losses, "")
}

func TestTheMarginIsTheSameWithoutTheBackup(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.source.Now = time.Now().Add(-10 * time.Minute)
	p.appendBatches(id, 1)
	p.backUp()
	p.source.AppendEmpty(id, 600_000)
	p.appendBatches(id, 1)
	p.backUp()
	p.followWithStatus()
	margin := func(o PromotionOptions) int64 {
		o.OffsetMargin = new(restore.EstimatedMargin)
		return must(PlanPromotion(t.Context(), o)).Restores[0].Topics[0].Margin
	}
	// The margin grows with the age of the point.
	before := margin(p.promotionOptions(Selection{}))
	alone := margin(p.optionsWithoutBackup())
	after := margin(p.promotionOptions(Selection{}))
	if before < 40_000_000 || alone < before || alone > after {
		t.Errorf("the margin is %d, and with the backup from %d to %d", alone, before, after)
	}
}

func TestAStandbyWithoutASavedPointNeedsTheBackupUntilAFollowerHasRun(t *testing.T) {
	t.Parallel()
	p, _ := startBeforeRound(t)
	check(t, p.options.Cluster.Admin.DeleteTopics(t.Context(), kafka.StandbyPointsTopic))
	testwait.Until(t, "the refusal", func() bool {
		_, err := PlanPromotion(t.Context(), p.optionsWithoutBackup())
		return errors.Is(err, ErrNoSavedPoint)
	})
	p.followWithStatus()
	wantText(t, "the losses", must(Promote(t.Context(), p.optionsWithoutBackup())).Losses, "")
	if got := p.values("b"); got != "0 of copy 2, 2 of copy 2" {
		t.Errorf("the standby has %s", got)
	}
}

func TestBatchesAreReadAheadUpToALimit(t *testing.T) {
	var passed string
	ahead := readAhead{free: 2, next: func(_ kafka.TopicPartition, batches []byte) error {
		passed += string(batches)
		return nil
	}}
	buffer := make([]byte, 1)
	for i, want := range []string{"", "", "abc", "abcd"} {
		buffer[0] = "abcd"[i]
		check(t, ahead.add(kafka.TopicPartition{}, buffer))
		if passed != want {
			t.Errorf("after %d bytes, %q were passed on", i+1, passed)
		}
	}
}
