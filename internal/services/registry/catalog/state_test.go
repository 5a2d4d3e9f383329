package catalog

import "testing"

// Whatever the topic holds, replay keeps an id's schema and the registry can still register.
func FuzzApply(f *testing.F) {
	f.Add(`{"keytype":"SCHEMA","subject":"t","version":1,"magic":1}`, `{"id":1,"schema":"\"long\""}`)
	f.Add(`{"keytype":"SCHEMA","subject":":.c:t","version":2}`, `{"id":5,"schema":"{","references":[{"name":"a","subject":"t","version":2}]}`)
	f.Add(`{"keytype":"DELETE_SUBJECT","subject":"s"}`, `{"version":2147483647}`)
	f.Add(`{"keytype":"CLEAR_SUBJECT"}`, `{}`)
	f.Add(`{"keytype":"CONFIG","subject":"s"}`, `{"alias":"s","compatibilityLevel":"?"}`)
	f.Fuzz(func(t *testing.T, key, value string) {
		state := NewState(Defaults{Level: "BACKWARD"})
		for _, subject := range []string{"s", "keeper"} {
			_, records, err := state.Snapshot().Register(subject, Request{Schema: `"int"`}, 0)
			if err != nil || state.Apply(records[0]) != nil {
				t.Fatal(err)
			}
		}
		before := state.Snapshot()
		_ = state.Apply(Record{Key: []byte(key), Value: []byte(value)})
		s := state.Snapshot()
		if v := s.ByID(DefaultContext, 1, ""); v == nil || v.Schema != `"int"` || len(before.WithPrefix(":*:", Live)) != 2 {
			t.Fatalf("id 1 is now %+v", v)
		}
		if v, _, err := s.Register("new", Request{Schema: `"bytes"`}, 0); err == nil && v.ID == 1 {
			t.Error("id 1 was given again")
		}
	})
}
