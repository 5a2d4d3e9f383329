package load

import "testing"

func TestEachOffsetMustBeConfirmedOnce(t *testing.T) {
	if n, err := countContiguous([]offsetRange{{first: 5, last: 9}, {first: 0, last: 4}}); n != 10 || err != nil {
		t.Errorf("got %d and %v, want 10", n, err)
	}
	for name, second := range map[string]int64{"skipped": 6, "repeated": 4} {
		if _, err := countContiguous([]offsetRange{{first: 0, last: 4}, {first: second, last: 9}}); err == nil {
			t.Errorf("a %s offset passes", name)
		}
	}
}

func TestBatchBytesGivesThatManyRecords(t *testing.T) {
	for _, want := range []int{20, 500} {
		size := BatchBytes(want, 100)
		if batch, got := encodeBatch(size, 100); got != want || len(batch) > size {
			t.Errorf("%d bytes hold %d records in %d bytes, want %d records", size, got, len(batch), want)
		}
	}
}
