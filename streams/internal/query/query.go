// Package query connects interactive queries to whatever holds the stores: a running
// application or the test driver.
package query

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// Stores gives access to committed state. It is safe for concurrent use.
type Stores interface {
	// TopicName returns a topic's name in the cluster.
	TopicName(task.Topic) string
	// Inputs returns what decides about the partition of a store's key.
	Inputs(store *task.StoreSpec) (Inputs, error)
	// Locate says where a partition of a store is.
	Locate(store *task.StoreSpec, partition int32) (Location, error)
	// Local returns the partitions of a store that this instance serves, in order.
	Local(store *task.StoreSpec) ([]state.Reader, error)
}

// Inputs has the number of a store's partitions, and the topics whose records fill the store.
type Inputs struct {
	Partitions int32
	Sources    []*task.Source
}

// Repartitioned reports whether the application itself has partitioned all records of the store.
func (in Inputs) Repartitioned() bool {
	return len(in.Sources) > 0 && !slices.ContainsFunc(in.Sources, func(s *task.Source) bool { return !s.Topic.Internal })
}

// Choose returns the partition of a key according to the first source whose partitioner accepts it.
func (in Inputs) Choose(key any) (partition int32, chosen bool) {
	for _, s := range in.Sources {
		if s.Partition == nil {
			continue
		}
		if p, ok := s.Partition(key, in.Partitions); ok {
			return p, true
		}
	}
	return 0, false
}

// Location says where a partition of a store is.
type Location struct {
	Partition int32
	// Owner is the application.server of the instance that runs the partition's task.
	Owner string
	// Reader is nil unless that is this instance.
	Reader state.Reader
}

// ErrUnavailable reports a store that is being moved or restored.
var ErrUnavailable = errors.New("the store is not available now")

// UnknownStore returns the error for a store that the topology does not have.
func UnknownStore(store *task.StoreSpec) error {
	return fmt.Errorf("store %s is not part of this application's topology", store.Name)
}

// Holder is implemented by embedding Ref. It has no exported method, so it adds nothing to the
// API of a public type.
type Holder interface{ stores() Stores }

// Ref refers to Stores.
type Ref struct{ s Stores }

// NewRef returns a Ref to s.
func NewRef(s Stores) Ref { return Ref{s} }

func (r Ref) stores() Stores { return r.s }

// Of returns the Stores of a Holder.
func Of(h Holder) Stores { return h.stores() }
