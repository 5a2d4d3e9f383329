package postgres

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
)

// A restore drops a table, creates it again, loads its rows, and only then adds its key. The log shows neither the drop nor
// the key. The offset therefore remembers the last table under each captured name. The rows of its successor wait for a key, and if
// the successor began empty, they follow a truncation.

const (
	tableNamesKey     = "table_names"
	tableNamesVersion = "1:"
	// An entry is a name's digest, the OID in hexadecimal, and a digit for the rest.
	nameSize, tableEntrySize = 8, 17
	// maxKnownTables bounds the entries. Those of dropped tables stay until it is reached.
	maxKnownTables = 10_000
)

// keyRank orders the kinds of keys. A restore may add a unique index before the primary key.
type keyRank int

const (
	noKey keyRank = iota
	uniqueKey
	primaryKey
)

// knownTable is the last table that is known to have had a name.
type knownTable struct {
	oid uint32
	key keyRank
	// filled is set if copies may have rows under the name.
	filled bool
}

// precedes reports whether a table was created after h. OIDs wrap around.
func (h knownTable) precedes(oid uint32) bool { return int32(oid-h.oid) > 0 }

// knownTables has the known tables by the digests of their names.
type knownTables struct {
	byName map[string]knownTable
	// encoded is empty if byName has changed since the last offset.
	encoded string
	// unknown is set if an offset lacks them, so that any table may have had events.
	unknown bool
}

func (h *knownTables) load(offset connect.Position) error {
	text, found := offset[tableNamesKey].(string)
	*h = knownTables{unknown: !found, byName: map[string]knownTable{}}
	entries, valid := strings.CutPrefix(text, tableNamesVersion)
	for valid && len(entries) >= tableEntrySize {
		n, err := strconv.ParseUint(entries[nameSize:tableEntrySize], 16, 64)
		h.byName[entries[:nameSize]] = knownTable{oid: uint32(n >> 4), key: keyRank(n & 15 >> 1), filled: n&1 != 0}
		valid = err == nil && keyRank(n&15>>1) <= primaryKey
		entries = entries[tableEntrySize:]
	}
	if found && (!valid || entries != "") {
		return connect.Fatal(errors.New(tableNamesKey + " in the connector's offset is damaged or from a later release; remove it"))
	}
	return nil
}

func (h *knownTables) store(offset connect.Position) {
	if h.encoded == "" {
		text := []byte(tableNamesVersion)
		for _, name := range sorting.Keys(h.byName) {
			t := h.byName[name]
			rest := 2 * int(t.key)
			if t.filled {
				rest++
			}
			text = fmt.Appendf(text, "%s%08x%x", name, t.oid, rest)
		}
		h.encoded = string(text)
	}
	offset[tableNamesKey] = h.encoded
}

func (h *knownTables) set(id cdc.TableID, t knownTable) {
	name := id.Digest()
	former, found := h.byName[name]
	if former == t || (!found && len(h.byName) >= maxKnownTables) {
		return
	}
	if h.byName == nil {
		h.byName = map[string]knownTable{}
	}
	h.byName[name] = t
	h.encoded = ""
}

// updateKnownTables notes new names and changed keys. A successor takes over only with its first row, unless the lists
// have changed: the task may then have skipped its first rows.
func (s *source) updateKnownTables(now *survey) {
	h := &s.knownTables
	if len(h.byName) >= maxKnownTables {
		present := map[string]bool{}
		for _, t := range now.tables {
			present[t.id.Digest()] = true
		}
		maps.DeleteFunc(h.byName, func(name string, _ knownTable) bool { return !present[name] })
	}
	otherLists := s.incremental.ListsChanged()
	for _, t := range now.tables {
		former, found := h.byName[t.id.Digest()]
		if own := now.members[t.oid]; len(own) > 0 && (!found || former.oid == uint32(t.oid) || otherLists) {
			h.set(t.id, knownTable{oid: uint32(t.oid), key: own[0].KeyRank, filled: former.filled || h.unknown})
		}
	}
	h.unknown = false
	if h.encoded == "" {
		s.markedRevision = -1
	}
}

// succession is the state of a name after the first row of a table.
type succession struct {
	knownTable
	// empties is set if the table has begun empty under the name, and copies have rows of its predecessor.
	empties bool
}

// checkSuccession is called before the rows of a table are converted. Its error is a restartError
// while the table lacks the key that its predecessor had.
func (s *source) checkSuccession(ctx context.Context, conn *session, id cdc.TableID, oid uint32) (succession, error) {
	former, found := s.knownTables.byName[id.Digest()]
	next := succession{knownTable: former}
	next.filled = true
	if found && !former.precedes(oid) {
		return next, nil
	}
	next.oid = oid
	members, err := conn.members(ctx, []*table{{oid: int64(oid)}})
	if err != nil || len(members[int64(oid)]) == 0 {
		return next, err
	}
	now := members[int64(oid)][0]
	if now.Name != id.Name {
		return next, nil // it has a successor itself
	}
	next.key = now.KeyRank
	next.empties = former.filled && slices.Contains(strings.Fields(now.Notes), nameNote+hex.EncodeToString([]byte(id.String())))
	named, err := s.MessageKey(id, now.Columns)
	if err == nil && named == nil && now.KeyRank < former.key && s.StopsAtBadEvents() {
		err = restartError(fmt.Sprintf("the table %s has replaced one with a key, and its rows wait until it has that key too, as at the end of a restore. "+
			"If it will get none, name columns in message.key.columns, or start once with event.processing.failure.handling.mode=warn for events without a key", id))
	}
	return next, err
}

// enterTable precedes the first event of a table since the server has described it.
func (s *stream) enterTable(ctx context.Context, b connect.Batch, t *loggedTable, at lsn) error {
	next, err := s.checkSuccession(ctx, s.catalog, t.id, t.oid)
	if err != nil {
		// Each attempt would otherwise repeat the events since the last mark.
		return cmp.Or(s.MarkBeforeChange(b), b.Commit(), err)
	}
	if next.oid != s.knownTables.byName[t.id.Digest()].oid {
		t.relation = nil // it may be from before the key
	}
	if next.empties {
		if err := s.emitTruncation(ctx, b, t, at); err != nil {
			return err
		}
	}
	s.knownTables.set(t.id, next.knownTable)
	t.entered = true
	return nil
}
