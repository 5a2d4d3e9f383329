package network

import (
	"net"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

func TestProtectedListenerIgnoresTheLimitsOfTheServer(t *testing.T) {
	limits := NoLimits()
	limits.MaxConnections = 1
	limits.CreationRate = 0
	s := start(t, echoAll, func(o *Options) {
		o.Limits = &limits
		o.Now = func() time.Time { return time.Unix(1, 0) } // each connection would wait a second longer
		o.Listeners = append(o.Listeners, o.Listeners[0])
		o.Listeners[1].Name, o.Listeners[1].Protected = "NODES", true
	})
	for i := range int32(10) { // there is no client whose place they could take
		conn, err := net.Dial("tcp", s.Addr("NODES").String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if err := conn.SetDeadline(time.Now().Add(testwait.Limit)); err != nil {
			t.Fatal(err)
		}
		node := &client{Conn: conn, t: t}
		node.send(frame(i, metadata()))
		if id, _ := node.receive(); id != i {
			t.Errorf("response to %d, want %d", id, i)
		}
	}
	if wait := s.quota.delay(s.listeners[1], s.options.Now()); wait != 0 {
		t.Errorf("the next connection waits for %v", wait)
	}
}

func TestPrioritizedConnectionDoesNotWaitForClientsMemory(t *testing.T) {
	b := NewBudget(1 << 20)
	s := start(t, func(c *Conn, run []*Request) {
		c.Prioritize()
		echoAll(c, run)
	}, func(o *Options) { o.Budget = b })
	follower := s.dial(t)
	follower.send(frame(1, metadata()))
	follower.receive()

	clients := b.Open()
	if err := clients.Take(3<<20, nil); err != nil { // as the debtor, and closing the small reserve
		t.Fatal(err)
	}
	other := s.dial(t)
	other.send(frame(2, metadata()))
	testwait.Until(t, "a client waits for memory", func() bool { return b.Waiting() == 1 })

	follower.send(frame(3, produce(200_000)))
	if id, _ := follower.receive(); id != 3 || b.Waiting() != 1 {
		t.Errorf("response to %d; %d wait", id, b.Waiting())
	}
	clients.Return(3 << 20)
	other.receive()
}
