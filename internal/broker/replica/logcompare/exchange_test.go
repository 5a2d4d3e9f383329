package logcompare

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func TestExchangeFindsWhereLogsDiverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := logs(t)
		a := replicas[0]
		b := replicas[1]
		common := min(a.end(), b.end())
		for !strings.HasPrefix(a.epochs, b.epochs[:common]) {
			common--
		}
		r := reportOf(t, a.subject(9), 1, b)
		match := BatchUnknown
		if common > 0 {
			match = BatchEqual
		}
		if r.CommonEnd != common || r.LastCommonBatch != match || (b.end() > 0 && r.HighWatermark != b.highWatermark) {
			t.Fatalf("%v and %v: %+v, want %d in common", a, b, r, common)
		}
	})
}

func TestWhatAnExchangeFetches(t *testing.T) {
	for _, c := range []struct {
		name          string
		local, other  replica
		missing       Missing
		responseEpoch int32 // if not zero, every response names this epoch
		want          []string
	}{
		{name: "one shared batch", local: own("0", 0), other: own("0", 0), want: []string{"epoch 0", "batch 0"}},
		{name: "a divergence at the other's log start", local: own("0022", 0), other: own("0013", 2).from(2), want: []string{"epoch 2"}},
		{name: "a divergence just after it", local: own("0022", 0), other: own("0013", 2).from(1), want: []string{"epoch 2", "epoch 0", "batch 1"}},
		{name: "each earlier epoch in turn", local: own("012", 0), other: own("000", 0), want: []string{"epoch 2", "epoch 1", "epoch 0", "batch 0"}},
		{name: "an empty log has no high watermark to ask for", local: own("1", 0), other: own("", 0), want: []string{"epoch 1"}},
		{name: "one record of an earlier epoch has one", local: own("1", 0), other: own("0", 1), want: []string{"epoch 1", "epoch 0"}},
		{name: "no epoch is before the first", local: own("0", 0), other: own("00", 2).from(2), want: []string{"epoch 0"}},
		{name: "a missing first batch", local: own("", 0), other: own("1", 1), missing: Missing{End: 1, Epoch: 1}, want: []string{"epoch 0", "epoch 1"}},
		{name: "the same after the high watermark", local: own("1", 0), other: own("0", 1), missing: Missing{End: 1, Epoch: 1}, want: []string{"epoch 1", "epoch 0", "epoch 1"}},
		{name: "a later epoch than was asked for", local: own("01", 0), other: own("01", 0), responseEpoch: 2, want: []string{"epoch 1", "batch 1"}},
	} {
		s := c.local.subject(9)
		s.Log.Missing = c.missing
		var got []string
		exchange(1, c.other, func(request kmsg.Request, response kmsg.Response) {
			f, ok := request.(*kmsg.FetchRequest)
			if !ok {
				return
			}
			if p := f.Topics[0].Partitions[0]; IsEpochEndFetch(f) {
				got = append(got, fmt.Sprint("epoch ", p.LastFetchedEpoch))
			} else {
				got = append(got, fmt.Sprint("batch ", p.FetchOffset))
			}
			if len(got) > 10 {
				t.Fatalf("%s: the exchange does not end: %v", c.name, got)
			}
			if c.responseEpoch != 0 {
				response.(*kmsg.FetchResponse).Topics[0].Partitions[0].DivergingEpoch.Epoch = c.responseEpoch
			}
		}, s)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: it fetches %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOnlyARecordOfALaterEpochMakesALogLater(t *testing.T) {
	for epochs, want := range map[string]bool{"01": false, "011": false, "012": true} {
		if got := reportOf(t, own("01", 0).subject(9), 1, own(epochs, 0)).HasLaterEpoch; got != want {
			t.Errorf("%s is later than 01: %v", epochs, got)
		}
	}
}

// onFetch returns a tamper function for the first partition of the Fetch requests of one replica id.
func onFetch(replica int32, spoil func(*kmsg.FetchResponseTopicPartition)) func(kmsg.Request, kmsg.Response) {
	return func(request kmsg.Request, response kmsg.Response) {
		if f, ok := request.(*kmsg.FetchRequest); ok && f.ReplicaID == replica {
			spoil(&response.(*kmsg.FetchResponse).Topics[0].Partitions[0])
		}
	}
}

func onList(spoil func(*kmsg.ListOffsetsResponseTopicPartition)) func(kmsg.Request, kmsg.Response) {
	return func(_ kmsg.Request, response kmsg.Response) {
		if l, ok := response.(*kmsg.ListOffsetsResponse); ok {
			spoil(&l.Topics[0].Partitions[0])
		}
	}
}

type (
	listed  = kmsg.ListOffsetsResponseTopicPartition
	fetched = kmsg.FetchResponseTopicPartition
)

func TestIncompleteResponseIsNoReport(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(kmsg.Request, kmsg.Response)
		want  error
	}{
		"no offset":        {onList(func(l *listed) { l.Partition = 1 }), errIncompleteResponse},
		"no epoch":         {onFetch(debuggingReplicaID, func(f *fetched) { f.Partition = 1 }), errIncompleteResponse},
		"an empty fetch":   {onFetch(debuggingReplicaID, func(f *fetched) { f.DivergingEpoch.Epoch = -1 }), errIncompleteResponse},
		"a negative end":   {onList(func(l *listed) { l.Offset = -1 }), errIncompleteResponse},
		"no epoch end":     {onFetch(debuggingReplicaID, func(f *fetched) { f.DivergingEpoch.EndOffset = -1 }), errIncompleteResponse},
		"a failed disk":    {onList(func(l *listed) { l.ErrorCode = 56 }), kafka.ErrKafkaStorageError},
		"a denied request": {onFetch(debuggingReplicaID, func(f *fetched) { f.ErrorCode = 29 }), kafka.ErrTopicAuthorizationFailed},
	} {
		if got := exchange(1, own("00", 0), c.spoil, own("0", 0).subject(9))[0].Err; !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyAnIntactBatchIsEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		other replica
		spoil func(*fetched)
		want  BatchMatch
	}{
		"an error":         {foreign("00", 0), func(f *fetched) { f.ErrorCode = 56 }, BatchUnknown},
		"no records":       {foreign("00", 0), func(f *fetched) { f.RecordBatches = nil }, BatchUnknown},
		"a part of it":     {foreign("00", 0), func(f *fetched) { f.RecordBatches = f.RecordBatches[:record.HeaderSize] }, BatchUnknown},
		"a damaged record": {foreign("00", 0), func(f *fetched) { f.RecordBatches[record.HeaderSize] ^= 1 }, BatchUnknown},
		"a later batch":    {foreign("00", 0), func(f *fetched) { record.Batch(f.RecordBatches).SetBaseOffset(5) }, BatchUnknown},
		"a damaged epoch":  {own("00", 0), func(f *fetched) { record.Batch(f.RecordBatches).SetLeaderEpoch(4) }, BatchEqual},
	} {
		result := exchange(1, c.other, onFetch(BatchFetchReplicaID, c.spoil), own("00", 0).subject(9))[0]
		if result.Err != nil || result.Report.LastCommonBatch != c.want {
			t.Errorf("%s: %+v", name, result)
		}
	}
}

// The foreign batches are larger than the limit, so each response has only its first.
func TestBatchesThatDoNotFitAreFetchedAgain(t *testing.T) {
	subjects := make([]Subject, 3)
	for i := range subjects {
		subjects[i] = own("00", 2).subject(9)
		subjects[i].Partition.Partition = int32(i)
	}
	for i, result := range exchange(1, foreign("00", 2), nil, subjects...) {
		if result.Report.LastCommonBatch != BatchDifferent {
			t.Errorf("partition %d: %+v", i, result)
		}
	}
}

func TestWhichOffsetsOfAMissingBatchAreLost(t *testing.T) {
	for _, c := range []struct {
		name   string
		leader replica
		want   Range
	}{
		{"the leader has it", own("001113", 6), Range{}},
		{"its epoch ends earlier", own("0013", 4), Range{First: 3, End: 5}},
		{"it lacks the epoch", own("003", 3), Range{First: 2, End: 5}},
		{"it has older records there", own("0000003", 7), Range{First: 4, End: 5}},
		{"it has deleted those offsets", own("00111333", 8).from(6), Range{}},
	} {
		s := own("", 0).subject(9)
		s.Log.Missing = Missing{End: 5, Epoch: 1}
		if got := reportOf(t, s, 1, c.leader).Lost; got != c.want {
			t.Errorf("%s: %+v are lost, want %+v", c.name, got, c.want)
		}
	}
}

// A replica that still follows the previous leader could take further records after its report.
func TestEveryRequestNamesTheLeaderEpoch(t *testing.T) {
	var epochs []int32
	exchange(1, own("0", 0), func(request kmsg.Request, _ kmsg.Response) {
		if f, ok := request.(*kmsg.FetchRequest); ok {
			epochs = append(epochs, f.Topics[0].Partitions[0].CurrentLeaderEpoch)
		} else {
			epochs = append(epochs, request.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].CurrentLeaderEpoch)
		}
	}, own("0", 0).subject(9))
	if len(epochs) != 3 || epochs[0] != 9 || epochs[1] != 9 || epochs[2] != 9 {
		t.Errorf("the leader epochs are %v", epochs)
	}
}

func TestOnlyAFetchWithoutRecordsCountsAsAQuery(t *testing.T) {
	req := fetchEpochEnds([]*subjectState{{Subject: own("0", 0).subject(9)}})
	if !IsEpochEndFetch(req) {
		t.Error("the exchange's own request is not recognized")
	}
	req.Topics[0].Partitions[0].FetchOffset = 0
	if IsEpochEndFetch(req) {
		t.Error("a request for records counts as a query")
	}
}

// FuzzExchangeEnds answers every Fetch with the same arbitrary fields.
func FuzzExchangeEnds(f *testing.F) {
	f.Add(int32(1), int64(3), int16(0), []byte(own("01", 0).batch(1)))
	f.Fuzz(func(t *testing.T, epoch int32, end int64, code int16, records []byte) {
		requests := 0
		exchange(1, own("0123", 0), func(_ kmsg.Request, response kmsg.Response) {
			requests++
			if requests > 10 {
				t.Fatal("the exchange does not end")
			}
			if r, ok := response.(*kmsg.FetchResponse); ok {
				p := &r.Topics[0].Partitions[0]
				p.DivergingEpoch.Epoch = epoch
				p.DivergingEpoch.EndOffset = end
				p.ErrorCode = code
				p.RecordBatches = records
			}
		}, own("0123", 0).subject(9))
	})
}

func TestLeaderThatMayBeRecoveringIsComparedOnceItServes(t *testing.T) {
	s := own("00", 2).subject(0)
	s.AwaitServing = true
	leader := own("001", 3)
	refuse := func(_ kmsg.Request, response kmsg.Response) {
		if r, ok := response.(*kmsg.OffsetForLeaderEpochResponse); ok {
			r.Topics[0].Partitions[0].ErrorCode = int16(kafka.ErrNotLeaderOrFollower)
		}
	}
	if result := exchange(2, leader, refuse, s)[0]; !errors.Is(result.Err, kafka.ErrNotLeaderOrFollower) {
		t.Errorf("a recovering leader gives %+v", result)
	}
	if report := reportOf(t, s, 2, leader); report.LastCommonBatch != BatchEqual || report.CommonEnd != 2 {
		t.Errorf("a serving leader gives %+v", report)
	}
}
