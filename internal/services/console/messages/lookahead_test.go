package messages

import (
	"fmt"
	"testing"

	"barnabas/client"
)

func TestSeveralJudgesGiveTheResultsOfOne(t *testing.T) {
	q := query{Expression: `value.items.exists(i, i.count % 7 == 0) && value.state == "paid"`}
	open := func() *reader {
		f, err := newFilter(q)
		if err != nil {
			t.Fatal(err)
		}
		d, err := newDecoder(nil, "", "")
		if err != nil {
			t.Fatal(err)
		}
		return &reader{query: q, filter: f, decoder: d}
	}
	alone := open()
	l, err := newLookahead(open(), maxJudges)
	if err != nil || len(l.judges) != maxJudges {
		t.Fatalf("%+v, %v", l, err)
	}
	outcomes := map[string]int{}
	for round, length := range []int{5000, 3, 2*judgeBlock + 1, 4000} {
		var records []*client.Record
		for i := range length {
			field := []string{"state", "state", "status"}[(i+round)%3]
			records = append(records, &client.Record{Value: fmt.Appendf(nil, `{%q:"paid","items":[{"count":%d}]}`, field, i+round)})
		}
		l.start(records)
		for i, record := range records {
			got := describeResult(l.resultAt(t.Context(), i, i >= 1))
			if want := describeResult(alone.examine(t.Context(), record)); got != want {
				t.Fatalf("%s: got %s, want %s", record.Value, got, want)
			}
			outcomes[got]++
		}
	}
	if len(outcomes) != 3 {
		t.Errorf("the records should match, not match and fail: %v", outcomes)
	}
}

func describeResult(v filterResult) string {
	return fmt.Sprint(v.matches, v.undecoded, v.failure, v.evaluated)
}
