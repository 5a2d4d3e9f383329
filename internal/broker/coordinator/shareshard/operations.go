package shareshard

import (
	"fmt"
	"math"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// An initialization that repeats the state epoch without a start offset changes nothing once a leader has stored
// one. Apache Kafka resets the state, so a late duplicate can make the group skip records there.

// Kind is the type of an operation.
type Kind int8

// The operations, one for each method of sharestate.Store.
const (
	Initialize Kind = iota
	Read
	Write
	Summary
	Delete
)

// Operation is a request for one share partition. Initialize uses StateEpoch and Start,
// Read uses LeaderEpoch, and Write uses all of State.
type Operation struct {
	Kind Kind
	Key  sharestate.Key
	sharestate.State
}

// Reply receives the outcome of an operation. The state is that of a successful Read or
// Summary. Its batches are shared with the core and must not be changed.
type Reply func(sharestate.State, sharestate.Error)

// MaxBatches limits the batches of one share partition, so that its snapshot fits the default
// max.message.bytes. A leader needs at most one for each record lock.
const MaxBatches = 50_000

// Apply decides an operation. It keeps no reference to the operation's batches.
func (c *Core) Apply(now time.Time, op *Operation, reply Reply) machine.Decision {
	current, exists := timeline.Get(c.entries, op.Key)
	refusal := op.validate()
	if refusal.Code == kafka.ErrNone {
		refusal = c.admit(op, &current, exists)
	}
	var result sharestate.State
	var records []machine.Record
	if refusal.Code == kafka.ErrNone {
		records, result = c.decide(now, op, &current, exists)
	}
	kind := op.Kind
	return machine.Decision{Records: records, Done: func(code kafka.ErrorCode) {
		if code != kafka.ErrNone {
			reply(sharestate.State{}, Failure(kind, code))
			return
		}
		reply(result, refusal)
	}}
}

func invalid(message string) sharestate.Error {
	return sharestate.Error{Code: kafka.ErrInvalidRequest, Message: message}
}

// validate refuses what is wrong in any state.
func (op *Operation) validate() sharestate.Error {
	switch {
	case op.Key.Partition < 0:
		return invalid("The partition id cannot be a negative number.")
	case (op.Kind == Read || op.Kind == Write) && op.LeaderEpoch < 0:
		return invalid("The leader epoch cannot be a negative number.")
	case (op.Kind == Initialize || op.Kind == Write) && op.StateEpoch < 0:
		return invalid("The state epoch cannot be a negative number.")
	case len(op.Key.Group) > math.MaxInt16:
		return invalid(fmt.Sprintf("The group id is longer than %d bytes.", math.MaxInt16))
	}
	for _, b := range op.Batches {
		if b.Last < b.First {
			return invalid(fmt.Sprintf("The state batch from offset %d to %d is empty.", b.First, b.Last))
		}
	}
	return sharestate.Error{}
}

// admit refuses what the state or the metadata does not allow, in Apache Kafka's order [4.4].
func (c *Core) admit(op *Operation, current *entry, exists bool) sharestate.Error {
	switch {
	case op.Kind == Read && !exists:
		return invalid("Read operation on uninitialized share partition not allowed.")
	case op.Kind == Write && !exists:
		return invalid("Write operation on uninitialized share partition not allowed.")
	case (op.Kind == Read || op.Kind == Write) && op.LeaderEpoch < current.fence:
		return sharestate.Error{Code: kafka.ErrFencedLeaderEpoch, Message: "The leader epoch in the request is older than the epoch on the broker."}
	case (op.Kind == Initialize || op.Kind == Write) && op.StateEpoch < current.StateEpoch:
		return sharestate.Error{Code: kafka.ErrFencedStateEpoch, Message: "The coordinator rejected the request because the state epoch did not match."}
	case op.Key.Partition >= c.o.Partitions(op.Key.TopicID):
		return sharestate.Error{Code: kafka.ErrUnknownTopicOrPartition, Message: "This server does not host this topic-partition."}
	case op.Kind == Write && exceedsLimit(current, op):
		return invalid(fmt.Sprintf("A share partition cannot have more than %d state batches.", MaxBatches))
	}
	return sharestate.Error{}
}

func exceedsLimit(current *entry, op *Operation) bool {
	// Each new batch adds itself and splits at most one other; each old one splits at most one new.
	if 2*(len(current.Batches)+len(op.Batches)) <= MaxBatches {
		return false
	}
	start := max(current.Start, op.Start)
	return len(op.Batches) > MaxBatches || len(merge(current.Batches, normalize(op.Batches, start), start)) > MaxBatches
}

// decide returns the records and the result of an operation that was admitted.
func (c *Core) decide(now time.Time, op *Operation, current *entry, exists bool) ([]machine.Record, sharestate.State) {
	var records []machine.Record
	var result sharestate.State
	switch op.Kind {
	case Initialize:
		records = initialize(now, op, current, exists)
	case Read:
		result = sharestate.State{StateEpoch: current.StateEpoch, Start: current.Start, Batches: current.Batches}
		if op.LeaderEpoch > current.fence {
			change := current.State
			change.LeaderEpoch = op.LeaderEpoch
			change.Batches = nil
			records = c.store(now, op.Key, current, change)
		}
	case Write:
		change := op.State // a write raises neither epoch [4.4]
		change.StateEpoch = current.StateEpoch
		change.LeaderEpoch = current.LeaderEpoch
		records = c.store(now, op.Key, current, change)
	case Summary:
		result = sharestate.State{Start: sharestate.NoStart, Complete: sharestate.UnknownComplete}
		if exists {
			result = current.State
			result.Batches = nil
		}
	case Delete:
		if exists {
			records = []machine.Record{tombstone(op.Key)}
		}
	}
	return records, result
}

// initialize creates or resets a share partition.
//
// A request that repeats the state epoch without a start offset, after a leader has chosen
// one, is a late duplicate. Apache Kafka resets the state for it, and the next leader would
// then skip to the end of the log or deliver accepted records again.
func initialize(now time.Time, op *Operation, current *entry, exists bool) []machine.Record {
	if exists && op.StateEpoch == current.StateEpoch && op.Start == sharestate.NoStart && current.Start >= 0 {
		return nil
	}
	next := entry{StateEpoch: op.StateEpoch, Start: op.Start, createdMs: now.UnixMilli(), writtenMs: now.UnixMilli()}
	if op.Start == sharestate.NoStart {
		next.Complete = sharestate.UnknownComplete
	}
	if exists {
		next.snapshotEpoch = current.snapshotEpoch + 1
	}
	return []machine.Record{snapshot(op.Key, &next)}
}

// store returns the record that merges a change into the state: an update, or a snapshot
// after enough updates. Neither lowers the start offset or the count of complete records.
func (c *Core) store(now time.Time, key sharestate.Key, current *entry, change sharestate.State) []machine.Record {
	switch {
	case change.Start < current.Start:
		change.Start = current.Start
		change.Complete = current.Complete
	case change.Start == current.Start:
		change.Complete = max(change.Complete, current.Complete)
	}
	change.Batches = normalize(change.Batches, change.Start)
	if current.updates < c.o.UpdatesPerSnapshot {
		return []machine.Record{update(key, current.snapshotEpoch, &change)}
	}
	change.Batches = merge(current.Batches, change.Batches, change.Start)
	next := entry{State: change, snapshotEpoch: current.snapshotEpoch + 1, createdMs: now.UnixMilli(), writtenMs: now.UnixMilli()}
	return []machine.Record{snapshot(key, &next)}
}

// Failure is the error of an operation that the runtime refused or could not commit.
func Failure(kind Kind, code kafka.ErrorCode) sharestate.Error {
	action := [...]string{
		Initialize: "initialize share group state", Read: "read share group state", Write: "write share group state",
		Summary: "read share group state summary", Delete: "delete share group state",
	}[kind]
	reason := "The coordinator is not available."
	switch code {
	case kafka.ErrNotCoordinator:
		reason = "This is not the correct coordinator."
	case kafka.ErrCoordinatorLoadInProgress:
		reason = "The coordinator is loading and hence can't process requests."
	case kafka.ErrMessageTooLarge:
		code = kafka.ErrUnknownServerError
		reason = "The record is larger than max.message.bytes of " + kafka.ShareGroupStateTopic + "."
	}
	return sharestate.Error{Code: code, Message: "Unable to " + action + ": " + reason}
}
