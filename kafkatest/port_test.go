package kafkatest

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"barnabas/internal/base/ports"
)

// The system gives ports from 32768 up to any socket, and other nodes skip a port that is held, or bound for UDP.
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
	}
	if marker, err := net.ListenPacket("udp", opened.Addr()); err == nil {
		t.Errorf("Open: another node can choose %s (closed: %v)", opened.Addr(), marker.Close())
	}
	if ports.CheckHold(started.client) == nil {
		t.Errorf("Start: another node can choose %s", started.Addr())
	}
}

func TestAStoppedNodeOfATestKeepsNoDescriptor(t *testing.T) {
	if err := ports.Check("127.0.0.1:0"); err != nil { // the runtime opens its poller
		t.Fatal(err)
	}
	before := openDescriptors(t)
	if err := Start(t).Stop(); err != nil {
		t.Fatal(err)
	}
	if now := openDescriptors(t); now > before {
		t.Errorf("%d descriptors, at first %d", now, before)
	}
}

// portHolder is a log destination that gives up its port once a node waits for it.
type portHolder struct{ listener net.Listener }

func (h *portHolder) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("port is still in use")) {
		return len(line), h.listener.Close()
	}
	return len(line), nil
}

// The holder stands for a child process of the test, which has a copy of each listener until it calls exec.
func TestRestartWaitsForAPortThatIsBrieflyInUse(t *testing.T) {
	t.Parallel()
	holder := &portHolder{}
	n := Start(t, Topic("a", 1), Logger(slog.New(slog.NewTextHandler(holder, nil))))
	produce(t, n, "a", "kept")
	if err := n.Crash(); err != nil {
		t.Fatal(err)
	}
	var err error
	holder.listener, err = net.Listen("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Restart(); err != nil {
		t.Fatal(errors.Join(err, holder.listener.Close()))
	}
	if got := consume(t, n, "a", 1); got[0] != "kept" {
		t.Errorf("read %q after the restart", got)
	}
}

func TestRestartReportsAPortThatStaysInUse(t *testing.T) {
	t.Parallel()
	n := Start(t)
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	other, err := net.Listen("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(n.Restart(), other.Close()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("Restart returned %v", err)
	}
}
