package console_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/services/console/groups"
	"barnabas/kafkatest"
)

func TestMarkersAndAbortedRecordsAreNotUnreadRecords(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	producer := r.engine(kgo.TransactionalID("p"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		r.check(producer.BeginTransaction())
		r.write(producer, "t", 5, nil)
		r.check(producer.EndTransaction(t.Context(), end))
	}
	r.check(r.admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{{Topic: "t"}: client.At(5)}))
	expect := func(lag int64, finding string) {
		t.Helper()
		r.Until("the finding "+finding, func() bool {
			var g groups.Group
			r.Must("GET", "/api/groups/describe?group=g", nil, &g)
			titles := ""
			for _, f := range g.Findings {
				titles += f.Title
			}
			return g.Lag != nil && *g.Lag == lag && titles == finding
		})
	}
	expect(7, "")
	r.check(producer.BeginTransaction())
	r.write(producer, "t", 1, nil)
	expect(8, "No consumer is running") // A new transaction holds nothing up.
	r.check(producer.EndTransaction(t.Context(), kgo.TryCommit))
	expect(9, "No consumer is running")
}
