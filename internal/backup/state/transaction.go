package state

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// Transaction is the part of a transaction in one partition.
type Transaction struct {
	Producer kafka.ProducerID    `json:"producer"`
	Epoch    kafka.ProducerEpoch `json:"epoch"`
	First    kafka.Offset        `json:"first"`
	// Since is a time before its first record was acknowledged, or zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
	// Committed is set if its commit marker has been copied.
	Committed bool `json:"committed,omitempty"`
	// Included is set if it belongs to the point. Otherwise a restore leaves out all transactional
	// batches of its producer from First on.
	Included bool `json:"included,omitempty"`

	// The other fields are what the next round needs. A restore does not use them.

	// Last is the offset of its last record, and Marker that of its commit marker.
	Last   kafka.Offset `json:"last,omitempty"`
	Marker kafka.Offset `json:"marker,omitempty"`
	// Version2 is set if the marker shows version 2, so that Epoch identifies it in all partitions.
	Version2 bool `json:"linked,omitempty"`
	// ProducerWroteAgain is set if its producer has written to the partition after the marker.
	ProducerWroteAgain bool `json:"succeeded,omitempty"`
	// Commits are the offsets that it commits, in a partition of __consumer_offsets.
	Commits []Commit `json:"commits,omitempty"`
}

// Undecided names the topics whose transactions a point may have in part, or without their positions,
// and the groups of those positions as far as they are known. Both lists are in order.
type Undecided struct {
	Topics []string `json:"topics,omitempty"`
	Groups []string `json:"groups,omitempty"`
}

// AddTopic adds a topic, unless it is there.
func (u *Undecided) AddTopic(name string) { u.Topics = withName(u.Topics, name) }

// AddGroup adds a group, unless it is there.
func (u *Undecided) AddGroup(name string) { u.Groups = withName(u.Groups, name) }

func withName(sorted []string, name string) []string {
	place, found := slices.BinarySearch(sorted, name)
	if found {
		return sorted
	}
	return slices.Insert(sorted, place, name)
}
