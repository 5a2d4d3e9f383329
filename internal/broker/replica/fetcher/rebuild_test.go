package fetcher

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func (l *memLog) Tiering() Tiering { return Tiering{} }

func (l *memLog) Rebuild(remotelog.Checkpoint, kafka.Offset) error {
	return errors.New("the topic is not tiered")
}

// tieredLog is a memLog of a tiered topic. After a rebuild it has a record for each remote offset.
type tieredLog struct {
	memLog
	tiering Tiering
}

func (l *tieredLog) Tiering() Tiering { return l.tiering }

func (l *tieredLog) Rebuild(c remotelog.Checkpoint, logStart kafka.Offset) error {
	l.start = logStart
	l.high = c.Next
	l.records = nil
	for o := logStart; o < c.Next; o++ {
		l.records = append(l.records, byte('0'+remotelog.Checkpoint{Next: o + 1, Epochs: c.Epochs}.LastEpoch()))
	}
	return nil
}

// tieredFixture plays a leader with a log and a store by itself. Its log has one digit for each
// record, which is the record's leader epoch.
type tieredFixture struct {
	*fixture
	leader               *memLog
	localStart, uploaded kafka.Offset
	// segments are the histories of remote segments, from offset 0 to their ends.
	segments  []string
	storeErr  error
	downloads []func() // that have not ended
	hold      bool     // downloads do not end by themselves
	refuse    func(kmsg.Request) error
	trace     []string
}

func newTieredFixture(t *testing.T, leader string, localStart kafka.Offset, segments ...string) *tieredFixture {
	fx := &tieredFixture{fixture: newFixture(t), leader: &memLog{records: []byte(leader)}, localStart: localStart, uploaded: localStart, segments: segments}
	fx.leader.high = fx.leader.end()
	fx.pool.o.Checkpoints = fx
	fx.session = 0 // each request names all partitions
	return fx
}

func (fx *tieredFixture) followTiered(start kafka.Offset, records string, tiering Tiering) *tieredLog {
	l := &tieredLog{start: start, high: start, records: []byte(records), tiering: tiering}
	fx.pool.Follow(Assignment{Partition: testPartition(0), Leader: 2, LeaderEpoch: 9, Replica: l})
	return l
}

func (fx *tieredFixture) After(_ kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset, done func(remotelog.Checkpoint, error)) {
	fx.trace = append(fx.trace, fmt.Sprintf("download %d@%d", epoch, offset))
	fx.downloads = append(fx.downloads, func() { done(fx.checkpoint(epoch, offset)) })
}

func (fx *tieredFixture) checkpoint(epoch kafka.LeaderEpoch, offset kafka.Offset) (c remotelog.Checkpoint, err error) {
	for _, history := range fx.segments {
		if int(offset) >= len(history) || history[offset] != byte('0'+epoch) {
			continue
		}
		c.Next = kafka.Offset(len(history))
		for i := range history {
			if i == 0 || history[i] != history[i-1] {
				c.Epochs = append(c.Epochs, kafka.EpochStart{Epoch: kafka.LeaderEpoch(history[i] - '0'), Start: kafka.Offset(i)})
			}
		}
		return c, fx.storeErr
	}
	return c, remotelog.ErrNoSegment
}

func (fx *tieredFixture) Newest(kafka.TopicIDPartition, func(remotelog.Checkpoint, kafka.Offset, error)) {
	fx.t.Error("a follower asks for the newest segment")
}

func (fx *tieredFixture) endDownloads() {
	for _, end := range fx.downloads {
		end()
	}
	fx.downloads = nil
}

// run drives the fetcher for some time. Each request takes 10 ms.
func (fx *tieredFixture) run(d time.Duration) {
	for end := fx.now.Add(d); fx.now.Before(end); fx.now = fx.now.Add(10 * time.Millisecond) {
		if request, _ := fx.fetcher().Next(fx.now); request != nil {
			response, err := fx.answer(request)
			fx.fetcher().Handle(fx.now, response, err)
		}
		if !fx.hold {
			fx.endDownloads()
		}
	}
}

func (fx *tieredFixture) answer(request kmsg.Request) (kmsg.Response, error) {
	if fx.refuse != nil && fx.refuse(request) != nil {
		return nil, fx.refuse(request)
	}
	switch q := request.(type) {
	case *kmsg.ListOffsetsRequest:
		timestamp := q.Topics[0].Partitions[0].Timestamp
		fx.trace = append(fx.trace, fmt.Sprint("list ", timestamp))
		offset := map[int64]kafka.Offset{-1: fx.leader.end(), -2: fx.leader.start, -4: fx.localStart, -5: fx.uploaded - 1, -6: fx.uploaded}[timestamp]
		epoch := fx.leader.records[min(max(offset, fx.leader.start), fx.leader.end()-1)-fx.leader.start] - '0'
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: int64(offset), LeaderEpoch: int32(epoch)}}},
		}}, nil
	case *kmsg.OffsetForLeaderEpochRequest:
		asked := q.Topics[0].Partitions[0].LeaderEpoch
		fx.trace = append(fx.trace, fmt.Sprint("epoch ", asked))
		epoch, end := fx.leader.endOfEpoch(kafka.LeaderEpoch(asked))
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
			{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: int32(epoch), EndOffset: int64(end)}}},
		}}, nil
	}
	var results []result
	for _, p := range request.(*kmsg.FetchRequest).Topics[0].Partitions {
		results = append(results, fx.answerFetch(p))
	}
	return fetchResponse(0, results...), nil
}

func (fx *tieredFixture) answerFetch(p kmsg.FetchRequestTopicPartition) result {
	at := kafka.Offset(p.FetchOffset)
	if p.Partition != 0 {
		return records(p.Partition, "0", p.FetchOffset) // a partition that always has another record
	}
	if line := fmt.Sprintf("fetch %d..%d", p.LogStartOffset, at); len(fx.trace) == 0 || fx.trace[len(fx.trace)-1] != line {
		fx.trace = append(fx.trace, line)
	}
	switch {
	case at < fx.leader.start || at > fx.leader.end():
		return refusal(0, kafka.ErrOffsetOutOfRange)
	case at < fx.localStart:
		return refusal(0, kafka.ErrOffsetMovedToTieredStorage)
	}
	return records(0, string(fx.leader.records[at-fx.leader.start:]), int64(fx.leader.high))
}

func (fx *tieredFixture) expectTrace(want string) {
	fx.t.Helper()
	if got := strings.Join(fx.trace, ", "); got != want {
		fx.t.Fatalf("got  %s\nwant %s", got, want)
	}
	fx.trace = nil
}

var (
	tiered     = Tiering{Enabled: true, Standing: OutOfSync}
	lastTiered = Tiering{Enabled: true, Standing: OutOfSync, FromLastTiered: true}
)

func TestRebuildContinuesAfterTheSegmentBeforeTheLocalStart(t *testing.T) {
	for _, c := range []struct{ name, leader, segment, trace string }{
		{name: "epoch 0", leader: "000000", segment: "0000", trace: "download 0@3, epoch 0, fetch 0..4"},
		{name: "within an epoch", leader: "113333", segment: "1133", trace: "epoch 2, download 3@3, epoch 3, fetch 0..4"},
		{name: "an epoch begins at the local start", leader: "111155", segment: "1111", trace: "epoch 4, download 1@3, epoch 1, fetch 0..4"},
		// KAFKA-16890: another leader has rolled elsewhere.
		{name: "overlap", leader: "111122", segment: "11112", trace: "epoch 1, download 1@3, epoch 2, fetch 0..5"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newTieredFixture(t, c.leader, 4, c.segment)
			fx.leader.high = 4 // a new leader's may lag
			l := fx.followTiered(0, c.leader[:1], tiered)
			fx.run(time.Second)
			fx.expectTrace("fetch 0..1, list -2, list -4, " + c.trace + ", fetch 0..6")
			fx.expectLog(&l.memLog, "0:"+c.leader)
			fx.expectLogLines(0, "level=")
		})
	}
}

func TestRebuildTakesALogStartInsideTheSegment(t *testing.T) {
	fx := newTieredFixture(t, "0000", 4, "0000")
	fx.leader.start = 2
	l := fx.followTiered(0, "", tiered)
	fx.run(time.Second)
	fx.expectTrace("fetch 0..0, list -2, fetch 2..2, list -2, list -4, download 0@3, epoch 0, fetch 2..4, fetch 2..6")
	fx.expectLog(&l.memLog, "2:0000")
}

func TestRebuildFollowsALocalStartThatMovesOn(t *testing.T) {
	fx := newTieredFixture(t, "000000", 2, "00", "0000")
	l := fx.followTiered(0, "", tiered)
	fx.hold = true
	fx.run(time.Second)
	fx.localStart = 4
	fx.hold = false
	fx.run(time.Second)
	fx.expectTrace("fetch 0..0, list -2, list -4, download 0@1, epoch 0, fetch 0..2, list -2, list -4, download 0@3, epoch 0, fetch 0..4, fetch 0..6")
	fx.expectLog(&l.memLog, "0:000000")
}

func TestADownloadForAnEarlierLeaderEpochIsDropped(t *testing.T) {
	fx := newTieredFixture(t, "000000", 4, "0000", "0011")
	fx.followTiered(0, "", tiered)
	fx.hold = true
	fx.run(time.Second)
	late := fx.downloads[0]
	fx.downloads = nil
	fx.leader.records = []byte("001111")
	l := fx.followTiered(0, "", tiered)
	fx.run(time.Second)
	fx.trace = nil
	late()
	fx.run(time.Second)
	fx.expectTrace("")
	fx.endDownloads()
	fx.run(time.Second)
	fx.expectLog(&l.memLog, "0:001111")
	fx.expectLogLines(0, "level=")
}

// KAFKA-15241: after an unclean election, a segment can end with records that the leader lacks.
func TestRebuildRefusesASegmentThatLeavesTheLeadersHistory(t *testing.T) {
	for name, segment := range map[string]string{"beyond the epoch": "00000", "beyond the log": "000000000", "other epoch": "0001"} {
		t.Run(name, func(t *testing.T) {
			fx := newTieredFixture(t, "000222", 2, segment)
			l := fx.followTiered(0, "0", tiered)
			fx.run(10 * time.Second)
			fx.expectLog(&l.memLog, "0:0")
			fx.expectLogLines(1, "waiting for the leader to upload")
			fx.segments = append(fx.segments, "00022")
			fx.uploaded = 5
			fx.run(3 * time.Second)
			fx.expectLog(&l.memLog, "0:000222")
		})
	}
}

// KAFKA-19523: the catalog is not ready when a wiped broker rebuilds.
func TestAFailingRebuildKeepsTheLogAndLetsOthersGoOn(t *testing.T) {
	broken := errors.New("connection refused")
	for name, fail := range map[string]func(*tieredFixture){
		"catalog": func(fx *tieredFixture) { fx.storeErr = remotelog.ErrNotReady },
		"store":   func(fx *tieredFixture) { fx.storeErr = broken },
		"request": func(fx *tieredFixture) {
			fx.refuse = func(q kmsg.Request) error { return map[int16]error{kmsg.OffsetForLeaderEpoch.Int16(): broken}[q.Key()] }
		},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newTieredFixture(t, "000000", 4, "0000")
			fail(fx)
			l := fx.followTiered(0, "0", tiered)
			other := fx.follow(1, "")
			fx.run(20 * time.Second)
			fx.expectLog(&l.memLog, "0:0")
			fx.expectLogLines(1, "level=")
			if attempts := strings.Count(strings.Join(fx.trace, ""), "download"); attempts > 30 || len(other.records) < 1800 {
				t.Errorf("%d attempts, and %d of 2000 requests for the other partition", attempts, len(other.records))
			}
			fx.storeErr = nil
			fx.refuse = nil
			fx.run(2 * time.Second)
			fx.expectLog(&l.memLog, "0:000000")
		})
	}
}

func TestAnEmptyReplicaStartsAfterTheUploads(t *testing.T) {
	const skipped = "download 0@3, epoch 0, fetch 0..4, fetch 0..6"
	for _, c := range []struct {
		name, has            string
		tiering              Tiering
		version              kafka.MetadataVersion
		localStart, uploaded kafka.Offset
		trace                string
	}{
		{name: "nothing is deleted locally", tiering: lastTiered, uploaded: 4, trace: "fetch 0..0, list -2, list -6, " + skipped},
		{name: "some is", tiering: lastTiered, localStart: 2, uploaded: 4, trace: "fetch 0..0, list -2, list -6, " + skipped},
		{name: "before 4.2", tiering: lastTiered, version: 25, uploaded: 4, trace: "fetch 0..0, list -2, list -5, " + skipped},
		{name: "nothing is uploaded", tiering: lastTiered, trace: "fetch 0..0, list -2, list -6, fetch 0..0, fetch 0..6"},
		{name: "not empty", has: "0", tiering: lastTiered, uploaded: 4, trace: "fetch 0..1, fetch 0..6"},
		{name: "off", tiering: tiered, uploaded: 4, trace: "fetch 0..0, fetch 0..6"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newTieredFixture(t, "000000", c.localStart, "00", "0000")
			fx.uploaded = c.uploaded
			if c.version != 0 {
				fx.cluster.version = c.version
			}
			l := fx.followTiered(0, c.has, c.tiering)
			fx.run(time.Second)
			fx.expectTrace(c.trace)
			fx.expectLog(&l.memLog, "0:000000")
		})
	}
}

func TestAnEmptyReplicaDoesNotMakeProducersWaitForTheStore(t *testing.T) {
	fx := newTieredFixture(t, "00", 0)
	fx.leader.high = 0 // the replica is in the ISR
	fx.followTiered(0, "", lastTiered)
	fx.run(time.Second)
	fx.expectTrace("fetch 0..0, fetch 0..2")

	fx = newTieredFixture(t, "000000", 0, "0000")
	fx.uploaded = 4
	fx.storeErr = errors.New("access denied")
	l := fx.followTiered(0, "", lastTiered)
	fx.run(lastTieredTimeout - time.Second)
	fx.expectLog(&l.memLog, "0:")
	fx.run(3 * time.Second)
	fx.expectLog(&l.memLog, "0:000000")
}

// KAFKA-15351: as a leader, the replica would delete the remote segments below its log start.
func TestAReplicaDoesNotFetchWithALogStartAboveTheLeaders(t *testing.T) {
	const rebuilt = "list -4, download 0@3, epoch 0, fetch 1..4, fetch 1..7"
	for _, c := range []struct {
		name, has         string
		start, localStart kafka.Offset
		standing          Standing
		trace             string
	}{
		{name: "above", start: 4, has: "00", localStart: 4, standing: OutOfSync, trace: "list -2, epoch 0, " + rebuilt},
		{name: "diverging", start: 4, has: "000", localStart: 4, standing: OutOfSync, trace: "list -2, epoch 0, list -2, epoch 0, " + rebuilt},
		{name: "all is local", start: 4, has: "00", localStart: 1, standing: OutOfSync, trace: "list -2, epoch 0, list -4, fetch 1..1, fetch 1..7"},
		{name: "same", start: 1, has: "00000", localStart: 4, standing: OutOfSync, trace: "list -2, fetch 1..6, fetch 1..7"},
		{name: "electable", start: 4, has: "00", localStart: 4, standing: Electable, trace: "fetch 4..6, fetch 4..7"},
		{name: "not registered", start: 4, has: "00", localStart: 4, standing: Unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newTieredFixture(t, "000002", c.localStart, "0000")
			fx.leader.start = 1
			fx.followTiered(c.start, c.has, Tiering{Enabled: true, Standing: c.standing})
			fx.run(time.Second)
			fx.expectTrace(c.trace)
		})
	}
}
