package copying

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
)

func TestARecordThatMayHaveBeenStoredIsNotReportedAsRefused(t *testing.T) {
	for _, err := range []error{client.ErrTimeout, client.ErrClosed, context.DeadlineExceeded, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition} {
		if o := outcomeOf(Step{}, client.RecordMetadata{}, err); o.State != unknown || o.Problem == "" {
			t.Errorf("%v: %+v", err, o)
		}
	}
}

func TestARecordThatWasNotAcknowledgedSaysSo(t *testing.T) {
	for _, err := range []error{client.ErrTimeout, client.ErrClosed, context.DeadlineExceeded} {
		o := outcomeOf(Step{ToPartition: 3}, client.RecordMetadata{}, err)
		if o.Problem != "The leader of partition 3 did not acknowledge it in time." {
			t.Errorf("%v: %+v", err, o)
		}
	}
}
