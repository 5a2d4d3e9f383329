package messages_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
)

// liveTail is an open tail of the topic t.
type liveTail struct {
	t     *testing.T
	lines *json.Decoder
	stop  func()
	last  report
	shown []string
}

// openTail returns once the tail has begun.
func openTail(t *testing.T, c *consoletest.Console, query object) *liveTail {
	t.Helper()
	body, err := json.Marshal(query)
	check(t, err)
	browser := *c.HTTP
	browser.Timeout = testwait.Limit
	response, err := browser.Post(c.URL+"/api/topics/t/tail", "application/json", bytes.NewReader(body))
	check(t, err)
	l := &liveTail{t: t, lines: json.NewDecoder(response.Body), stop: func() { check(t, response.Body.Close()) }}
	t.Cleanup(l.stop)
	if response.StatusCode != 200 {
		t.Fatalf("status %d", response.StatusCode)
	}
	l.read()
	return l
}

func (l *liveTail) read() {
	l.t.Helper()
	l.readAny()
	if l.last.End != "" {
		l.t.Fatalf("the tail has ended: %+v", l.last)
	}
}

// readAny also accepts the last line.
func (l *liveTail) readAny() {
	l.t.Helper()
	l.last = report{}
	check(l.t, l.lines.Decode(&l.last))
	l.shown = append(l.shown, values(l.last.Messages)...)
}

// continuation is the query that continues after the last update.
func (l *liveTail) continuation() object {
	return object{"cursor": l.last.Cursor, "epochs": l.last.Epochs, "topicId": l.last.TopicID}
}

// expect fails unless the tail shows exactly these values, in any order.
func (l *liveTail) expect(want []string) {
	l.t.Helper()
	for l.last.Matched < int64(len(want)) {
		l.read()
	}
	if got := slices.Sorted(slices.Values(l.shown)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		l.t.Errorf("the tail shows %d records, want %d: %.20q", len(got), len(want), got[:min(len(got), 20)])
	}
}

// writeNamed spreads records over the first partitions, and returns their values. Their timestamps precede any tail.
func writeNamed(t *testing.T, producer *client.Producer, name string, count, partitions int) (written []string) {
	t.Helper()
	write(t, producer, count, func(i int) client.ProducerRecord {
		written = append(written, fmt.Sprint(name, i))
		return client.ProducerRecord{Partition: new(int32(i % partitions)), Value: []byte(written[i]), Timestamp: time.Now().Add(-time.Hour)}
	})
	return written
}

func TestATailShowsABurstWhole(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 2, nil)
	writeNamed(t, producer, "old", 4, 2)
	openTail(t, c, object{}).expect(writeNamed(t, producer, "new", 3000, 2))
}

func TestATailContinuesFromItsCursor(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 2, nil)
	writeNamed(t, producer, "old", 4, 2)
	first := openTail(t, c, object{})
	first.expect(writeNamed(t, producer, "before", 1, 1))
	first.stop()
	missed := writeNamed(t, producer, "meanwhile", 100, 2)
	c.Must("POST", "/api/topics/t/partitions", object{"total": 3}, nil)
	writeToAdded(t, c, 2)
	openTail(t, c, first.continuation()).expect(append(missed, "added"))
	if status := c.Do("POST", "/api/topics/t/tail", object{"cursor": object{"0": -1}}, nil); status != 400 {
		t.Errorf("a negative offset: status %d", status)
	}
}

func writeToAdded(t *testing.T, c *consoletest.Console, partition int) {
	t.Helper()
	c.Until("the new partition", func() bool {
		return c.Do("POST", "/api/topics/t/records", object{"partition": partition, "value": object{"format": "text", "text": "added"}}, nil) == 200
	})
}

func TestAnAddedPartitionJoinsATail(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil)
	tail := openTail(t, c, object{})
	tail.read() // it has now looked at the partitions
	c.Must("POST", "/api/topics/t/partitions", object{"total": 2}, nil)
	writeToAdded(t, c, 1)
	tail.expect([]string{"added"})
}

func TestAPartitionWithoutALeaderJoinsATail(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	servers := strings.Join(cluster.Addrs(), ",")
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": servers})
	c.Must("POST", "/api/topics", object{"name": "t", "partitions": 3, "replicas": 1}, nil)
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": servers})
	check(t, err)
	t.Cleanup(func() { _ = producer.Close() })
	writeNamed(t, producer, "old", 6, 3)
	running := openTail(t, c, object{})
	lost := cluster.Node(cluster.Leader("t", 1))
	check(t, lost.Stop())
	c.Until("an offline partition", func() bool { return slices.Equal(reportOf(t, c, object{}).Offline, []int32{1}) })

	all := openTail(t, c, object{})
	only := openTail(t, c, object{"partition": 1})
	broken := openTail(t, c, object{})
	broken.stop()
	for _, u := range []report{all.last, only.last, reportOf(t, c, object{})} {
		if got := fmt.Sprint(u.Unknown); got != "[{partition 1 There is no leader.}]" {
			t.Errorf("the missing parts are %s", got)
		}
	}
	check(t, lost.Restart())
	written := writeNamed(t, producer, "new", 6, 3)
	running.expect(written)
	all.expect(written)
	only.expect([]string{"new1", "new4"})
	openTail(t, c, broken.continuation()).expect(written)
	for len(all.last.Unknown) > 0 {
		all.read()
	}
}

func TestATailSaysThatItsClusterIsDown(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 1)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": cluster.Addrs()[0]})
	c.Must("POST", "/api/topics", object{"name": "t", "partitions": 1}, nil)
	writeToAdded(t, c, 0)
	tail := openTail(t, c, object{})
	check(t, cluster.Node(1).Stop())
	for len(tail.last.Unknown) == 0 {
		tail.read()
	}
}
