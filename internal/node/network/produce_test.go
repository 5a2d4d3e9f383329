package network

import (
	"bytes"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/race"
)

// A request is released, answered and written in any order, and on other goroutines than the one
// that reads the next requests. None of these may find its memory reused.
func TestPipelinedProducesKeepTheirOwnResponses(t *testing.T) {
	c := start(t, func(_ *Conn, run []*Request) {
		for _, r := range run {
			size := len(r.Msg.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
			respond := func() {
				r.ReplyEncoded(append(r.ResponseBuffer(size), bytes.Repeat([]byte{byte(size)}, size)...))
			}
			switch size % 3 {
			case 0:
				respond()
			case 1:
				go respond()
			default:
				r.Ordered()
				go respond()
			}
		}
	}, nil).dial(t)
	next := int32(0)
	for round := range int32(300) {
		var frames []byte
		for i := range 1 + round%5 {
			frames = append(frames, frame(next+i, produce(int(next+i)%200))...)
		}
		c.send(frames)
		for range 1 + round%5 {
			id, body := c.receive()
			size := int(next) % 200
			if id != next || !bytes.Equal(body[1:], bytes.Repeat([]byte{byte(size)}, size)) {
				t.Fatalf("request %d got the response %d: %x", next, id, body)
			}
			next++
		}
	}
}

func TestProduceAllocatesOnlyItsPartitions(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector makes pools drop their buffers")
	}
	c := start(t, func(_ *Conn, run []*Request) { run[0].ReplyEncoded(append(run[0].ResponseBuffer(1), 7)) }, nil).dial(t)
	request := frame(1, produce(100))
	response := make([]byte, 10)
	if n := testing.AllocsPerRun(200, func() {
		c.send(request)
		if _, err := io.ReadFull(c, response); err != nil {
			t.Fatal(err)
		}
	}); n > 1 {
		t.Errorf("%v allocations for a request", n)
	}
}
