package bounded

import "testing"

func TestFullMapKeepsItsLimitAndTheNewestEntry(t *testing.T) {
	for _, c := range []struct {
		limit Limit
		want  int
	}{
		{limit: Limit{Entries: 5}, want: 5},
		{limit: Limit{Bytes: 80}, want: 8},
		{limit: Limit{Entries: 5, Bytes: 39}, want: 3},
		{limit: Limit{Bytes: 9}, want: 1},
	} {
		var m Map[int, int]
		for i := range 100 {
			PutSized(&m, i, -i, 10, c.limit)
		}
		if newest, _ := Get(&m, 99); newest != -99 || Len(&m) != c.want || m.bytes != 10*c.want {
			t.Errorf("%+v: %d entries of %d bytes, and the newest is %d", c.limit, Len(&m), m.bytes, newest)
		}
	}
}

func TestReplacingAValueEvictsNothing(t *testing.T) {
	var m Map[int, int]
	for i := range 100 {
		PutSized(&m, i%2, i, 10, Limit{Entries: 2, Bytes: 20})
		if want := min(i+1, 2); Len(&m) != want {
			t.Fatalf("%d entries after insertion %d, want %d", Len(&m), i, want)
		}
	}
}

func TestGetDoesNotAllocate(t *testing.T) {
	var m Map[string, int]
	key := []byte("topic")
	Put(&m, string(key), 1, 1)
	allocations := testing.AllocsPerRun(100, func() {
		if _, found := Get(&m, string(key)); !found {
			t.Error("the entry is missing")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
