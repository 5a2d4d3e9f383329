package importer

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
)

func TestTheRestOfAChunkFollowsAChangeOfTheLeader(t *testing.T) {
	q := newQueue(first)
	check(t, q.commit(0))
	s := q.tail
	batches, _, err := s.take(slices.Concat(batchOf(1, 0), batchOf(1, 5)))
	check(t, err)
	check(t, q.push(batches, s))
	batches = s.emit(nil, maxCovered)
	check(t, q.push(batches, s))
	for _, step := range []struct {
		end  kafka.Offset
		want string
	}{
		{end: 3, want: "3..4[]@-1 5..5[5]@1000005"}, // an interrupted restore has filled a part of the gap
		{end: 5, want: "5..5[5]@1000005"},
		{end: 9, want: ""},
	} {
		check(t, q.commit(step.end))
		parts, _, _ := q.peek(requestBytes)
		if got := describe(t, slices.Concat(parts...)); got != step.want {
			t.Errorf("at %d the queue has %s", step.end, got)
		}
	}
	if q.memory != 0 || q.tail.next != 9 {
		t.Errorf("%d bytes are counted, and the queue continues at %d", q.memory, q.tail.next)
	}
}
