package adminops

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// StepError is the failure of one request of an operation that takes several.
type StepError struct {
	Step string // such as "list transactions"
	Err  error
}

func (e *StepError) Error() string { return fmt.Sprintf("failed to %s: %v", e.Step, e.Err) }
func (e *StepError) Unwrap() error { return e.Err }

// UnknownToCoordinators returns the candidates whose partition is in no transaction of their
// producer. If such a producer has an open transaction in the partition, it hangs. The slice of
// candidates is reused. An error is a *StepError.
func UnknownToCoordinators(ctx context.Context, admin *client.Admin, candidates []client.ProducerState) ([]client.ProducerState, error) {
	if len(candidates) == 0 {
		return nil, nil
	}
	var producerIDs []int64
	for _, p := range candidates {
		producerIDs = append(producerIDs, p.ProducerID)
	}
	sorting.Sort(producerIDs)
	listed, err := admin.ListTransactions(ctx, client.TransactionFilter{ProducerIDs: slices.Compact(producerIDs)})
	if err != nil {
		return nil, &StepError{Step: "list transactions", Err: err}
	}
	var ids []string
	for _, l := range listed {
		ids = append(ids, l.TransactionalID)
	}
	described, err := admin.DescribeTransactions(ctx, ids...)
	// An id can expire after it was listed.
	if err := ErrorOtherThan(err, kerr.TransactionalIDNotFound); err != nil {
		return nil, &StepError{Step: fmt.Sprintf("describe %d transactions", len(ids)), Err: err}
	}
	open := map[int64][]client.TopicPartition{}
	for _, d := range described {
		open[d.ProducerID] = d.Partitions
	}
	return slices.DeleteFunc(candidates, func(p client.ProducerState) bool { return slices.Contains(open[p.ProducerID], p.TopicPartition) }), nil
}

// ErrorOtherThan returns the first of the errors that a client call has joined that is none of
// the expected ones, or nil.
func ErrorOtherThan(err error, expected ...error) error {
	for _, part := range adminconn.SplitErrors(err) {
		if !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(part, e) }) {
			return part
		}
	}
	return nil
}
