package fetcher

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/broker/replica/throttle"
	"barnabas/internal/protocol/kafka"
)

// memLog is a Replica whose records are one byte each: their leader epoch as a digit. A
// '~' stands for a partial batch.
type memLog struct {
	mu          sync.Mutex
	start, high kafka.Offset
	records     []byte
	unsynced    bool
	appendErr   error
	throttled   bool
	inISR       bool
	reads       int // calls of Position
}

func (l *memLog) end() kafka.Offset { return l.start + kafka.Offset(len(l.records)) }

func (l *memLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Sprintf("%d:%s", l.start, l.records)
}

func (l *memLog) Position() (Position, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	if l.unsynced {
		return Position{}, ErrNotSynced
	}
	at := Position{LogStart: l.start, LogEnd: l.end(), HighWatermark: l.high, LastEpoch: kafka.NoLeaderEpoch, Throttled: l.throttled, InISR: l.inISR}
	if n := len(l.records); n > 0 && l.records[n-1] != '-' {
		at.LastEpoch = kafka.LeaderEpoch(l.records[n-1] - '0')
	}
	return at, nil
}

func (l *memLog) Append(in Fetched) (kafka.Offset, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.appendErr != nil {
		return l.end(), l.appendErr
	}
	l.records = append(l.records, bytes.TrimRight(in.Records, "~")...)
	l.high = min(in.HighWatermark, l.end())
	return l.end(), nil
}

// endOfEpoch is Kafka's endOffsetForEpoch.
func (l *memLog) endOfEpoch(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	n := 0
	for n < len(l.records) && kafka.LeaderEpoch(l.records[n]-'0') <= epoch {
		n++
	}
	if n > 0 {
		epoch = kafka.LeaderEpoch(l.records[n-1] - '0')
	}
	return epoch, l.start + kafka.Offset(n)
}

func (l *memLog) EndOffsetForEpoch(epoch kafka.LeaderEpoch) kafka.Offset {
	_, end := l.endOfEpoch(epoch)
	return end
}

func (l *memLog) TruncateTo(o kafka.Offset) error {
	l.start = min(l.start, o)
	l.records = l.records[:o-l.start]
	l.high = min(l.high, o)
	return nil
}

func (l *memLog) RestartAt(o kafka.Offset) error {
	l.start = o
	l.high = o
	l.records = nil
	return nil
}

type cluster struct {
	address string
	version kafka.MetadataVersion
	epoch   kafka.BrokerEpoch
}

func (c *cluster) Address(kafka.BrokerID) (string, bool)  { return c.address, c.address != "" }
func (c *cluster) MetadataVersion() kafka.MetadataVersion { return c.version }
func (c *cluster) BrokerEpoch() kafka.BrokerEpoch         { return c.epoch }

var testTopic = kafka.UUID{15: 7}

func testPartition(n int32) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{ID: testTopic, Topic: "t", Partition: n}
}

// fixture drives the fetcher for leader 2 by hand.
type fixture struct {
	t       testing.TB
	pool    *Pool
	cluster cluster
	now     time.Time
	logs    bytes.Buffer
	session int32
}

func testOptions(c *cluster) Options {
	return Options{
		Self: 1, Cluster: c, Throttle: throttle.New(11, time.Second), Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Config: Config{Shards: Shards{Unsynced: 1, Synced: 1}, MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 1000, PartitionMaxBytes: 100, MaxBackoff: time.Second, Timeout: time.Minute},
	}
}

func newFixture(t testing.TB) *fixture {
	fx := &fixture{t: t, cluster: cluster{version: kafka.LatestMetadataVersion, epoch: 40}, now: time.Unix(1000, 0), session: 9}
	o := testOptions(&fx.cluster)
	o.Manual = true
	o.Log = slog.New(slog.NewTextHandler(&fx.logs, nil))
	fx.pool = NewPool(o)
	return fx
}

func (fx *fixture) follow(n int32, records string) *memLog {
	l := &memLog{records: []byte(records)}
	fx.pool.Follow(Assignment{Partition: testPartition(n), Leader: 2, LeaderEpoch: 9, Replica: l})
	return l
}

func (fx *fixture) fetcher() *Fetcher { return fx.pool.Fetchers()[0] }

// expect checks what the fetcher does next. If that is to wait, the time passes.
func (fx *fixture) expect(want string) {
	fx.t.Helper()
	request, wakeAt := fx.fetcher().Next(fx.now)
	got := "idle"
	if request != nil {
		got = showRequest(request)
	} else if !wakeAt.IsZero() {
		got = "sleep " + wakeAt.Sub(fx.now).String()
		fx.now = wakeAt
	}
	if got != want {
		fx.t.Fatalf("got  %s\nwant %s", got, want)
	}
}

func showRequest(request kmsg.Request) string {
	var out []string
	switch q := request.(type) {
	case *kmsg.FetchRequest:
		out = append(out, fmt.Sprintf("fetch session=%d/%d wait=%d", q.SessionID, q.SessionEpoch, q.MaxWaitMillis))
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				out = append(out, fmt.Sprintf("p%d@%d", p.Partition, p.FetchOffset))
			}
		}
		for _, t := range q.ForgottenTopics {
			out = append(out, fmt.Sprint("forget", t.Partitions))
		}
	case *kmsg.ListOffsetsRequest:
		out = append(out, "list")
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				out = append(out, fmt.Sprintf("p%d@%d", p.Partition, p.Timestamp))
			}
		}
	}
	return strings.Join(out, " ")
}

type result = kmsg.FetchResponseTopicPartition

func records(n int32, text string, high int64) result {
	r := kmsg.NewFetchResponseTopicPartition()
	r.Partition = n
	r.RecordBatches = []byte(text)
	r.HighWatermark = high
	return r
}

func refusal(n int32, code kafka.ErrorCode) result {
	r := records(n, "", -1)
	r.ErrorCode = int16(code)
	return r
}

func diverging(n int32, epoch kafka.LeaderEpoch, end kafka.Offset) result {
	r := records(n, "", 0)
	r.DivergingEpoch.Epoch = int32(epoch)
	r.DivergingEpoch.EndOffset = int64(end)
	return r
}

func fetchResponse(session int32, results ...result) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{SessionID: session, Topics: []kmsg.FetchResponseTopic{{TopicID: testTopic, Partitions: results}}}
}

func (fx *fixture) respond(results ...result) {
	fx.fetcher().Handle(fx.now, fetchResponse(fx.session, results...), nil)
}

func (fx *fixture) respondOffset(n int32, offset int64) {
	fx.fetcher().Handle(fx.now, &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Partition: n, Offset: offset}}},
	}}, nil)
}

func (fx *fixture) expectLog(l *memLog, want string) {
	fx.t.Helper()
	if got := l.String(); got != want {
		fx.t.Fatalf("the log is %s, want %s", got, want)
	}
}

func (fx *fixture) expectLogLines(n int, text string) {
	fx.t.Helper()
	if got := strings.Count(fx.logs.String(), text); got != n {
		fx.t.Fatalf("%q was logged %d times, want %d:\n%s", text, got, n, &fx.logs)
	}
}
