package iceberg

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/drivers/parquet"
)

// Others may change a table while its files are being written. Maintenance also removes unused schemas
// and partition specs, and their ids can then be used again, so definitions are compared and not ids.
// Sort orders need no check, because the sink's files name none. table.load checks the UUID.

// hasSpec reports whether the table has s under its id.
func (m *metadata) hasSpec(s spec) bool {
	return slices.ContainsFunc(m.Specs, func(other spec) bool { return other.ID == s.ID && slices.Equal(other.Fields, s.Fields) })
}

// checkPending returns an error if the pending files do not fit the loaded metadata (invariant 5).
func (t *table) checkPending() error {
	m := &t.loaded.Metadata
	for _, w := range t.pending.manifests {
		if !m.hasSpec(w.spec) {
			return fmt.Errorf("the partition spec %d was removed", w.spec.ID)
		}
	}
	current, err := m.currentSchema()
	if err != nil {
		return connect.Fatal(err)
	}
	for _, written := range t.pending.schemas {
		if err := checkReadable(written.fields, current.fields); err != nil {
			return err
		}
		if err := t.checkNames(written.fields, current.fields); err != nil {
			return err
		}
	}
	if !t.idColumnsFit(current) {
		return errors.New("the identifier fields were changed")
	}
	return nil
}

// checkReadable returns an error unless files with the written fields keep all their values, and are
// valid, under the current ones.
func checkReadable(written, current []parquet.Field) error {
	added := make(map[int]*parquet.Field, len(current))
	for i := range current {
		added[current[i].ID] = &current[i]
	}
	for i := range written {
		from := &written[i]
		to := added[from.ID]
		delete(added, from.ID)
		switch {
		case to == nil:
			return fmt.Errorf("the column %q was dropped", from.Name)
		case from.Optional && !to.Optional:
			return fmt.Errorf("the column %q became required", to.Name)
		case !promotes(from, to):
			return fmt.Errorf("the type of the column %q was changed", to.Name)
		}
		if err := checkReadable(from.Fields, to.Fields); err != nil {
			return err
		}
	}
	for _, f := range added {
		if !f.Optional {
			return fmt.Errorf("the required column %q was added", f.Name)
		}
	}
	return nil
}

// promotes reports whether the types are equal, or Iceberg's readers widen the first to the second.
func promotes(from, to *parquet.Field) bool {
	if from.Kind == to.Kind {
		return from.Length == to.Length && from.Scale == to.Scale && from.Precision <= to.Precision
	}
	return (from.Kind == parquet.Int32 && to.Kind == parquet.Int64) || (from.Kind == parquet.Float && to.Kind == parquet.Double)
}

// idColumnsFit reports whether the id columns that the task has found, if any, are valid under s.
func (t *table) idColumnsFit(s *schema) bool {
	for _, id := range t.idColumns {
		if !slices.ContainsFunc(s.fields, func(f parquet.Field) bool { return f.ID == id }) {
			return false
		}
	}
	if t.idColumns == nil || len(t.config.idColumns) > 0 || len(s.identifiers) == 0 {
		return true
	}
	return slices.Equal(sorting.Sorted(slices.Values(t.idColumns)), sorting.Sorted(slices.Values(s.identifiers)))
}

// usesRemovableSpec reports whether a pending manifest has another spec than the default. The REST
// protocol has no requirement that such a spec still exists, so it is checked again after the commit.
func (c *commit) usesRemovableSpec() bool {
	return slices.ContainsFunc(c.pending.manifests, func(w *manifestWriter) bool { return w.spec.ID != c.loaded.Metadata.DefaultSpecID })
}

// checkCommitted fails if the branch is at the new snapshot and the table lacks one of its specs.
// After a later snapshot, the files may have been compacted and the spec rightly removed.
func (c *commit) checkCommitted() error {
	m := &c.loaded.Metadata
	for _, w := range c.pending.manifests {
		if m.Refs[c.config.branch].Snapshot == c.pending.snapshot && !m.hasSpec(w.spec) {
			return connect.Fatal(fmt.Errorf("the partition spec %d was removed while the snapshot %d, which uses it, was being committed, so readers fail; "+
				"roll the branch back to the snapshot before it, and set the connector's offsets back to those that the table had then: %v", w.spec.ID, c.pending.snapshot, c.before))
		}
	}
	return nil
}
