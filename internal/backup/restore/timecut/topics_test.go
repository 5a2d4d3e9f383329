package timecut

import (
	"testing"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestACompactedRecordIsNoLossOnlyIfTheCutHasItsReplacement(t *testing.T) {
	open := map[kafka.ProducerID]*producerCut{1: {after: &transactionPart{}}}
	for name, c := range map[string]struct {
		policy string
		cut    partitionCut
		want   int64
	}{
		"all later records are restored": {policy: "compact", cut: partitionCut{end: 10}},
		"retention may have deleted it":  {policy: "compact,delete", cut: partitionCut{end: 10}, want: 2},
		"the cut ends earlier":           {policy: "compact", cut: partitionCut{end: 9}, want: 2},
		"a transaction is left out":      {policy: "compact", cut: partitionCut{end: 10, producers: open}, want: 2},
		"the log start has moved":        {policy: "compact", cut: partitionCut{end: 10, saved: state.Partition{Start: 1}}, want: 2},
	} {
		c.cut.laterEnd = 10
		c.cut.removed = 2
		topic := &outageTopic{source: archive.NoPoint(), later: state.Topic{Configs: map[string]string{"cleanup.policy": c.policy}}, cuts: []*partitionCut{&c.cut}}
		if _, removed := topic.countMissing(); removed != c.want {
			t.Errorf("%s: %d are lost, want %d", name, removed, c.want)
		}
	}
}

func TestAnyPartitionThatIsBehindMakesItsTopicBehind(t *testing.T) {
	later := archive.NoPoint()
	later.Topics[restoretest.OrdersID] = state.Topic{Name: "orders", Partitions: 2, Kind: state.Copied}
	later.Partitions[restoretest.OrdersAtPoint] = state.Partition{Wanted: 1}
	o := &outage{base: archive.NoPoint(), later: later}
	if !o.newTopic(restoretest.OrdersID, later, nil).behind {
		t.Error("only the last partition counts")
	}
}

func TestACutAddsNewPartitionsOnlyIfOneHadRecordsThen(t *testing.T) {
	for number, want := range []int32{1, 3} {
		base := restoretest.OrdersPoint()
		cut := &partitionCut{id: state.PartitionID{Topic: restoretest.OrdersID, Partition: int32(number)}, end: 1}
		topic := &outageTopic{id: restoretest.OrdersID, source: archive.NoPoint(), later: state.Topic{Partitions: 3}, cuts: []*partitionCut{cut}}
		topic.extend(base)
		if got := base.Topics[restoretest.OrdersID].Partitions; got != want {
			t.Errorf("with a record in partition %d, the topic has %d", number, got)
		}
	}
}

func TestACutAddsATransactionThatHasCommittedBelowTheEndOfTheBase(t *testing.T) {
	saved := state.Partition{End: 2, Extents: []state.Extent{{Copy: 1}}, Transactions: []state.Transaction{{Producer: 1, Committed: true}}}
	if cut := newPartitionCut(restoretest.OrdersAtPoint, saved, saved, testBounds); !cut.isExtended() || len(cut.result().Transactions) > 0 {
		t.Errorf("the partition is %+v", cut.result())
	}
}

func TestACutThatHasEndedAtADamagedObjectIsUnfinished(t *testing.T) {
	o := &outage{at: restoretest.Second(1500), base: archive.NoPoint(), later: archive.NoPoint(), damageErr: restoretest.ErrStore}
	o.later.Began = restoretest.Second(2000)
	if !o.isUnfinished() {
		t.Error("a later restore to that time cannot differ")
	}
}

func TestATopicThatACutAddsGetsOnlyTheACLsThatTheBaseLacks(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		base := restoretest.OrdersPoint()
		base.Access = state.Access{ACLsUnknown: unknown, ACLs: []state.ACL{{ResourceType: "TOPIC", PatternType: "LITERAL", ResourceName: "*", Operation: "READ", Permission: "ALLOW"}}}
		later := archive.NoPoint()
		later.Access.ACLs = base.Access.ACLs
		(&cutter{}).addCreatedTopic(base, &outageTopic{id: state.ID{2}, source: later, later: state.Topic{Name: "users"}})
		if got := base.Access; got.ACLsUnknown != unknown || len(got.ACLs) != 1 {
			t.Errorf("the access is %+v", got)
		}
	}
}
