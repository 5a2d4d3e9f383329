package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

var testSubjects = []string{"s", "s2", ":.c:s", ":.c:s2"}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func encoded(t *testing.T, values ...any) string {
	t.Helper()
	text, err := json.Marshal(values)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// subjectStates returns all that a snapshot holds for each of the test's subjects.
func subjectStates(t *testing.T, s *Snapshot) map[string]string {
	states := map[string]string{}
	for _, subject := range testSubjects {
		config, _ := s.Config(subject) // an error means that it has none
		mode, _ := s.Mode(subject)
		states[subject] = encoded(t, s.Versions(subject, All), config, mode)
	}
	return states
}

func replay(t *testing.T, state *State, records []Record) *Snapshot {
	t.Helper()
	for _, r := range records {
		if err := state.Apply(r); err != nil {
			t.Fatalf("%s %s: %v", r.Key, r.Value, err)
		}
	}
	return state.Snapshot()
}

// compacted returns what compaction leaves of a log: the last record of each key, unless it is a tombstone.
func compacted(log []Record) (kept []Record) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(log) {
		if !seen[string(r.Key)] && r.Value != nil {
			kept = append(kept, r)
		}
		seen[string(r.Key)] = true
	}
	slices.Reverse(kept)
	return kept
}

// randomDefinition returns one of a few definitions, many of which differ in a single part.
func randomDefinition(random *rand.Rand) Definition {
	d := Definition{
		Schema:  pick(random, `{"type":"array","items":"int"}`, `{"type":"array","items":"long"}`),
		RuleSet: json.RawMessage(pick(random, `{"a":1}`, `{"a":2}`)),
		Metadata: pick(random, &Metadata{Sensitive: []string{"a"}}, &Metadata{Properties: map[string]string{"a": "b"}},
			&Metadata{Tags: map[string][]string{"a": {"b"}}}, &Metadata{Tags: map[string][]string{"a": {"c"}}}),
	}
	if random.IntN(3) == 0 {
		d.References = []Reference{{Name: "r", Subject: "s", Version: 1 + random.Int32N(4)}}
	}
	return d
}

// randomChange decides a change of a subject. After a registration it also returns the version.
func randomChange(t *testing.T, random *rand.Rand, s *Snapshot, subject string) (v *Version, records []Record, err error) {
	permanent := random.IntN(2) == 0
	switch n := random.IntN(20); {
	case n < 10:
		d := randomDefinition(random)
		v, records, err = s.Register(subject, Request{Definition: d}, 0)
		if err == nil && len(records) == 0 && d.References == nil {
			d.References = v.References // a request without references finds a version that has some
		}
		if err == nil && (v.Deleted || encoded(t, v.Definition) != encoded(t, d)) {
			t.Fatalf("registering %s gives %s", encoded(t, d), encoded(t, v))
		}
		if last, none := s.Version(subject, Latest, All); none == nil && len(records) > 0 && v.Version <= last.Version {
			t.Fatalf("version %d follows version %d", v.Version, last.Version)
		}
	case n < 15:
		_, records, err = s.DeleteVersion(subject, pick[int32](random, Latest, 1, 2, 3), permanent)
	case n < 17:
		_, records, err = s.DeleteSubject(subject, permanent)
	case n < 18:
		records, err = s.UpdateConfig(subject, ConfigUpdate{Level: new("NONE")})
	case n < 19:
		_, records, err = s.DeleteConfig(subject)
	default:
		_, records, err = s.SetMode(subject, pick(random, "READWRITE", "READWRITE", "READONLY", "READONLY_OVERRIDE"), false)
	}
	return v, records, err
}

func checkReferences(t *testing.T, s *Snapshot) {
	for _, v := range s.WithPrefix(":*:", All) {
		for _, r := range v.References {
			target, err := s.Version(r.target(ContextOf(v.Subject)), r.Version, All)
			if err != nil || (target.Deleted && !v.Deleted) {
				t.Fatalf("%s has lost its reference", encoded(t, v))
			}
		}
	}
}

func checkHistory(t *testing.T, random *rand.Rand) {
	defaults := Defaults{Level: "NONE"}
	state := NewState(defaults)
	var log []Record
	definitionOf := map[string]string{} // by context and id
	for range 150 {
		before := state.Snapshot()
		want := subjectStates(t, before)
		subject := pick(random, testSubjects...)
		v, records, err := randomChange(t, random, before, subject)
		if err != nil {
			records = nil
		}
		after := replay(t, state, records)
		if !reflect.DeepEqual(subjectStates(t, before), want) {
			t.Fatal("a snapshot has changed")
		}
		if before.ModeInScope(subject) != ReadWrite && len(records) > 0 && !bytes.Contains(records[0].Key, []byte(keyMode)) {
			t.Fatalf("%s is read-only and gets %s", subject, records)
		}
		got := subjectStates(t, after)
		want[subject] = got[subject]
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s changes a subject other than %s", records, subject)
		}
		if v != nil {
			id := fmt.Sprint(ContextOf(subject), v.ID)
			definition := encoded(t, after.ByID(ContextOf(subject), v.ID, "").Definition)
			if definition != encoded(t, v.Definition) || (definitionOf[id] != "" && definitionOf[id] != definition) {
				t.Fatalf("id %s was %s, is %s, and was given to %s", id, definitionOf[id], definition, encoded(t, v))
			}
			definitionOf[id] = definition
		}
		checkReferences(t, after)
		log = compacted(append(log, records...))
		if random.IntN(20) == 0 {
			state = NewState(defaults)
			if restarted := replay(t, state, log); !reflect.DeepEqual(subjectStates(t, restarted), got) ||
				restarted.MaxID(".") != after.MaxID(".") || restarted.MaxID(".c") != after.MaxID(".c") {
				t.Fatalf("the compacted topic gives another state: %s", log)
			}
		}
	}
}

// Through random changes, compactions and restarts, an id keeps its definition, references stay
// valid, and a change affects only its own subject, and only if that is writable.
func TestIDsAndReferencesSurviveAnyHistory(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { checkHistory(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func TestEachLevelComparesItsDirectionsAndVersions(t *testing.T) {
	enum := func(symbols string) Request {
		return Request{Schema: `{"type":"enum","name":"E","symbols":[` + symbols + `]}`}
	}
	const a, ab, abc = `"a"`, `"a","b"`, `"a","b","c"`
	// The new schema has the symbols a and b. A reader needs all the symbols of the writer.
	for _, c := range []struct{ first, last, accepted string }{
		{first: a, last: `"b"`, accepted: "[BACKWARD BACKWARD_TRANSITIVE NONE]"},
		{first: abc, last: `"a","b","d"`, accepted: "[FORWARD FORWARD_TRANSITIVE NONE]"},
		{first: a, last: `"b","a"`, accepted: "[BACKWARD BACKWARD_TRANSITIVE FORWARD FULL NONE]"},
		{first: abc, last: `"b","a"`, accepted: "[BACKWARD FORWARD FORWARD_TRANSITIVE FULL NONE]"},
	} {
		var accepted []string
		for _, level := range Levels() {
			state := NewState(Defaults{Level: Level(level)})
			var records []Record
			for i, symbols := range []string{c.first, c.last} {
				v := &Version{Subject: "s", Version: int32(i + 1), ID: int32(i + 1), Definition: enum(symbols).Definition}
				records = append(records, newRecord(v.key(), v))
			}
			s := replay(t, state, records)
			problems, checkErr := s.Check("s", enum(ab), AllVersions)
			_, _, err := s.Register("s", enum(ab), 0)
			if checkErr != nil || (err == nil) != (len(problems) == 0) {
				t.Errorf("%s: the check says %v (%v), and the registration %v", level, problems, checkErr, err)
			}
			if err == nil {
				accepted = append(accepted, level)
			}
		}
		if fmt.Sprint(accepted) != c.accepted {
			t.Errorf("after %s and %s: accepted by %v, want %s", c.first, c.last, accepted, c.accepted)
		}
	}
}

// String shows a record in the messages of tests.
func (r Record) String() string { return "{" + string(r.Key) + " " + string(r.Value) + "}" }
