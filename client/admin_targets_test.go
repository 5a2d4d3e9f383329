package client_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestDeletionsAffectOnlyWhatTheyName(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	admin := p.admin()
	for _, tp := range []client.TopicPartition{a1, b0, b1} {
		writeTo(t, with(p.node), tp, "0", "1", "2", "3")
	}
	_, err := admin.DeleteRecords(ctx, map[client.TopicPartition]int64{a0: 3, a1: 1, b1: 2})
	noFailure(t, err)
	starts, err := admin.ListOffsets(ctx, client.EarliestOffset, a0, a1, b0, b1)
	noFailure(t, err)
	expectEqual(t, "the log start offsets", starts, map[client.TopicPartition]int64{a0: 3, a1: 1, b0: 0, b1: 2})

	for _, group := range []string{"g", "other", "deleted"} {
		noFailure(t, admin.AlterConsumerGroupOffsets(ctx, group, client.Offsets{a0: client.At(1), a1: client.At(2), b1: client.At(3)}))
	}
	noFailure(t, admin.DeleteConsumerGroupOffsets(ctx, "g", a1), admin.DeleteConsumerGroups(ctx, "deleted"))
	expectEqual(t, "group g", committed(t, p.node, "g"), map[string]int64{"a-0": 1, "b-1": 3})
	expectEqual(t, "the other group", committed(t, p.node, "other"), map[string]int64{"a-0": 1, "a-1": 2, "b-1": 3})
	expectEqual(t, "the deleted group", committed(t, p.node, "deleted"), map[string]int64{})
	failsWith(t, admin.DeleteConsumerGroupOffsets(ctx, "g", client.TopicPartition{Topic: "absent"}), client.ErrUnknownTopic)
}

func TestAnACLFilterDeletesNoACLThatDiffersInOneField(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("super.users", "User:ANONYMOUS"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	ctx := testwait.Context(t)
	admin := newAdmin(t, node)
	acl := client.ACL{ResourceType: "TOPIC", ResourceName: "a", PatternType: "LITERAL", Principal: "User:ann", Host: "127.0.0.1", Operation: "READ", Permission: "DENY"}
	all := slices.Repeat([]client.ACL{acl}, 8)
	all[1].ResourceType = "GROUP"
	all[2].ResourceName = "b"
	all[3].PatternType = "PREFIXED"
	all[4].Principal = "User:bob"
	all[5].Host = "*"
	all[6].Operation = "WRITE"
	all[7].Permission = "ALLOW"
	noFailure(t, admin.CreateACLs(ctx, all...))
	for _, one := range all {
		deleted, err := admin.DeleteACLs(ctx, one.Filter())
		noFailure(t, err)
		expectEqual(t, "deleted", deleted, []client.ACL{one})
	}
}

// The node never sees these requests: each would need a cluster in a particular state.
func TestRequestsThatCanDiscardDataAskForNoMoreThanTheCall(t *testing.T) {
	t.Parallel()
	p := newTap(t, testnode.Start(t, kafkatest.Topic("a", 2)))
	ctx := testwait.Context(t)
	admin := p.admin()
	for _, key := range []kmsg.Key{kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.UpdateFeatures, kmsg.WriteTxnMarkers, kmsg.CreateTopics, kmsg.IncrementalAlterConfigs} {
		p.handle(key, responding(func(kmsg.Response) {}))
	}

	_, err := admin.ElectLeaders(ctx, client.UncleanElection)
	noFailure(t, err)
	expectEqual(t, "elections for no partition", len(sent[*kmsg.ElectLeadersRequest](p)), 0)
	for code, how := range []client.ElectionType{client.PreferredElection, client.UncleanElection} {
		_, err := admin.ElectLeaders(ctx, how, a1)
		failsWith(t, err, kerr.UnknownServerError) // the response omits the partition
		r := lastSent[*kmsg.ElectLeadersRequest](p)
		expectEqual(t, "the election", fmt.Sprint(r.ElectionType, r.Topics[0].Partitions), fmt.Sprint(code, []int32{1}))
	}

	for _, target := range [][]int32{nil, {3, 1, 2}} {
		keep := client.ReassignmentOptions{KeepReplicationFactor: target != nil}
		failsWith(t, admin.AlterPartitionReassignments(ctx, map[client.TopicPartition][]int32{a1: target}, keep), kerr.UnknownServerError)
		r := lastSent[*kmsg.AlterPartitionAssignmentsRequest](p)
		expectEqual(t, "the target, which null would cancel", r.Topics[0].Partitions[0].Replicas, append([]int32{}, target...))
		expectEqual(t, "a change of the factor", r.AllowReplicationFactorChange, !keep.KeepReplicationFactor)
	}

	for i, how := range []client.UpgradeType{client.Upgrade, client.SafeDowngrade, client.UnsafeDowngrade} {
		noFailure(t, admin.ValidateOnly().UpdateFeatures(ctx, how, map[string]int16{"f": 2}))
		r := lastSent[*kmsg.UpdateFeaturesRequest](p)
		expectEqual(t, "the update", fmt.Sprint(r.ValidateOnly, r.FeatureUpdates[0].UpgradeType), fmt.Sprint(true, i+1))
	}

	failsWith(t, admin.AbortTransaction(ctx, client.ProducerState{TopicPartition: a1, ProducerID: 7, ProducerEpoch: 3, CoordinatorEpoch: 5}), kerr.UnknownServerError)
	m := lastSent[*kmsg.WriteTxnMarkersRequest](p).Markers[0]
	expectEqual(t, "the marker", fmt.Sprint(m.Committed, m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch, m.Topics[0].Partitions), "false 7 3 5 [1]")

	noFailure(t, admin.CreateTopics(ctx, client.NewTopic{Name: "c", Partitions: 2, ReplicationFactor: 3,
		Configs: map[string]string{"cleanup.policy": "compact", "retention.ms": "-1"}}))
	topic := lastSent[*kmsg.CreateTopicsRequest](p).Topics[0]
	expectEqual(t, "the topic", fmt.Sprint(topic.NumPartitions, topic.ReplicationFactor, len(topic.Configs)), "2 3 2")

	failsWith(t, admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs("a"): {client.Set("k", "v"), client.Unset("k"), client.Append("k", "v"), client.Subtract("k", "v")}}), kerr.UnknownServerError)
	for code, change := range lastSent[*kmsg.IncrementalAlterConfigsRequest](p).Resources[0].Configs {
		expectEqual(t, "the operation", int(change.Op), code)
	}
}
