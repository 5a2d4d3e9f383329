package standby

import (
	"fmt"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/state"
)

func TestATopicIsRemovedOnlyWhenItsTimeOrItsNameRequiresIt(t *testing.T) {
	t.Parallel()
	rows := []struct {
		name                                              string
		age                                               time.Duration
		atSource, notInBackup, nameInUse, neverHadRecords bool
		isPromotion, outOfScope, isOwn                    bool
		removed                                           bool
	}{
		{name: "at-its-retention", age: time.Hour},
		{name: "past-its-retention", age: time.Hour + 1, removed: true},
		{name: "expired-in-the-backup", notInBackup: true, removed: true},
		{name: "still-at-the-source", atSource: true, notInBackup: true},
		{name: "out-of-scope", age: 2 * time.Hour, outOfScope: true},
		{name: "expired-in-a-promotion", age: 2 * time.Hour, isPromotion: true},
		{name: "name-in-use", nameInUse: true},
		{name: "empty", neverHadRecords: true},
		{name: "empty-with-its-name-in-use", neverHadRecords: true, nameInUse: true, removed: true},
		{name: "name-needed-by-a-promotion", nameInUse: true, isPromotion: true, removed: true},
		{name: "own", isOwn: true, notInBackup: true},
	}
	p := startPair(t)
	ctx := t.Context()
	for _, c := range rows {
		if c.isOwn {
			check(t, p.options.Cluster.Admin.CreateTopics(ctx, client.NewTopic{Name: c.name, Partitions: 1}))
		} else {
			p.appendBatches(p.source.CreateTopic(c.name, 1)[0], 1)
		}
	}
	p.backUp()
	p.followWithStatus()
	p.awaitBroker()
	s := p.openSession()
	s.topics = must(readTopics(ctx, s.cluster, nil))
	for _, c := range rows {
		point := state.Point{Began: p.source.Now, State: state.New()}
		source := s.topics[c.name].source
		if c.atSource {
			point.Topics[source] = state.Topic{Name: c.name}
		}
		if !c.notInBackup {
			point.Deleted[source] = state.Deleted{Name: c.name, Noticed: point.Began.Add(-c.age)}
		}
		if c.nameInUse {
			point.Topics[state.ID{9}] = state.Topic{Name: c.name}
		}
		if c.neverHadRecords {
			clear(s.saved.topics[c.name].Extents)
		}
		within := scope{selects: func(name string) bool { return name == c.name && !c.outOfScope }, deletedRetention: time.Hour}
		if c.isPromotion {
			within.rules = promotionRules()
		}
		r := &round{session: s, scope: within, point: point}
		check(t, r.removeDeletedTopics(ctx))
		p.awaitBroker()
		_, exists := must(s.cluster.Topics(ctx))[c.name]
		_, isSaved := s.saved.topics[c.name]
		if exists == c.removed || isSaved != (exists && !c.isOwn) {
			t.Errorf("%s: it exists: %t, and its state is saved: %t", c.name, exists, isSaved)
		}
	}
}

// An operator may delete a followed topic. Its state stays while the source has it, and outside the scope.
func TestTheStateOfATopicIsForgottenWhenNeitherClusterHasIt(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	kept := p.source.CreateTopic("at-source", 1)[0]
	p.source.CreateTopic("out-of-scope", 1)
	p.source.CreateTopic("gone", 1)
	p.backUp()
	p.followWithStatus()
	s := p.openSession()
	point := state.Point{State: state.New()}
	point.Topics[kept.Topic] = state.Topic{Name: "at-source"}
	r := &round{session: s, selects: func(name string) bool { return name != "out-of-scope" }, point: point}
	check(t, r.forgetMissingTopics(t.Context()))
	if _, isSaved := s.saved.topics["gone"]; isSaved || len(s.saved.topics) != 2 {
		t.Errorf("the saved topics are %v", s.saved.topics)
	}
}

func TestTheSavedExtentsOfAnEarlierTopicAreNotUsed(t *testing.T) {
	s := &session{saved: newSavedState()}
	s.saved.topics["orders"] = savedTopic{ID: state.ID{1}, Extents: map[int32][]state.Extent{0: {{Copy: 1}}}}
	present := &topic{}
	present.Name = "orders"
	for id, want := range map[byte]string{1: "map[0:[{1 0}]]", 2: "map[]"} {
		present.ID[0] = id
		if got := fmt.Sprint(s.savedTopicOf(present).Extents); got != want {
			t.Errorf("the topic with the id %d has the extents %s", id, got)
		}
	}
}
