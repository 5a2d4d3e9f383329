package postgres

import "barnabas/connect"

// foreignKeysQuery finds the keys that refer to a partition too, since each has a copy of those of its table.
const foreignKeysQuery = `WITH links AS (
	SELECT k.confrelid AS parent, k.conrelid AS child, k.conname::text AS name, a.attname::text AS referred
	FROM pg_catalog.pg_constraint k JOIN pg_catalog.pg_attribute a ON a.attrelid = k.confrelid AND a.attnum = ANY (k.confkey)
	WHERE k.contype = 'f' AND (k.confdeltype IN ('c', 'n', 'd') OR k.confupdtype IN ('c', 'n', 'd'))
	UNION ALL SELECT inhparent, inhrelid, '', '' FROM pg_catalog.pg_inherits)
SELECT pn.nspname, p.relname, cn.nspname, c.relname, l.name, l.referred FROM links l
	JOIN pg_catalog.pg_class p ON p.oid = l.parent JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace
	JOIN pg_catalog.pg_class c ON c.oid = l.child JOIN pg_catalog.pg_namespace cn ON cn.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') ORDER BY l.parent, l.child, l.name, l.referred`

// ForeignKeys implements cdc.Stream.
func (s *stream) ForeignKeys() ([][]string, error) {
	rows, err := s.catalog.query(s.lifetime, foreignKeysQuery)
	if err != nil {
		return nil, s.explain(err)
	}
	return rows, nil
}

// MarkBeforeChange implements cdc.Stream.
func (s *stream) MarkBeforeChange(b connect.Batch) error {
	current := s.position
	s.position = s.beforeChange
	err := s.mark(b)
	s.position = current
	return err
}
