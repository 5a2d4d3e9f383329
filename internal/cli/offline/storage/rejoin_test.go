package storage

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const rejoinLine = "rejoin --bootstrap-server 127.0.0.1:21990"

// newRejoiningDisk has one replica of each kind: a has a leader in the running quorum, solo has
// none, b was created again, and gone is unknown.
func newRejoiningDisk(t *testing.T) *disk {
	d := newDisk(t)
	d.log("/d2/a-0", "a", 9, "given", "up")
	d.log("/d1/b-0", "b", 9, "earlier")
	d.log("/d1/gone-0", "gone", 9, "unknown")
	d.log("/d1/solo-0", "solo", 5, "only")
	topic := func(name, id string, leader int32, replicas ...int32) kmsg.MetadataResponseTopic {
		return kmsg.MetadataResponseTopic{Topic: &name, TopicID: topicID(id),
			Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader, LeaderEpoch: 5, Replicas: replicas}}}
	}
	d.cluster = &kmsg.MetadataResponse{ClusterID: new(clusterID), Brokers: []kmsg.MetadataResponseBroker{{NodeID: 2}},
		Topics: []kmsg.MetadataResponseTopic{topic("a", "a", 2, 1, 2), topic("b", "again", -1, 1), topic("solo", "solo", -1, 1),
			{Topic: new("gone"), ErrorCode: kerr.UnknownTopicOrPartition.Code}}}
	return d
}

func TestRejoinSetsAsideWhatHasALeaderAndThenTheMetadata(t *testing.T) {
	d := newRejoiningDisk(t)
	d.expect(rejoinLine, 0, "Keeping /d1/solo-0", "does not assign b-0", "does not assign gone-0")
	d.survivesInterruptions(rejoinLine, metadataLog+
		"-stray /d1/b-0<earlier> /d1/gone-0<unknown> /d1/solo-0<only> /d2/a-0-stray<given><up>; clean: false false; entries: 8 8", "", func(d *disk) {
		if !d.has(metadataLog) && d.has("/d2/a-0<given><up>") {
			t.Fatal(d.state())
		}
	})
}

func TestRejoinAsksForARecoveryWhileAReplicaHasALaterEpoch(t *testing.T) {
	d := newRejoiningDisk(t)
	d.log("/d1/solo-0", "solo", 5+leaderEpochGap+1, "only")
	d.expect(rejoinLine, 0, "Warning: the quorum must be recovered")
	for _, times := range []string{"2 times", "once"} {
		d.expect(rejoinLine+" --execute", 1, "do not start this node yet", "solo-0", "--execute' "+times)
		d.cluster.Topics[2].Partitions[0].LeaderEpoch += leaderEpochGap
	}
	d.expect(rejoinLine+" --execute", 0, "Nothing is left to do", "Done.")
	if !d.has("/d1/solo-0<only>") || !d.has("/d2/a-0-stray<given><up>") {
		t.Error(d.state())
	}
}

func TestRejoinRefusesAnIncompleteViewOfTheCluster(t *testing.T) {
	for want, change := range map[string]func(*kmsg.MetadataResponse){
		"not a broker of this node's cluster": func(m *kmsg.MetadataResponse) { m.ClusterID = new("another") },
		"counts broker 1 as running":          func(m *kmsg.MetadataResponse) { m.Brokers[0].NodeID = 1 },
		"describing topic gone":               func(m *kmsg.MetadataResponse) { m.Topics[3].ErrorCode = kerr.TopicAuthorizationFailed.Code },
	} {
		d := newRejoiningDisk(t)
		change(d.cluster)
		d.refuses(rejoinLine, want)
	}
}
