package network

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
)

// testLoan panics if it is read in any way but through Bytes.
type testLoan struct {
	vfs.File
	bytes    []byte
	recall   chan func()
	returned chan struct{}
}

func (l *testLoan) Bytes() []byte          { return l.bytes }
func (l *testLoan) OnRecall(recall func()) { l.recall <- recall }
func (l *testLoan) Close() error {
	close(l.returned)
	return nil
}

// serveLoan serves one response, which is larger than a socket takes.
func serveLoan(t *testing.T) (*testServer, *client, *testLoan) {
	l := &testLoan{bytes: make([]byte, 16<<20), recall: make(chan func(), 1), returned: make(chan struct{})}
	if _, err := rand.NewChaCha8([32]byte{}).Read(l.bytes); err != nil {
		t.Fatal(err)
	}
	s := start(t, func(_ *Conn, run []*Request) {
		run[0].Reply(Piece{File: vfs.NewShared(l), Off: 7, N: int64(len(l.bytes) - 7)}, Piece{Bytes: []byte("end")})
	}, nil)
	c := s.dial(t)
	c.send(frame(1, metadata()))
	return s, c, l
}

func (l *testLoan) isReturned() bool {
	select {
	case <-l.returned:
		return true
	default:
		return false
	}
}

func TestALoanIsSentWithoutACopy(t *testing.T) {
	_, c, l := serveLoan(t)
	_, body := c.receive()
	if records, ok := bytes.CutSuffix(body[1:], []byte("end")); !ok || !bytes.Equal(records, l.bytes[7:]) {
		t.Errorf("a wrong response of %d bytes", len(body))
	}
	testwait.Until(t, "the loan is returned", l.isReturned)
}

func TestARecallEndsAConnectionThatDoesNotRead(t *testing.T) {
	s, _, l := serveLoan(t)
	recall := <-l.recall
	testwait.Until(t, "the response has begun", func() bool { return s.Stats().Listeners[0].BytesOut.Load() > 0 })
	if l.isReturned() {
		t.Fatal("returned before it was sent")
	}
	recall()
	testwait.Until(t, "the loan is returned", l.isReturned)
	s.log.Await(t, "remote records")
}
