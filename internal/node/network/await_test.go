package network

import (
	"net"
	"testing"

	"barnabas/internal/base/testwait"
)

func TestAHeldRequestLeavesTheGoroutineWithTheClient(t *testing.T) {
	held := make(chan *Request, 2)
	s := start(t, func(_ *Conn, run []*Request) { held <- run[0] }, nil)
	c := s.dial(t)
	c.send(frame(1, metadata()))
	first := <-held
	testwait.Until(t, "the goroutine waits for the client", func() bool {
		return anyConnection(s, func(c *Conn) bool { return c.parked && c.head != nil })
	})
	if balance := first.conn.account.Balance(); balance != first.charge {
		t.Errorf("the connection holds %d bytes, and its request %d", balance, first.charge)
	}

	// Neither the next request nor the end of the client's side gets ahead of the response.
	c.send(frame(2, metadata()))
	if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the goroutine waits for the response", func() bool { return anyConnection(s, func(c *Conn) bool { return c.waiting }) })
	if len(held) > 0 {
		t.Fatal("the second request is served before the first has its response")
	}
	echo(first)
	echo(<-held)
	for want := range int32(2) {
		if id, _ := c.receive(); id != want+1 {
			t.Fatalf("the response to %d, want %d", id, want+1)
		}
	}
	c.closed()
}
