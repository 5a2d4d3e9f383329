package catalog

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var seeds = flag.Uint64("seeds", 60, "the number of random topics to compact")

// compactPrefix is one run of the log cleaner. It cleans the records before a random offset, and
// drops some of the tombstones among them.
func compactPrefix(random *rand.Rand, log []Record) (kept []Record) {
	end := random.IntN(len(log) + 1)
	seen := map[string]bool{}
	for _, r := range slices.Backward(log[:end]) {
		if !seen[string(r.Key)] && (r.Value != nil || random.IntN(4) == 0) {
			kept = append(kept, r)
		}
		seen[string(r.Key)] = true
	}
	slices.Reverse(kept)
	return append(kept, log[end:]...)
}

// otherWriters writes records as other registries do, in any order and with their mistakes.
type otherWriters struct {
	random *rand.Rand
	seq    int
	// keys has the bytes of all keys so far, so that records can replace earlier ones.
	keys []string
}

func (w *otherWriters) key(keyType, members string) string {
	w.seq++
	magic := 0
	if keyType == keySchema {
		magic = 1
	}
	return pick(w.random,
		fmt.Sprintf(`{"keytype":%q,%s,"magic":%d}`, keyType, members, magic),
		fmt.Sprintf(`{%s,"magic":0,"keytype":%q}`, members, keyType),
		fmt.Sprintf(`{"keytype": %q, %s, "magic": 0}`, keyType, members),
		fmt.Sprintf(`{"keytype":%q,"seq":%d,"node":0,%s,"magic":%d}`, keyType, w.seq, members, magic))
}

func (w *otherWriters) schemaValue() []byte {
	id := 1 + w.random.IntN(5)
	size := id
	if w.random.IntN(8) == 0 {
		size = 9 // another schema with the same id
	}
	return fmt.Appendf(nil, `{"id":%d,"schema":"{\"type\":%s\"fixed\",\"name\":\"F\",\"size\":%d}","deleted":%t}`,
		id, pick(w.random, "", " "), size, w.random.IntN(4) == 0)
}

func (w *otherWriters) next() []Record {
	subject := fmt.Sprintf(`"subject":%q`, pick(w.random, testSubjects...))
	scope := pick(w.random, subject, subject, `"subject":null`, `"subject":":.c:"`)
	version := fmt.Sprintf(`%s,"version":%d`, subject, 1+w.random.IntN(2))
	var key string
	var value []byte
	switch n := w.random.IntN(20); {
	case n < 7:
		key = w.key(keySchema, version)
		value = w.schemaValue()
	case n < 9:
		key = w.key(keySchema, version)
	case n < 11:
		key = w.key(keyDeleteSubject, subject)
		value = fmt.Appendf(nil, `{"version":%d}`, w.random.IntN(3))
	case n < 12:
		key = w.key(keyClearSubject, scope)
		value = []byte(`{}`)
	case n < 14:
		key = w.key(keyConfig, scope)
		value = []byte(pick(w.random, `{"compatibilityLevel":"NONE","future":1}`, `{"normalize":true}`, ``))
	case n < 15:
		key = w.key(keyMode, scope)
		value = []byte(pick(w.random, `{"mode":"READWRITE"}`, `{"mode":"READONLY"}`, `null`))
	case n < 16:
		key = w.key(keyContext, `"tenant":"default","context":".c"`)
		value = pick(w.random, []byte(`{}`), nil)
	case n < 17 || len(w.keys) == 0:
		w.seq++
		collision := fmt.Sprintf(`{"keytype":"SCHEMA","seq":%d,"node":%%d,%s,"magic":1}`, w.seq, version)
		w.keys = append(w.keys, fmt.Sprintf(collision, 0))
		return []Record{{Key: fmt.Appendf(nil, collision, 0), Value: w.schemaValue()}, {Key: fmt.Appendf(nil, collision, 1), Value: w.schemaValue()}}
	default:
		return []Record{{Key: []byte(pick(w.random, w.keys...)), Value: pick(w.random, nil, nil, []byte(`{`))}}
	}
	w.keys = append(w.keys, key)
	return []Record{{Key: []byte(key), Value: value}}
}

// wholeState returns all that clients can learn from a snapshot.
func wholeState(t *testing.T, s *Snapshot) string {
	lines := []string{encoded(t, s.Contexts(), s.MaxID("."), s.MaxID(".c"))}
	for _, scope := range append([]string{"", ":.c:"}, testSubjects...) {
		lines = append(lines, encoded(t, scope, s.Versions(scope, All), s.valueOf(key{Type: keyConfig, Subject: scope}), s.valueOf(key{Type: keyMode, Subject: scope})))
	}
	return strings.Join(lines, "\n")
}

// replayAll replays records of which some may be skipped.
func replayAll(state *State, records []Record) *Snapshot {
	for _, r := range records {
		_ = state.Apply(r)
	}
	return state.Snapshot()
}

// repair does what the store does after each record, and returns the records that it has written.
func repair(t *testing.T, state *State) (log []Record) {
	before := wholeState(t, state.Snapshot())
	for round := 0; state.Unsettled(); round++ {
		records := state.Snapshot().Repairs()
		log = append(log, records...)
		if after := wholeState(t, replayAll(state, records)); after != before || round > 5 {
			t.Fatalf("round %d of the repair %s turns\n%s\ninto\n%s", round, records, before, after)
		}
	}
	if left := state.Snapshot().Repairs(); len(left) > 0 {
		t.Fatalf("the state is settled and needs %s", left)
	}
	return log
}

func checkCompaction(t *testing.T, random *rand.Rand) {
	defaults := Defaults{Level: "NONE"}
	state := NewState(defaults)
	others := &otherWriters{random: random}
	var log []Record
	write := func(records []Record) {
		replayAll(state, records)
		log = append(log, records...)
	}
	for range 2 {
		for range random.IntN(40) {
			write(others.next())
		}
		log = append(log, repair(t, state)...)
		for range random.IntN(8) {
			if _, records, err := randomChange(t, random, state.Snapshot(), pick(random, testSubjects...)); err == nil {
				write(records)
				log = append(log, repair(t, state)...)
			}
		}
		want := wholeState(t, state.Snapshot())
		for _, form := range [][]Record{compacted(log), compactPrefix(random, log), compactPrefix(random, compactPrefix(random, log))} {
			if got := wholeState(t, replayAll(NewState(defaults), form)); got != want {
				t.Fatalf("the topic\n%s\ngives\n%s\nand its compacted form\n%s\ngives\n%s", lines(log), want, lines(form), got)
			}
		}
	}
}

func lines(log []Record) (text string) {
	for _, r := range log {
		text += fmt.Sprintf("%s %s\n", r.Key, r.Value)
	}
	return text
}

func TestEveryCompactedFormOfATopicGivesTheSameState(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { checkCompaction(t, rand.New(rand.NewPCG(seed, 2))) })
	}
}

func TestSpellingsTakeNoMemoryForHistory(t *testing.T) {
	state := NewState(Defaults{})
	for i := range 100 {
		sequenced := fmt.Appendf(nil, `{"keytype":"SCHEMA","seq":%d,"node":0,"subject":"gone","version":1,"magic":1}`, i)
		replay(t, state, []Record{
			{Key: fmt.Appendf(nil, `{"keytype":"MODE","subject":"usual%d","magic":0}`, i), Value: []byte(`{"mode":"IMPORT"}`)},
			{Key: []byte(`{"subject":"old","magic":0,"keytype":"CONFIG"}`), Value: []byte(`{}`)},
			{Key: sequenced, Value: fmt.Appendf(nil, `{"id":%d,"schema":"\"int\""}`, i)},
			{Key: sequenced},
		})
	}
	if n := state.current.keyVariants.Len() + state.conflicts.Len(); n != 1 {
		t.Errorf("%d spellings are kept, want that of the configuration only", n)
	}
}
