package savedpoint

import (
	"cmp"
	"strings"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// contents is the result of all entries. The values of its maps are replaced, and never changed in place.
type contents struct {
	progress
	// settings is the state of the saved point without its partitions and positions.
	settings *state.State
	goals    map[state.ID][]goal
	// partitions and positions are those of the last point that each partition has reached. Of a partition's
	// Progress, only Copied is set. It is the standby's log end at that time.
	partitions map[state.PartitionID]state.Partition
	positions  map[state.PositionKey]state.Position
	lags       map[state.PartitionID]lag
	tails      map[tailKey][]byte
	frozen     map[state.ID]frozenTopic
	samples    map[sampleKey]sample
	scanned    map[scannedKey]scannedRecord
	scanEnds   map[state.PartitionID]scanEnd
}

// progress says how far the rounds have come. It is zero until one has begun.
type progress struct {
	// Backup is the id of the journal.
	Backup state.ID     `json:"backup"`
	Point  state.Header `json:"point"`
	// Finished is when the point of the last finished round began. Complete is when the newest point began that
	// lacked nothing.
	Finished time.Time `json:"finished,omitzero"`
	Complete time.Time `json:"complete,omitzero"`
	// Importing is set from the beginning of a round to its end.
	Importing bool `json:"importing,omitempty"`
}

// goal is a partition at the saved point.
type goal struct {
	Start  kafka.Offset `json:"start,omitempty"`
	End    kafka.Offset `json:"end,omitempty"`
	Issued kafka.Offset `json:"issued,omitempty"`
	// Copy is that of its last extent, which identifies its history.
	Copy state.Copy `json:"copy,omitempty"`
}

func lastCopy(p state.Partition) state.Copy {
	if len(p.Extents) == 0 {
		return 0
	}
	return p.Extents[len(p.Extents)-1].Copy
}

// lag belongs to a partition that a round has left short of its goal.
type lag struct {
	// Since is the time up to which it is complete, or zero if there is none.
	Since time.Time `json:"since,omitzero"`
	// TailIsCut is set if its tail is incomplete.
	TailIsCut bool `json:"tailIsCut,omitempty"`
	// Imported, unless zero, is the log end up to which an unfinished round has brought it.
	Imported kafka.Offset `json:"imported,omitempty"`
}

// tailKey names some batches of a tail by the offset from which they were read.
type tailKey struct {
	state.PartitionID
	Offset kafka.Offset `json:"offset"`
}

func (k tailKey) compare(other tailKey) int {
	return cmp.Or(k.Compare(other.PartitionID), cmp.Compare(k.Offset, other.Offset))
}

// frozenTopic is what the point of a frozen topic has about it, besides its partitions and positions.
type frozenTopic struct {
	Point state.Header `json:"point"`
	Topic state.Topic  `json:"topic"`
	// ACLs are those that name it, and Groups the configurations of its readers.
	ACLs   []state.ACL            `json:"acls,omitempty"`
	Groups map[string]state.Group `json:"groups,omitempty"`
	// Samples has one for each window, in seconds.
	Samples map[int64]sample `json:"samples,omitempty"`
}

// entry is the difference between two contents.
type entry struct {
	Full       bool                                              `json:"full,omitempty"`
	Progress   *progress                                         `json:"progress,omitempty"`
	Settings   journal.Changes                                   `json:"settings,omitzero"`
	Goals      journal.Table[state.ID, []goal]                   `json:"goals,omitzero"`
	Partitions journal.Table[state.PartitionID, state.Partition] `json:"partitions,omitzero"`
	Positions  journal.Table[state.PositionKey, state.Position]  `json:"positions,omitzero"`
	Lags       journal.Table[state.PartitionID, lag]             `json:"lags,omitzero"`
	Tails      journal.Table[tailKey, []byte]                    `json:"tails,omitzero"`
	Frozen     journal.Table[state.ID, frozenTopic]              `json:"frozen,omitzero"`
	Samples    journal.Table[sampleKey, sample]                  `json:"samples,omitzero"`
	Scanned    journal.Table[scannedKey, scannedRecord]          `json:"scanned,omitzero"`
	ScanEnds   journal.Table[state.PartitionID, scanEnd]         `json:"scanEnds,omitzero"`
}

func newContents() contents {
	return contents{
		settings:   state.New(),
		goals:      map[state.ID][]goal{},
		partitions: map[state.PartitionID]state.Partition{},
		positions:  map[state.PositionKey]state.Position{},
		lags:       map[state.PartitionID]lag{},
		tails:      map[tailKey][]byte{},
		frozen:     map[state.ID]frozenTopic{},
		samples:    map[sampleKey]sample{},
		scanned:    map[scannedKey]scannedRecord{},
		scanEnds:   map[state.PartitionID]scanEnd{},
	}
}

// entryBetween returns the entry that leads from one contents to another.
func entryBetween(before, after contents) entry {
	e := entry{
		Progress:   &after.progress,
		Goals:      journal.ChangedRows(before.goals, after.goals, state.ID.Compare),
		Partitions: journal.ChangedRows(before.partitions, after.partitions, state.PartitionID.Compare),
		Positions:  journal.ChangedRows(before.positions, after.positions, journal.ComparePositions),
		Lags:       journal.ChangedRows(before.lags, after.lags, state.PartitionID.Compare),
		Tails:      journal.ChangedRows(before.tails, after.tails, tailKey.compare),
		Frozen:     journal.ChangedRows(before.frozen, after.frozen, state.ID.Compare),
		Samples:    journal.ChangedRows(before.samples, after.samples, sampleKey.compare),
		Scanned:    journal.ChangedRows(before.scanned, after.scanned, scannedKey.compare),
		ScanEnds:   journal.ChangedRows(before.scanEnds, after.scanEnds, state.PartitionID.Compare),
	}
	if before.settings != after.settings {
		e.Settings = journal.ChangesBetween(before.settings, after.settings)
	}
	return e
}

// apply changes the maps in place.
func (c *contents) apply(e *entry) {
	if e.Full {
		*c = newContents()
	}
	if e.Progress != nil {
		c.progress = *e.Progress
	}
	e.Settings.ApplyTo(c.settings)
	e.Goals.ApplyTo(c.goals)
	e.Partitions.ApplyTo(c.partitions)
	e.Positions.ApplyTo(c.positions)
	e.Lags.ApplyTo(c.lags)
	e.Tails.ApplyTo(c.tails)
	e.Frozen.ApplyTo(c.frozen)
	e.Samples.ApplyTo(c.samples)
	e.Scanned.ApplyTo(c.scanned)
	e.ScanEnds.ApplyTo(c.scanEnds)
}

// completeSince returns the time up to which a partition is complete, or zero.
func (c *contents) completeSince(id state.PartitionID) time.Time {
	if l, lags := c.lags[id]; lags {
		return l.Since
	}
	if f, isFrozen := c.frozen[id.Topic]; isFrozen {
		return f.Point.Began
	}
	return c.Finished
}

// scannedKey names what a plan learns from a record.
type scannedKey struct {
	Topic   state.ID `json:"topic"`
	Subject string   `json:"subject"`
}

func (k scannedKey) compare(other scannedKey) int {
	return cmp.Or(k.Topic.Compare(other.Topic), strings.Compare(k.Subject, other.Subject))
}

// scannedRecord is the record with the highest rank of a subject.
type scannedRecord struct {
	Rank  int64  `json:"rank,omitempty"`
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// scanEnd is where the scan of a partition continues, if it still has that history.
type scanEnd struct {
	Copy   state.Copy   `json:"copy"`
	Offset kafka.Offset `json:"offset"`
}

func partitionOf(key state.PositionKey) state.PartitionID {
	return state.PartitionID{Topic: key.Topic, Partition: key.Partition}
}
