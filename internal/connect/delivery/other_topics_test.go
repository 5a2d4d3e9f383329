package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

// family is a task that reads the tables of a snapshot from one topic each. A record is "TABLE/ID=PARENT".
type family struct {
	*rig
	topics []string // in the order in which the consumer prefers them
	queued map[string][]connect.Record
	stored map[string]bool
}

func newFamily(t *testing.T, hasDeadLetters bool) *family {
	f := &family{rig: newContentRig(t, hasDeadLetters), queued: map[string][]connect.Record{}, stored: map[string]bool{"": true}}
	f.latency = time.Millisecond
	f.unreadByPartition = Unread{}
	noted := 0
	f.refuses = func(text string) error {
		for ; noted < len(f.written); noted++ {
			row, _, _ := strings.Cut(f.written[noted], "=")
			f.stored[row] = true
		}
		if _, parent, _ := strings.Cut(text, "="); !f.stored[parent] {
			return errRefused
		}
		return nil
	}
	return f
}

func (f *family) produce(topic string, rows int, parentOf func(id int) string) {
	if !slices.Contains(f.topics, topic) {
		f.topics = append(f.topics, topic)
	}
	p := client.TopicPartition{Topic: topic}
	span := f.unreadByPartition[p]
	for range rows {
		r := f.records(fmt.Sprintf("%s/%d=%s", topic, span.To, parentOf(int(span.To))))[0]
		r.Topic = topic
		r.Origin.Topic = topic
		r.Origin.Offset = span.To
		f.queued[topic] = append(f.queued[topic], r)
		span.To++
	}
	f.unreadByPartition[p] = span
}

// poll passes 500 records of the first topic that has any and is not blocked to Put, which takes a second.
func (f *family) poll() {
	f.Helper()
	blocked := f.TopicsToPause()
	var records []connect.Record
	for _, topic := range f.topics {
		if queued := f.queued[topic]; len(queued) > 0 && !slices.Contains(blocked, topic) {
			records = queued[:min(len(queued), 500)]
			f.queued[topic] = queued[len(records):]
			break
		}
	}
	for err := f.putOnce(records); err != nil; err = f.putOnce(records) {
		if !connect.IsRetry(err) {
			f.Fatal(err)
		}
		f.now = f.now.Add(100 * time.Millisecond)
	}
	f.now = f.now.Add(time.Second)
	if len(records) > 0 {
		p := client.TopicPartition{Topic: records[0].Topic}
		f.unreadByPartition[p] = Span{From: records[len(records)-1].Origin.Offset + 1, To: f.unreadByPartition[p].To}
	}
}

func (f *family) pollFor(d time.Duration) {
	f.Helper()
	for end := f.now.Add(d); f.now.Before(end); {
		f.poll()
	}
}

func noParent(int) string { return "" }

func TestChildrenWaitForParentsThatTheTaskIsStillToRead(t *testing.T) {
	const rows = 20_000
	for _, hasDeadLetters := range []bool{true, false} {
		for name, early := range map[string]int{"in a run": 0, "scattered": rows / 4} {
			t.Run(fmt.Sprint(name, hasDeadLetters), func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, 1))
				f := newFamily(t, hasDeadLetters)
				f.topics = []string{"child"}
				f.produce("parent", early, noParent)
				f.pollFor(period)
				f.produce("child", rows, func(int) string { return fmt.Sprint("parent/", random.IntN(rows)) })
				f.produce("parent", rows-early, noParent)
				f.pollFor(20 * period)
				f.wantCounts(2*rows, 0)
			})
		}
	}
}

func TestOrphansLeaveOnceTheOtherTopicsAreRead(t *testing.T) {
	f := newFamily(t, true)
	f.produce("child", 300, func(int) string { return "none" })
	f.produce("parent", 50_000, noParent)
	f.pollFor(3 * period)
	f.want("dead letters", f.letters, "")
	f.pollFor(2 * period)
	f.wantCounts(50_000, 300)
}

func TestEndlessBacklogDoesNotKeepAnOrphan(t *testing.T) {
	f := newFamily(t, true)
	f.produce("child", 1, func(int) string { return "none" })
	f.produce("parent", 2000, noParent)
	for range 3 * period / time.Second {
		f.produce("parent", 500, noParent)
		f.poll()
	}
	f.want("dead letters", f.letters, "child/0=none")
}

func TestBacklogThatStandsStillDoesNotKeepAnOrphan(t *testing.T) {
	r := newContentRig(t, true)
	r.unreadByPartition = Unread{{Topic: "other"}: {To: 10_000}}
	r.mustSettle(2*period+2*retryWait, "a=bad")
	r.wantCounts(0, 1)
}
