package postgres

import "testing"

// The expected values are those that the server stores for such a default.
func TestDefaultOfTimestamptzHasThePrecisionOfItsColumn(t *testing.T) {
	c, _ := configure(t)
	for _, test := range []struct {
		precision  int32
		text, want string
	}{
		{1, "2008-09-10 07:32:02.04171+00", "2008-09-10T07:32:02.0Z"},
		{1, "9999-12-31 23:59:59.999999+00", "+10000-01-01T00:00:00.0Z"},
		{5, "1868-06-04 00:42:16.546929+00", "1868-06-04T00:42:16.54693Z"},
		{0, "2000-01-01 00:00:00.5+00", "2000-01-01T00:00:01Z"},
		{0, "1999-12-31 23:59:59.5+00", "1999-12-31T23:59:59Z"},
		{-1, "2008-09-10 07:32:02.041711+00", "2008-09-10T07:32:02.041711Z"},
		{0, "infinity", "infinity"},
		{0, "-infinity", "-infinity"},
	} {
		a := attribute{name: "c", modifier: test.precision, expression: "'" + test.text + "'::timestamp with time zone"}
		column, _ := newTypes(c, 2).column(a, named("timestamptz"))
		if got := show(column.Schema.Default()); got != test.want {
			t.Errorf("timestamptz(%d) DEFAULT '%s': got %s, want %s", test.precision, test.text, got, test.want)
		}
	}
}
