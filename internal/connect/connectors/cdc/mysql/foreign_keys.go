package mysql

import "barnabas/connect"

// foreignKeysQuery takes a key whose rules it cannot see for one with an action. MariaDB shows them only to a user who
// may do more than read the table.
const foreignKeysQuery = `SELECT REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, REFERENCED_COLUMN_NAME
FROM information_schema.KEY_COLUMN_USAGE
WHERE REFERENCED_TABLE_NAME IS NOT NULL AND (TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME) NOT IN (
	SELECT r.CONSTRAINT_SCHEMA, r.TABLE_NAME, r.CONSTRAINT_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS r
	WHERE r.DELETE_RULE IN ('RESTRICT', 'NO ACTION') AND r.UPDATE_RULE IN ('RESTRICT', 'NO ACTION'))
ORDER BY TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, ORDINAL_POSITION`

// ForeignKeys implements cdc.Stream.
func (s *stream) ForeignKeys() ([][]string, error) {
	session, err := s.server.session()
	if err != nil {
		return nil, s.config.server.Explain(err)
	}
	rows, err := session.query(6, foreignKeysQuery)
	return rows, s.config.server.Explain(err)
}

// MarkBeforeChange implements cdc.Stream.
func (s *stream) MarkBeforeChange(b connect.Batch) error {
	if s.resuming { // The offset is still ahead, and no change has been emitted.
		return nil
	}
	if s.tx.begun {
		s.offset.partial = partial{events: s.tx.events, rows: s.tx.row, gtid: string(s.tx.gtid)}
	}
	return s.markOffset(b)
}
