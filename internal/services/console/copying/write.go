package copying

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
)

// The states of an Outcome.
const (
	written = "written"
	refused = "refused" // it was not written
	unknown = "unknown" // it may have been written
)

// Outcome says what became of one record.
type Outcome struct {
	Step
	// State is written, refused or unknown. Problem has the reason for the last two.
	State    string `json:"state"`
	ToOffset int64  `json:"toOffset"`
}

// write sends all records. It goes on if the browser goes away, so that a copy is not cut short by that.
func (p *plan) write(ctx context.Context, s *backend.Session) ([]Outcome, error) {
	producer, err := s.NewProducer()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	outcomes := make([]Outcome, len(p.steps))
	var pending sync.WaitGroup
	for i, step := range p.steps {
		pending.Add(1)
		producer.Send(ctx, step.record, func(at client.RecordMetadata, err error) {
			defer pending.Done()
			outcomes[i] = outcomeOf(step, at, err)
		})
	}
	_ = producer.CloseContext(ctx) // it fails the records that are left, and each has its own error
	pending.Wait()
	return outcomes, nil
}

// definite holds the errors with which a record is refused on every attempt, before it is stored.
var definite = []error{client.ErrRecordTooLarge, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp,
	kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed}

func outcomeOf(step Step, at client.RecordMetadata, err error) Outcome {
	if err == nil {
		return Outcome{Step: step, State: written, ToOffset: at.Offset}
	}
	step.Problem = backend.WriteError(err, step.ToTopic).Error()
	// The producer is closed when the time is up.
	if errors.Is(err, client.ErrClosed) || errors.Is(err, client.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) {
		step.Problem = fmt.Sprintf("The leader of partition %d did not acknowledge it in time.", step.ToPartition)
	}
	for _, refusal := range definite {
		if errors.Is(err, refusal) {
			return Outcome{Step: step, State: refused, ToOffset: -1}
		}
	}
	return Outcome{Step: step, State: unknown, ToOffset: -1}
}
