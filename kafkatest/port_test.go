package kafkatest

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

// The system gives ports from 32768 up to any socket, and other nodes skip a port that is bound for UDP.
func TestANodeKeepsItsPortWhileItIsDown(t *testing.T) {
	started := Start(t)
	opened := startFor(t, nil, Open)
	if err := errors.Join(started.Stop(), opened.Crash()); err != nil {
		t.Fatal(err)
	}
	for name, n := range map[string]*Node{"Start": started, "Open": opened} {
		if netip.MustParseAddrPort(n.Addr()).Port() >= 32768 {
			t.Errorf("%s: the system can give %s to another socket", name, n.Addr())
		}
		if marker, err := net.ListenPacket("udp", n.Addr()); err == nil {
			t.Errorf("%s: another node can choose %s (closed: %v)", name, n.Addr(), marker.Close())
		}
	}
}
