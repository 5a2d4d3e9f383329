package state

import "errors"

// Layout arranges the records of a changelog in a store. Keys are changelog keys. One
// goroutine uses a Layout at a time.
type Layout interface {
	// Get returns the value of key, or nil.
	Get(key []byte) ([]byte, error)
	// Put sets the value of key. A nil value deletes the key.
	Put(key, value []byte) error
	// Expire deletes what is past its retention. It is called before each commit.
	Expire() error
}

// Retained is a Layout whose entries expire by event time.
type Retained interface {
	// Limit keeps later writes from advancing the store's time past limit, and lets that time catch up
	// with earlier writes as far as reached.
	Limit(limit, reached int64)
}

// OpenLayout returns the Layout of a store's current contents. A Layout that keeps variables
// beside the store reverts them through undo, which may be nil. After Store.Abort or
// Store.Wipe the Layout must be opened again.
type OpenLayout func(w Writer, undo *Undo) (Layout, error)

// KeyValue stores each changelog record under its own key.
type KeyValue struct{ Writer }

// OpenKeyValue is the OpenLayout of KeyValue.
func OpenKeyValue(w Writer, _ *Undo) (Layout, error) { return KeyValue{w}, nil }

// Expire does nothing: a key-value store has no retention.
func (KeyValue) Expire() error { return nil }

// ReadOnly returns a Writer that refuses writes, to open a Layout on committed state.
func ReadOnly(r Reader) Writer { return readOnly{r} }

type readOnly struct{ Reader }

var errReadOnly = errors.New("the store is read-only")

func (readOnly) Put(_, _ []byte) error         { return errReadOnly }
func (readOnly) DeleteRange(_, _ []byte) error { return errReadOnly }
