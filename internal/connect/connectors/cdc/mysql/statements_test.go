package mysql

import (
	"testing"
)

func TestChangeLoggedAsAStatementFailsWhicheverTableItNames(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"UPDATE secret JOIN a USING (id) SET a.v = 5", "INSERT INTO secret VALUES (1, 1)", "DELETE FROM secret", "DELETE FROM a", "SELECT `d`.`f`()",
		"WITH c AS (SELECT 1) UPDATE a SET v = 1", "CREATE TABLE secret SELECT f()", "UPDATE mysql.x, a SET a.v = 1", "ANALYZE UPDATE a SET v = 1",
	} {
		t.Run(text, func(t *testing.T) {
			s := newServer(t, withGTIDs)
			k := s.streaming()
			s.statement(text)
			k.ExpectFatal("binlog_format=ROW")
		})
	}
}

func TestHeartbeatOfAManagedServiceIsSkipped(t *testing.T) {
	s := newServer(t, withGTIDs)
	k := s.streaming()
	s.statement("INSERT INTO mysql.rds_heartbeat2(id, value) VALUES (1, 2) ON DUPLICATE KEY UPDATE value = 2")
	s.statement("DELETE FROM mysql.rds_sysinfo WHERE name = 'x'")
	s.statement("ANALYZE TABLE a")
	s.commit("insert a 1|x")
	k.Expect("a c id=1 v=x")
}
