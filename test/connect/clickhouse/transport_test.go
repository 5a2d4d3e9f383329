package clickhouse

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/clickhouse/endpoint"
	"barnabas/test/kit"
)

func TestTransportOnDebiansServer(t *testing.T) {
	t.Parallel()
	debian, err := kit.StartClickHouseServer(t, t.TempDir())
	check(t, err)
	s := server{ClickHouse: debian, t: t}
	config := endpoint.Config{Address: fmt.Sprint("127.0.0.1:", s.Port), User: kit.ClickHouseUser, Password: kit.ClickHousePassword,
		QueryTimeout: testwait.Limit, ExecTimeout: testwait.Limit}
	c := endpoint.New(config)
	defer c.Close()
	const odd = "a`b'c\\ &+%\n;ü"
	table := endpoint.Identifier(odd)
	insert := func(format, data string) error {
		return c.Exec(t.Context(), "INSERT INTO "+table+" (id) FORMAT "+format, map[string]string{"input_format_skip_unknown_fields": "1"}, []byte(data))
	}
	expectClass := func(what string, err error, class endpoint.Class, text string) {
		t.Helper()
		if err == nil || endpoint.ClassOf(err) != class || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: got class %d and %v, want %d and %q", what, endpoint.ClassOf(err), err, class, text)
		}
	}
	expectClass("no table", insert("JSONEachRow", `{"id":1}`), endpoint.Permanent, "doesn't exist")
	check(t, c.Exec(t.Context(), "CREATE TABLE "+table+" (id UInt8) ENGINE = MergeTree ORDER BY id", nil, nil))
	rows, err := endpoint.Query[struct{ Name string }](t.Context(), c, "SELECT name FROM system.tables WHERE name = "+endpoint.Literal(odd))
	if err != nil || len(rows) != 1 || rows[0].Name != odd {
		t.Errorf("the table is listed as %q: %v", rows, err)
	}
	many := strings.Repeat(`{"id":1,"other":2}`+"\n", 300_000)
	check(t, insert("JSONEachRow", many))
	check(t, insert("RowBinary", "\n ;\x00"))
	expectClass("a bad first row", insert("JSONEachRow", `{"id":"x"}`+many), endpoint.BadValue, "Cannot parse")
	expectClass("a bad last row", insert("JSONEachRow", many+`{"id":"x"}`), endpoint.BadValue, "Cannot parse")

	check(t, s.Kill())
	expectClass("an outage", insert("RowBinary", "\x01"), endpoint.Transient, "cannot be reached")
	check(t, s.Start())
	check(t, insert("RowBinary", "\x01"))
	s.expect("SELECT count(), sum(id) FROM "+table, "300005|300102")

	expectFatal(t, s.open("t").write(), "needs ClickHouse 23.3")
	expectFatal(t, s.open("t", "password=wrong").write(), "check username and password")
	expectFatal(t, s.open("t", "username=nobody").write(), "check username and password")
}
