package postgres

import (
	"encoding/base64"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

func TestNaNInWellKnownBinaryHasDebeziumsBits(t *testing.T) {
	const want = "AQEAAAAAAAAAAAD4fwAAAAAAAPB/" // from Debezium 3.7.1
	m := geometryMapping("point", 0, 0)
	point, err := m.parse(new(cdc.Scratch), []byte("(NaN,Infinity)"))
	if err != nil {
		t.Fatal(err)
	}
	wkb, _ := point.As(connect.MustSchema(m.spec)).Get("wkb")
	if got := base64.StdEncoding.EncodeToString(wkb.Bytes()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// As in Debezium 3.7.1, what stands for a required path that the log omits is neither open nor closed.
func TestOmittedPathDoesNotSayWhetherItIsClosed(t *testing.T) {
	m := geometryMapping("path", 0, 0)
	for _, test := range [][2]string{{m.zero, "[type|path]"}, {"[(0,0),(1,0)]", "[type|path|closed|false]"}, {"((0,0),(1,0))", "[type|path|closed|true]"}} {
		text := test[0]
		want := test[1]
		path, err := m.parse(new(cdc.Scratch), []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		extensions, _ := path.As(connect.MustSchema(m.spec)).Get("extensions")
		if got := show(extensions); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
