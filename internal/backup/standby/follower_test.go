package standby

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/remotelog/bucket"
)

func TestAFollowerRefusesAnOlderPoint(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.source.Append(id, journaltest.Plain)
	p.backUp()
	older := p.store.Keys()
	p.source.Append(id, journaltest.Plain)
	p.backUp()
	check(t, p.follow())
	before := p.describeStandby()
	for _, key := range p.store.Keys() {
		if !slices.Contains(older, key) {
			p.store.Remove(key)
		}
	}
	if err := p.follow(); err == nil || !strings.Contains(err.Error(), "has point 2 already") {
		t.Errorf("the follower has returned %v", err)
	}
	p.wantStandby(before)
}

func TestAFollowerRefusesAWrongStoreOrCluster(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	wantRefusal := func(text string) {
		t.Helper()
		if err := p.follow(); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("the follower has returned %v, want %q", err, text)
		}
	}
	cluster := p.options.Cluster
	check(t, cluster.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "own", Partitions: 1}))
	testwait.NoError(t, "the topic", func() error {
		_, err := cluster.Topic(t.Context(), "own")
		return err
	})
	own := state.ID(must(cluster.Topic(t.Context(), "own")).ID)
	p.source.Other.Topics[own] = state.Topic{Name: "own"}
	p.backUp()
	wantRefusal("names the cluster that the backup is of")

	delete(p.source.Other.Topics, own)
	p.source.Other.Cluster.Chosen = false
	p.backUp()
	wantRefusal("lack most records")

	p.source.Other.Cluster.Chosen = true
	p.backUp()
	p.followWithStatus()
	p.options.Backup = bucket.New(memstore.New(), bucket.Layout{})
	p.writer = must(journal.OpenWriter(t.Context(), locationOf(p.options.Backup), journal.WriterOptions{FirstNumber: 10}))
	defer p.writer.Close()
	p.backUp()
	wantRefusal("Check the store's address")
}

func TestAPointThatIsNoCutDoesNotCountAsComplete(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.source.Lacks = []string{state.LacksCut}
	p.backUp()
	if status := p.followWithStatus(); !status.CompleteUpTo.IsZero() || status.Applied.Number != 1 {
		t.Errorf("the status is %+v", status)
	}
}

func TestAWriterGoesOnAfterAnErrorUnlessItMustStop(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.backUp()
	for result, want := range map[error]int{nil: 1, errPromoted: 1, errNotWriter: 1, errors.New("the store is down"): 2} {
		runs := 0
		work := func(context.Context, *session) error {
			runs++
			return result
		}
		err := New(p.options).asWriter(t.Context(), work, func(context.Context, error) bool { return runs < 2 })
		if !errors.Is(err, result) || runs != want {
			t.Errorf("work that returns %v has run %d times, and ended with %v", result, runs, err)
		}
	}
}

func TestANewSessionLooksAtTheStandbyAlthoughThePointIsApplied(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.appendBatches(p.source.CreateTopic("orders", 1)[0], 1)
	p.backUp()
	f := New(p.options)
	check(t, f.Once(t.Context()))
	check(t, p.options.Cluster.Admin.DeleteTopics(t.Context(), "orders"))
	p.awaitBroker()
	check(t, f.Once(t.Context()))
	if imported := f.Status().ImportedBytes; p.heldEnd("orders") != 2 {
		t.Errorf("the topic is not loaded again; %d bytes were imported", imported)
	}
}

func TestARunningFollowerOutlastsAnOutageAndEndsWithThePromotion(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.options.Interval = 10 * time.Millisecond
	p.appendBatches(p.source.CreateTopic("orders", 1)[0], 1)
	f := New(p.options)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- f.Run(ctx) }()
	testwait.Until(t, "the failure without a backup", func() bool { return f.Status().Err != nil })
	p.backUp()
	testwait.Until(t, "the first point", func() bool { return f.Status().Applied.Number == 1 })
	must(Promote(t.Context(), p.promotionOptions(Selection{})))
	testwait.Until(t, "the follower to notice the promotion", func() bool { return f.Status().Phase == Promoted })
	cancel()
	check(t, testwait.Receive(t, "the end of the follower", ended))
}
