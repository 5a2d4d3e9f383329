package mysql

import (
	"encoding/json"
	"reflect"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
)

func FuzzOffset(f *testing.F) {
	at := binlog.Position{File: "a \"b.000001", Offset: 9}
	own := offset{position: at, origin: "1", definitions: "x", anchor: anchor{position: at, time: 1, serverID: 2, checksum: 3}}
	text, err := json.Marshal(own.encode())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"gtids": "0-1-5,1-2-3", "gtid": "0-1-6", "event": 2, "row": 1}`))
	f.Add([]byte(`{"file": "b.1", "pos": 4, "snapshot": true, "snapshot_progress": "{\"table\": \"t\", \"key\": [\"k\"], \"after\": [\"/w==\"]}"}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var p connect.Position
		if json.Unmarshal(text, &p) != nil {
			return
		}
		first, err := parseOffset(p)
		if err != nil {
			return
		}
		second, err := parseOffset(first.encode())
		if err != nil || (first.origin != "" && !reflect.DeepEqual(first.encode(), second.encode())) {
			t.Errorf("%v became %v: %v", first.encode(), second.encode(), err)
		}
	})
}
