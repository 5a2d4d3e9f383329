package postgres

import (
	"maps"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

func FuzzHoldersSurviveTheOffset(f *testing.F) {
	for _, text := range []string{"1:", "1:AAAAAAAAffffffff5", "1:AAAAAAAA000040006", "1:AAAA", "2:"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var first, second holders
		if first.load(connect.Position{holdersKey: text}) != nil {
			return
		}
		first.set(cdc.TableID{Name: "t"}, holder{oid: 16384, key: uniqueKey, filled: true})
		offset := connect.Position{}
		first.store(offset)
		if err := second.load(offset); err != nil || !maps.Equal(first.byName, second.byName) {
			t.Errorf("%v becomes %v, %v", first.byName, second.byName, err)
		}
	})
}

func TestHoldersOfALaterFormatAreNotGuessed(t *testing.T) {
	for _, text := range []string{"2:", "1:AAAA", "1:AAAAAAAA000040006", "1:AAAAAAAA0000400x0"} {
		if err := new(holders).load(connect.Position{holdersKey: text}); !connect.IsFatal(err) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOnlyALaterTableIsASuccessor(t *testing.T) {
	for oids, want := range map[[2]uint32]bool{{20000, 20001}: true, {20000, 20000}: false, {20001, 20000}: false, {1<<32 - 1, 16384}: true} {
		if (holder{oid: oids[0]}).precedes(oids[1]) != want {
			t.Errorf("%v: not %v", oids, want)
		}
	}
}
