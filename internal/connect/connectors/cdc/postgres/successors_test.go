package postgres

import (
	"maps"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

func FuzzKnownTablesSurviveTheOffset(f *testing.F) {
	for _, text := range []string{"1:", "1:AAAAAAAAffffffff5", "1:AAAAAAAA000040006", "1:AAAA", "2:"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var first, second knownTables
		if first.load(connect.Position{tableNamesKey: text}) != nil {
			return
		}
		first.set(cdc.TableID{Name: "t"}, knownTable{oid: 16384, key: uniqueKey, filled: true})
		offset := connect.Position{}
		first.store(offset)
		if err := second.load(offset); err != nil || !maps.Equal(first.byName, second.byName) {
			t.Errorf("%v becomes %v, %v", first.byName, second.byName, err)
		}
	})
}

func TestKnownTablesOfALaterFormatAreNotGuessed(t *testing.T) {
	for _, text := range []string{"2:", "1:AAAA", "1:AAAAAAAA000040006", "1:AAAAAAAA0000400x0"} {
		if err := new(knownTables).load(connect.Position{tableNamesKey: text}); !connect.IsFatal(err) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOnlyALaterTableIsASuccessor(t *testing.T) {
	for oids, want := range map[[2]uint32]bool{{20000, 20001}: true, {20000, 20000}: false, {20001, 20000}: false, {1<<32 - 1, 16384}: true} {
		if (knownTable{oid: oids[0]}).precedes(oids[1]) != want {
			t.Errorf("%v: not %v", oids, want)
		}
	}
}
