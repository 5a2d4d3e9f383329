package network

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/race"
)

// smallFetch carries a number in its session id and in its partition.
func smallFetch(number int32) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.Version = 17
	q.SessionID = number
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = number
	q.Topics = []kmsg.FetchRequestTopic{{Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return q
}

// Responses of one drain wait for each other, and those of other goroutines race with the next
// request. Neither may find its memory reused.
func TestPipelinedFetchesKeepTheirOwnResponses(t *testing.T) {
	respond := func(r *Request) {
		q := r.Msg.(*kmsg.FetchRequest)
		p := kmsg.NewFetchResponseTopicPartition()
		p.Partition = q.Topics[0].Partitions[0].Partition
		resp := &kmsg.FetchResponse{Version: q.Version, SessionID: q.SessionID,
			Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{p}}}}
		r.Reply(r.FetchEncoder().Pieces(resp, []Piece{{Bytes: []byte{byte(q.SessionID)}}})...)
	}
	c := start(t, func(_ *Conn, run []*Request) {
		if r := run[0]; r.Header.CorrelationID%7 < 3 {
			go respond(r)
		} else {
			respond(r)
		}
	}, nil).dial(t)
	next := int32(0)
	for round := range int32(300) {
		var frames []byte
		for i := range 1 + round%5 {
			frames = append(frames, frame(next+i, smallFetch(next+i))...)
		}
		c.send(frames)
		for range 1 + round%5 {
			id, body := c.receive()
			resp := kmsg.FetchResponse{Version: 17}
			if err := resp.ReadFrom(body[1:]); err != nil {
				t.Fatal(err)
			}
			if p := resp.Topics[0].Partitions[0]; id != next || resp.SessionID != next || p.Partition != next || p.RecordBatches[0] != byte(next) {
				t.Fatalf("request %d got the response %d: %+v", next, id, resp)
			}
			next++
		}
	}
}

func TestSmallFetchAllocatesNothing(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector makes pools drop their buffers")
	}
	resp := &kmsg.FetchResponse{Version: 17}
	c := start(t, func(_ *Conn, run []*Request) { run[0].Reply(run[0].FetchEncoder().Pieces(resp, nil)...) }, nil).dial(t)
	request := frame(1, smallFetch(1))
	response := make([]byte, 9+len(resp.AppendTo(nil)))
	if n := testing.AllocsPerRun(200, func() {
		c.send(request)
		if _, err := io.ReadFull(c, response); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations for a request", n)
	}
}
