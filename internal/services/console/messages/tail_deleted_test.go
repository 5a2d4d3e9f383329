package messages_test

import (
	"strings"
	"testing"

	"barnabas/client"
)

func TestATailCountsWhatWasDeletedBeforeItWasRead(t *testing.T) {
	t.Parallel()
	for name, later := range map[string]int{"with later records": 7, "without": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, producer := start(t, 2, nil)
			writeNamed(t, producer, "old", 4, 2)
			paused := openTail(t, c, object{})
			paused.stop()
			writeNamed(t, producer, "deleted", 50, 2)
			c.Must("DELETE", "/api/topics/t/records", nil, nil)
			written := writeNamed(t, producer, "new", later, 2)
			resumed := openTail(t, c, paused.continuation())
			resumed.read()
			resumed.expect(written)
			if u := resumed.last; u.Deleted != 50 || u.Absent != 0 {
				t.Errorf("%d offsets are deleted and %d absent", u.Deleted, u.Absent)
			}
		})
	}
}

func TestATailDoesNotCountMarkersAsDeleted(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, client.Properties{"transactional.id": "x"})
	tail := openTail(t, c, object{})
	check(t, producer.InitTransactions(t.Context()))
	check(t, producer.BeginTransaction())
	tail.expect(writeNamed(t, producer, "new", 3, 1))
	check(t, producer.CommitTransaction(t.Context()))
	for tail.last.Absent+tail.last.Deleted == 0 {
		tail.read()
	}
	if u := tail.last; u.Deleted != 0 || u.Absent != 1 {
		t.Errorf("%d offsets are deleted and %d absent", u.Deleted, u.Absent)
	}
}

func TestATailCountsNoRecordOfARecreatedTopicAsLeftOut(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	tail := openTail(t, c, object{})
	// The offsets go back, so the tail looks at the topic in the interval in which it has read the new records.
	tail.expect(writeNamed(t, producer, "old", 30, 1))
	c.Must("DELETE", "/api/topics/t", nil, nil)
	c.Must("POST", "/api/topics", object{"name": "t", "partitions": 1}, nil)
	writeNamed(t, producer, "new", 20, 1)
	for tail.last.End == "" {
		tail.readAny()
	}
	u := tail.last
	if !strings.Contains(u.Error, "created again") || u.Matched != int64(len(tail.shown)) || u.Deleted != 0 {
		t.Errorf("after %d records, the tail ends with %+v", len(tail.shown), u)
	}
}
