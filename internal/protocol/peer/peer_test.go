package peer

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startNode serves BrokerHeartbeat v0-v1 with handle. A nil response is never sent.
func startNode(t *testing.T, handle func(*kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var tasks sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); tasks.Wait() })
	tasks.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			tasks.Go(func() { serve(conn, handle) })
		}
	})
	return l.Addr().String()
}

func serve(conn net.Conn, handle func(*kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse) {
	defer func() { _ = conn.Close() }()
	for {
		frame, err := readFrame(conn, new([]byte), 1<<20)
		if err != nil {
			return
		}
		h, body, _ := wire.ParseRequestHeader(frame, "")
		req, _ := wire.Decode(&h, body)
		var resp kmsg.Response = &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.BrokerHeartbeat), MaxVersion: 1}}}
		if beat, ok := req.(*kmsg.BrokerHeartbeatRequest); ok {
			r := handle(beat)
			if r == nil {
				continue
			}
			resp = r
		}
		resp.SetVersion(h.Version)
		out := resp.AppendTo(wire.AppendResponseHeader(make([]byte, 4), h.Key, h.Version, h.CorrelationID))
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func echo(r *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
	return &kmsg.BrokerHeartbeatResponse{ThrottleMillis: r.BrokerID}
}

func beat(id int32) kmsg.Request { return &kmsg.BrokerHeartbeatRequest{BrokerID: id} }

func echoed(resp kmsg.Response) int32 { return resp.(*kmsg.BrokerHeartbeatResponse).ThrottleMillis }

func TestClientUsesTheHighestCommonVersion(t *testing.T) {
	c := NewClient(startNode(t, echo), Options{})
	defer c.Close()
	resp, err := c.Do(t.Context(), beat(7))
	if err != nil || resp.GetVersion() != 1 || echoed(resp) != 7 {
		t.Fatalf("response %+v, error %v", resp, err)
	}
	if _, err := c.Do(t.Context(), kmsg.NewPtrVoteRequest()); !errors.Is(err, ErrUnsupportedVersion) {
		t.Fatalf("a request that the node does not serve: %v", err)
	}
}

func TestClientReconnectsAfterACancelledRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := NewClient(startNode(t, func(r *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
		if r.BrokerID == 1 {
			cancel()
			return nil
		}
		return echo(r)
	}), Options{})
	defer c.Close()
	if _, err := c.Do(ctx, beat(1)); !errors.Is(err, context.Canceled) {
		t.Fatalf("the cancelled request: %v", err)
	}
	if resp, err := c.Do(t.Context(), beat(2)); err != nil || echoed(resp) != 2 {
		t.Fatalf("the next request: %+v, %v", resp, err)
	}
	c.Close()
	if _, err := c.Do(t.Context(), beat(3)); !errors.Is(err, ErrClosed) {
		t.Fatalf("after Close: %v", err)
	}
}

func TestRefusedRecognizesAClosedPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(l.Addr().String(), Options{})
	defer c.Close()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Do(t.Context(), beat(1)); !Refused(err) {
		t.Fatalf("not a refusal: %v", err)
	}
	if Refused(context.DeadlineExceeded) {
		t.Fatal("a timeout counts as a refusal")
	}
}

func TestResponseMemoryFollowsTheBytesThatArrived(t *testing.T) {
	frame := binary.BigEndian.AppendUint32(nil, 500<<20)
	var buf []byte
	_, err := readFrame(bytes.NewReader(append(frame, make([]byte, 100_000)...)), &buf, 1<<30)
	if !errors.Is(err, io.EOF) || cap(buf) > 200_000 {
		t.Fatalf("error %v with a buffer of %d bytes", err, cap(buf))
	}
	if _, err := readFrame(bytes.NewReader(frame), &buf, 1<<20); !errors.Is(err, ErrBadResponse) {
		t.Fatalf("a response above the limit: %v", err)
	}
}

func TestSenderKeepsOrderAndBoundsItsQueue(t *testing.T) {
	arrived := make(chan struct{})
	release := make(chan struct{})
	address := startNode(t, func(r *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
		if r.BrokerID == 0 {
			close(arrived)
			<-release
		}
		return echo(r)
	})
	s := NewSender(func() (string, bool) { return address, true }, Options{}, 2)
	defer s.Close()
	results := make(chan any, 4)
	for id := range int32(4) {
		s.Send(beat(id), testwait.Limit, func(resp kmsg.Response, err error) {
			if err != nil {
				results <- err
				return
			}
			results <- echoed(resp)
		})
		<-arrived
	}
	close(release)
	for _, want := range []any{ErrQueueFull, int32(0), int32(1), int32(2)} {
		if got := <-results; got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestControllerChannelFollowsTheController(t *testing.T) {
	var active atomic.Value
	var c *ControllerChannel
	leader := startNode(t, echo)
	frozen := startNode(t, func(*kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
		active.Store(leader)
		c.ControllerChanged()
		return nil
	})
	standby := startNode(t, func(*kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
		active.Store(frozen)
		return &kmsg.BrokerHeartbeatResponse{ErrorCode: int16(kafka.ErrNotController)}
	})
	active.Store("local")
	c = NewControllerChannel(ControllerOptions{
		Connections: 1, QueueLimit: 1,
		Find: func() (string, bool) { return active.Load().(string), active.Load() == "local" },
		Local: func(_ kmsg.Request, done func(kmsg.Response)) {
			active.Store(standby)
			done(&kmsg.BrokerHeartbeatResponse{ErrorCode: int16(kafka.ErrNotController)})
		},
	})
	defer c.Close()
	done := make(chan struct{})
	c.Send(beat(9), testwait.Limit, func(resp kmsg.Response, err error) {
		defer close(done)
		if err != nil || echoed(resp) != 9 {
			t.Errorf("response %+v, error %v", resp, err)
		}
	})
	<-done
}

func TestControllerChannelGivesUpWithoutAController(t *testing.T) {
	c := NewControllerChannel(ControllerOptions{Connections: 1, QueueLimit: 2, Find: func() (string, bool) { return "", false }})
	errs := make(chan error, 2)
	c.Send(beat(1), 20*time.Millisecond, func(_ kmsg.Response, err error) { errs <- err })
	c.Send(beat(2), testwait.Limit, func(_ kmsg.Response, err error) { errs <- err })
	if err := <-errs; !errors.Is(err, ErrNoController) && !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the request that timed out: %v", err)
	}
	c.Close()
	if err := <-errs; !errors.Is(err, ErrClosed) {
		t.Fatalf("the request that Close ended: %v", err)
	}
}

func FuzzResponse(f *testing.F) {
	f.Add([]byte{0, 0, 0, 14, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, stream []byte) {
		frame, err := readFrame(bytes.NewReader(stream), new([]byte), 1<<20)
		if err != nil {
			return
		}
		resp, err := DecodeResponse(&kmsg.FetchRequest{Version: 18}, 1, frame)
		if (resp == nil) == (err == nil) {
			t.Fatalf("response %v with error %v", resp, err)
		}
	})
}
