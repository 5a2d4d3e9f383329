package load

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// fullListener returns an address whose accept queue is full, like that of a frozen broker.
// Linux neither completes nor refuses a connection to it.
func fullListener(t *testing.T) string {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	raw, err := l.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), 1) })
	if err := errors.Join(err, listenErr); err != nil {
		t.Fatal(err)
	}
	for {
		c, err := net.DialTimeout("tcp", l.Addr().String(), time.Second)
		if os.IsTimeout(err) {
			return l.Addr().String()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
	}
}

func TestProbeLeavesABrokerWithAFullAcceptQueue(t *testing.T) {
	frozen := fullListener(t)
	p := &Probe{brokers: []string{frozen}}
	for name, step := range map[string]func(){
		"metadata": func() { p.findLeader(frozen, 0) },
		"produce":  func() { p.write(frozen, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			done := make(chan struct{})
			go func() {
				defer close(done)
				step()
			}()
			select {
			case <-done:
			case <-time.After(patience / 4):
				t.Error("the probe still waits for a connection")
			}
		})
	}
}
