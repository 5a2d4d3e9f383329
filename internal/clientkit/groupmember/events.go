package groupmember

import "barnabas/client"

// Event is a Rebalance, Assigned, Lost or Failed.
type Event interface{ event() }

// Rebalance reports that the member has to join. It is also the first event. The current
// generation stays valid until Join is called, so the owner can commit first. It must call
// Join within the rebalance timeout.
type Rebalance struct {
	reply chan<- []Protocol
}

// Join starts joining with the protocols in order of preference, and returns at once. The
// outcome is a later event. Join has no effect if it was called before, or if a Lost event has
// superseded this Rebalance.
//
// The coordinator moves to the next generation at some point between Join and Assigned. Commit
// then fails with client.ErrRebalanceInProgress, which is harmless, but a transaction that sends
// offsets has to abort. A transactional owner therefore commits before Join and after Assigned.
func (r Rebalance) Join(protocols ...Protocol) {
	select {
	case r.reply <- protocols:
	default:
	}
}

// Assigned reports a completed rebalance.
type Assigned struct {
	// Generation is the argument for Commit and client.Producer.SendOffsetsToTransaction.
	Generation client.GroupMetadata
	Protocol   string // the protocol that the coordinator selected
	LeaderID   string // equals Generation.MemberID on the leader
	Assignment []byte
}

// Lost reports that other members may own the last assignment by now.
type Lost struct {
	// Err wraps ErrSessionExpired or the coordinator's error code.
	Err error
}

// Failed is the last event: the member cannot continue, and the owner calls Close.
type Failed struct {
	// Err wraps the error of Assign, or a code such as FENCED_INSTANCE_ID,
	// GROUP_AUTHORIZATION_FAILED, INCONSISTENT_GROUP_PROTOCOL or GROUP_MAX_SIZE_REACHED.
	Err error
}

func (Rebalance) event() {}
func (Assigned) event()  {}
func (Lost) event()      {}
func (Failed) event()    {}

// Protocol is an assignment protocol that a member supports, with its metadata for the leader.
type Protocol struct {
	Name     string
	Metadata []byte
}

// Group is what the leader computes an assignment from.
type Group struct {
	GenerationID int32
	Protocol     string
	LeaderID     string
	Members      []Peer // sorted by member id
}

// Peer is a member as the leader sees it.
type Peer struct {
	MemberID string
	Metadata []byte // for the selected protocol
}
