package cdc

import (
	"slices"
	"strings"
	"time"
)

// The foreign keys are read again after foreignKeyLifetime, or after foreignKeyCostFactor times the time that their
// query took if that is longer.
const foreignKeyLifetime, foreignKeyCostFactor = time.Minute, 100

// foreignKeys holds the foreign keys of the database that have an action, such as CASCADE, by their parents.
type foreignKeys struct {
	parents map[TableID]*parentTable
	expires time.Time
}

// parentTable is a table to which others refer.
type parentTable struct {
	// columns has the distinct lists of columns to which they refer. It is empty for a table that has only partitions.
	columns  [][]string
	children []TableID
	// descendants is nil until it is needed.
	descendants []TableID
}

// parseForeignKeys takes the result of Stream.ForeignKeys.
func parseForeignKeys(rows [][]string) map[TableID]*parentTable {
	parents := map[TableID]*parentTable{}
	var columns []string
	for i, row := range rows {
		columns = append(columns, row[5])
		if i+1 < len(rows) && slices.Equal(rows[i+1][:5], row[:5]) {
			continue
		}
		id := TableID{Namespace: row[0], Name: row[1]}
		if parents[id] == nil {
			parents[id] = new(parentTable)
		}
		p := parents[id]
		p.children = append(p.children, TableID{Namespace: row[2], Name: row[3]})
		isKnown := slices.ContainsFunc(p.columns, func(other []string) bool { return slices.Equal(other, columns) })
		if !isKnown && row[5] != "" {
			p.columns = append(p.columns, columns)
		}
		columns = nil
	}
	return parents
}

// descendantsOf returns the tables whose rows an action of a parent can change, directly or through others.
func (k *foreignKeys) descendantsOf(p *parentTable) []TableID {
	if p.descendants != nil {
		return p.descendants
	}
	seen := map[TableID]bool{}
	for queue := slices.Clone(p.children); len(queue) > 0; queue = queue[1:] {
		id := queue[0]
		if seen[id] {
			continue
		}
		seen[id] = true
		p.descendants = append(p.descendants, id)
		if next := k.parents[id]; next != nil {
			queue = append(queue, next.children...)
		}
	}
	return p.descendants
}

// parentOf returns nil unless a foreign key with an action refers to a table. A catalog that cannot be read does not
// stop the capture, most of whose consumers have no foreign keys.
func (e *Emitter) parentOf(t *Table) *parentTable {
	k := &e.foreignKeys
	if start := time.Now(); !start.Before(k.expires) {
		rows, err := e.Stream.ForeignKeys()
		if err == nil {
			k.parents = parseForeignKeys(rows)
		} else {
			e.log.Warn("the foreign keys cannot be read; until they can, a crash of this source can remove rows from a copy that has ON DELETE CASCADE", "error", err)
		}
		k.expires = time.Now().Add(max(foreignKeyLifetime, foreignKeyCostFactor*time.Since(start)))
	}
	if p := k.parents[t.ID]; p != nil && len(p.columns) > 0 {
		return p
	}
	return nil
}

// referredIndex returns the index of a column that the catalog has named, or -1. MySQL may spell it in another case.
func (t *Table) referredIndex(name string) int {
	if i := t.index(name); i >= 0 {
		return i
	}
	return slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
}
