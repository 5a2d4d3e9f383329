package apply

import (
	"math"
	"testing"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestTheFloorIsAboveTheClockAndAllKnownProducerIDs(t *testing.T) {
	now := time.Unix(1<<31, 0)
	for name, c := range map[string]struct {
		sourceFloor string
		transaction kafka.ProducerID
		want        kafka.ProducerID
	}{
		"a point without ids":            {want: 1 << 51},
		"a source that counts from 0":    {transaction: 7000, want: 1 << 51},
		"a source with a later clock":    {sourceFloor: "4503599627370496", want: 1<<52 + 1<<30},
		"a transaction with a high id":   {transaction: 1 << 55, want: 1<<55 + 1<<30},
		"an id that no floor can exceed": {transaction: math.MaxInt64, want: 1 << 51},
		"an id just below the limit":     {transaction: kafka.MaxProducerIDFloor - 1, want: kafka.MaxProducerIDFloor},
		"a floor that no broker uses":    {sourceFloor: "9223372036854775807", want: 1 << 51},
	} {
		point := state.New()
		point.Cluster.Defaults = map[string]string{kafka.ProducerIDFloorKey: c.sourceFloor}
		point.Partitions[state.PartitionID{}] = state.Partition{Transactions: []state.Transaction{{Producer: c.transaction}}}
		if got := FloorAbove(KnownProducerID(point), now); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
