package mysql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestTablesWhoseDefinitionsExceedAnOffsetAreCaptured(t *testing.T) {
	if testing.Short() {
		t.Skip("not in the short form")
	}
	random := rand.New(rand.NewPCG(1, 2))
	var script strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&script, "CREATE TABLE t%d (id INT PRIMARY KEY", i)
		for range 20 {
			fmt.Fprintf(&script, ", c%012x INT", random.Uint64()>>16)
		}
		script.WriteString(") ENGINE=MEMORY;")
	}
	k := run(t, ownServer(t, "mariadb-minimal", "sync-frm=0"), script.String(), "snapshot.mode=no_data", "column.include.list=.*[.]id", "max.batch.size=1")
	k.stop()
	var want []string
	for i := range 10 {
		k.sql(fmt.Sprintf("INSERT INTO t%d (id) VALUES (1); ALTER TABLE t%[1]d ADD n INT", i))
		want = append(want, fmt.Sprintf("t%d c id=1", i))
	}
	k.start()
	k.expect(strings.Join(want, "; "))
	if warnings := strings.Count(k.log.String(), "the offset has no table definitions"); warnings != 1 || k.offset()["definitions"] != nil {
		t.Errorf("%d warnings: %s", warnings, &k.log)
	}
}
