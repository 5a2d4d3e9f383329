package standby

import (
	"slices"
	"strings"
	"testing"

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
