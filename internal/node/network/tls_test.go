package network

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

// The responses are far more than the sockets hold, so writes are left and resumed.
func TestPiecesArriveOverTLS(t *testing.T) {
	f, data := dataFile(t, 3<<20)
	secure, config := withTLS(t)
	const requests = 60
	wants := make(chan []byte, requests)
	s := start(t, func(_ *Conn, run []*Request) {
		pieces, want := randomPieces(rand.New(rand.NewPCG(uint64(run[0].Header.CorrelationID), 5)), f, data)
		wants <- want
		run[0].Ordered()
		go run[0].Reply(pieces...)
	}, func(o *Options) { secure(o); o.SendBuffer = 32 << 10 })
	c := s.dialTLS(t, config)
	for i := range int32(requests) {
		c.send(frame(i, metadata()))
	}
	for i := range int32(requests) {
		if id, body := c.receive(); id != i || !bytes.Equal(body[1:], <-wants) {
			t.Fatalf("the response to %d came as %d, or with other bytes", i, id)
		}
	}
	released(t, f)
}

// fragmented writes in parts of random sizes, which end anywhere in a TLS record.
type fragmented struct {
	net.Conn
	random *rand.Rand
}

func (f fragmented) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n, err := f.Conn.Write(rest[:min(len(rest), 1+f.random.IntN(1<<f.random.IntN(16)))])
		if err != nil {
			return 0, err
		}
		rest = rest[n:]
	}
	return len(p), nil
}

func TestRequestsArriveOverTLS(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		secure, config := withTLS(t)
		config.MaxVersion = version
		s := start(t, func(_ *Conn, run []*Request) {
			for _, r := range run {
				sum := crc32.ChecksumIEEE(r.Msg.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
				r.Reply(Piece{Bytes: binary.BigEndian.AppendUint32(nil, sum)})
			}
		}, func(o *Options) { secure(o); o.sleepAfter = time.Nanosecond })
		random := rand.New(rand.NewPCG(1, 2))
		c := &client{Conn: tls.Client(fragmented{Conn: s.dial(t).Conn, random: random}, config), t: t}
		for round := range 40 {
			var frames []byte
			var sums []uint32
			for range 1 + random.IntN(8) {
				request := produce(random.IntN(1 << (2 + random.IntN(18))))
				records := request.Topics[0].Partitions[0].Records
				for i := range records {
					records[i] = byte(i*7 + round)
				}
				frames = append(frames, frame(0, request)...)
				sums = append(sums, crc32.ChecksumIEEE(records))
			}
			c.send(frames)
			for _, sum := range sums {
				if _, body := c.receive(); binary.BigEndian.Uint32(body[1:]) != sum {
					t.Fatalf("round %d: other bytes arrived", round)
				}
			}
			if conn := s.connections()[0]; round%10 == 0 && s.sentinel != nil {
				testwait.Until(t, "the connection sleeps", func() bool {
					conn.mu.Lock()
					defer conn.mu.Unlock()
					return conn.asleep
				})
			}
		}
		// An orderly end is announced, so that the client can tell it from a cut.
		socket := c.Conn.(*tls.Conn).NetConn()
		s.connections()[0].Close()
		if rest, err := io.ReadAll(socket); err != nil || len(rest) == 0 {
			t.Errorf("%d bytes of close_notify, %v", len(rest), err)
		}
	}
}
