package cdc

import (
	"bytes"
	"hash/maphash"
	"slices"

	"barnabas/connect"
)

// maxReleasedNames bounds uncommitted.releasedNames. A full set asks for a commit.
const maxReleasedNames = 50_000

// Stream is what an Emitter without transactions needs from the reader of a log.
type Stream interface {
	// ForeignKeys returns a row for each column of each foreign key with an action: the parent's namespace and name, the
	// child's namespace and name, the key's name, and the parent's column. The rows of one key are adjacent. A partition
	// is the child of its table, with an empty column.
	ForeignKeys() ([][]string, error)
	// MarkBeforeChange marks the offset at which the change that is being emitted is the next one.
	MarkBeforeChange(b connect.Batch) error
}

// uncommitted sums up the changes since the emitter's last commit. Without transactions, their records reach their
// partitions in any order, and a crash repeats them. A copy with foreign keys bears that except in two cases, so the
// emitter commits between the two changes of each:
//
//  1. A row is written, and then an action runs that can reach its table. If the row is leaving the deleted parent and
//     arrives late, the cascade removes it with its children, and only the row has a record that brings it back.
//  2. A parent releases its key, and then a row takes that key. A late or repeated delete would hit the new row.
//
// No position of a record has to be interpreted, so this also holds for records that a transform unwraps.
type uncommitted struct {
	inserted, updated map[TableID]bool
	// releasedNames has the hashes of the released values of referred columns. A collision only causes a commit.
	releasedNames map[uint64]bool
	// released has the tables of those values.
	released map[TableID]release
	seed     maphash.Seed
	buffer   []byte
}

// release says what is known of the values that a table has released.
type release struct {
	parent *parentTable
	// hasUnknown is set if releasedNames lacks some.
	hasUnknown bool
}

func newUncommitted() uncommitted {
	return uncommitted{inserted: map[TableID]bool{}, updated: map[TableID]bool{}, releasedNames: map[uint64]bool{}, released: map[TableID]release{}, seed: maphash.MakeSeed()}
}

// change is an insert, an update, a delete or a truncation, by its op. An update may lack before.
type change struct {
	op            string
	table         *Table
	before, after []connect.Value
}

// commitBefore commits the offset before a change if that must not be uncommitted together with the earlier ones.
func (e *Emitter) commitBefore(b connect.Batch, c change) error {
	if e.Stream == nil || e.Replaying || e.task.ExactlyOnce() {
		return nil
	}
	u := &e.uncommitted
	parent := e.actingParent(c)
	if u.takesReleasedName(c) || (parent != nil && e.reachesWrittenTable(parent, c)) || len(u.releasedNames) >= maxReleasedNames {
		if err := e.Stream.MarkBeforeChange(b); err != nil {
			return err
		}
		if err := b.Commit(); err != nil {
			return err
		}
		*u = newUncommitted()
	}
	switch c.op {
	case "c":
		u.inserted[c.table.ID] = true
	case "u":
		u.updated[c.table.ID] = true
	}
	if parent != nil {
		e.noteRelease(parent, c)
	}
	return nil
}

// actingParent returns nil unless a change can run actions in a copy. An update of other columns than the key removes
// no row, so it counts only if its effects on the children have no events.
func (e *Emitter) actingParent(c change) *parentTable {
	switch {
	case c.op == "d" || c.op == "t":
		return e.parentOf(c.table)
	case c.before == nil:
		return nil
	case slices.ContainsFunc(c.table.Key, c.alters):
		return e.parentOf(c.table)
	case e.logsActions:
		return nil
	}
	parent := e.parentOf(c.table)
	if parent != nil && slices.ContainsFunc(parent.columns, c.altersAny) {
		return parent
	}
	return nil
}

func (c change) alters(column int) bool {
	return column >= 0 && !c.before[column].Equal(c.after[column])
}

func (c change) altersAny(columns []string) bool {
	return slices.ContainsFunc(columns, func(name string) bool { return c.alters(c.table.referredIndex(name)) })
}

// reachesWrittenTable is case 1. A new row leaves no parent, and may be late if the log has the event that removes it.
func (e *Emitter) reachesWrittenTable(parent *parentTable, c change) bool {
	u := &e.uncommitted
	countsInserts := !e.logsActions || c.op != "d"
	return slices.ContainsFunc(e.foreignKeys.descendantsOf(parent), func(id TableID) bool {
		return u.updated[id] || (countsInserts && u.inserted[id])
	})
}

// takesReleasedName is case 2.
func (u *uncommitted) takesReleasedName(c change) bool {
	released, found := u.released[c.table.ID]
	if !found || c.after == nil {
		return false
	}
	return released.hasUnknown || slices.ContainsFunc(released.parent.columns, func(columns []string) bool {
		return u.releasedNames[u.hashName(c.table, columns, c.after)]
	})
}

func (e *Emitter) noteRelease(parent *parentTable, c change) {
	u := &e.uncommitted
	t := c.table
	isMissing := func(name string) bool {
		i := t.referredIndex(name)
		return i < 0 || (!slices.Contains(t.Key, i) && (!e.hasWholeRows || !t.Needs(i)))
	}
	hasUnknown := u.released[t.ID].hasUnknown
	for _, columns := range parent.columns {
		if c.before == nil || slices.ContainsFunc(columns, isMissing) {
			hasUnknown = true
		} else {
			u.releasedNames[u.hashName(t, columns, c.before)] = true
		}
	}
	u.released[t.ID] = release{parent: parent, hasUnknown: hasUnknown}
}

// hashName ignores the case and the trailing spaces of texts, as many collations do.
func (u *uncommitted) hashName(t *Table, columns []string, row []connect.Value) uint64 {
	u.buffer = append(u.buffer[:0], t.name...)
	for _, name := range columns {
		u.buffer = append(u.buffer, name...)
		switch i := t.referredIndex(name); {
		case i < 0:
		case t.Columns[i].Text && !row[i].IsNull() && row[i].Type() == connect.String:
			u.buffer = append(u.buffer, bytes.ToLower(bytes.TrimRight(row[i].Bytes(), " "))...)
		default:
			u.buffer = appendIdentity(u.buffer, row[i])
		}
	}
	return maphash.Bytes(u.seed, u.buffer)
}
