package mongodb

import (
	"strings"
	"testing"
)

func TestDroppedOrRenamedCollectionIsATruncation(t *testing.T) {
	for _, operation := range []string{"drop", "rename"} {
		for settings, want := range map[string]string{
			"":                               "r1 t c2",
			"skipped.operations=t":           "r1 c2",
			"collection.exclude.list=shop.a": "c2",
		} {
			f := newServer()
			f.insert("shop.a", 1)
			k := newTask(t, f, strings.Fields(settings)...)
			k.settle()
			event := parse(`{operationType: %q, clusterTime: Timestamp(%d, 1), ns: {db: "shop", coll: "a"}}`, operation, len(f.oplog)+1)
			f.oplog = append(f.oplog, entry{event: event})
			f.insert("shop.b", 2)
			k.settle()
			k.expect(want)
		}
	}
}
