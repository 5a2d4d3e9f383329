package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
)

// With publish_via_partition_root, the server describes a root along with each partition, and not again when
// only the root is renamed. A root that gets a captured name, as in a swap of tables, thus keeps its former
// name in the stream. The log does not show the rename, so a change that is read late may also be older than it.

const renamedRoot = "a captured partitioned table has changes under its former name, which is not captured; any that follow the rename are missed. " +
	"Run ALTER PUBLICATION with SET (publish_via_partition_root = true), and then take a snapshot of the table"

// noteSkipped records a change of a table that is not captured, for checkSkipped.
func (s *stream) noteSkipped(t *loggedTable) {
	if !t.noted {
		t.noted = true
		s.skipped = append(s.skipped, t)
	}
}

// checkSkipped reports the roots whose changes were skipped although their present name is captured. It runs
// before the offset passes those changes, so that a restart cannot hide them.
func (s *stream) checkSkipped(ctx context.Context) error {
	if len(s.skipped) == 0 {
		return nil
	}
	var oids []string
	for _, t := range s.skipped {
		oids = append(oids, fmt.Sprint(t.oid))
	}
	rows, err := s.catalog.query(ctx, `SELECT c.oid, n.nspname, c.relname, c.relkind FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.oid IN (`+strings.Join(oids, ",")+")")
	if err != nil {
		return err
	}
	present := map[uint32][]string{}
	for _, r := range rows {
		present[uint32(integer(r[0]))] = r
	}
	for _, t := range s.skipped {
		r := present[t.oid]
		if r == nil || r[3] != "p" {
			t.noted = r != nil // a missing table may only be invisible so far
			continue
		}
		id := cdc.TableID{Namespace: r[1], Name: r[2]}
		captured, err := s.captures(id)
		if err != nil {
			return err
		}
		t.noted = captured
		if captured {
			t.renamedTo = id.String()
			s.log.Warn(renamedRoot, "publication", s.publication, "table", t.renamedTo, "former", t.id.String())
			s.coverage.due = time.Time{} // that check sets the status
		}
	}
	s.skipped = nil
	return nil
}

// renamedRoots returns the captured tables that the server still sends under a former name.
func (s *source) renamedRoots() (names []string) {
	if s.stream == nil {
		return nil
	}
	for _, t := range s.stream.logged {
		if t.renamedTo != "" {
			names = append(names, t.renamedTo)
		}
	}
	sorting.Sort(names)
	return names
}
