// Package query connects interactive queries to whatever holds the stores: a running
// application or the test driver.
package query

import (
	"errors"
	"fmt"

	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// Stores gives access to committed state. It is safe for concurrent use.
type Stores interface {
	// TopicName returns a topic's name in the cluster.
	TopicName(task.Topic) string
	// Locate returns the partition of a store that has the encoded record key.
	Locate(store *task.StoreSpec, key []byte) (Location, error)
	// Local returns the partitions of a store that this instance serves, in order.
	Local(store *task.StoreSpec) ([]state.Reader, error)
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
