package election

import (
	"testing"

	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// The absent replica may have records that no other has.
func TestWhileAReplicaIsAbsentARecoveringPartitionNeitherElectsNorRemovesIt(t *testing.T) {
	for _, absent := range []bool{true, false} {
		p := Partition{Replicas: ids("1,2"), ISR: ids("1"), Removing: ids("2"), Leader: kafka.NoBroker, Recovery: kafka.Recovering}
		change := New(kafka.UUID{15: 9}, 0, p, Rules{MinISR: 1}, func(id kafka.BrokerID) bool { return id == 1 })
		change.ReplicaAbsent = absent
		r := change.Record()
		if (r == nil) != absent || (!absent && r.Leader == metarec.NoLeaderChange) {
			t.Errorf("absent: %v: %s", absent, show(r))
		}
	}
}
