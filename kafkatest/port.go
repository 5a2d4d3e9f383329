package kafkatest

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/ports"
	"barnabas/internal/node"
)

const (
	bindRetries = 20
	bindBackoff = 100 * time.Millisecond
)

// holdPort keeps other nodes off a port until the test ends. Stop releases the node's reservation,
// because it must leave no descriptor, but the test may restart the node.
func holdPort(t testing.TB, at netip.AddrPort) {
	t.Helper()
	end, err := ports.Hold(at)
	if err != nil {
		t.Logf("kafkatest: another node may take the port while this one is stopped: %v", err)
		return
	}
	t.Cleanup(func() {
		if err := end(); err != nil {
			t.Errorf("kafkatest: %v", err)
		}
	})
}

// startOnPorts starts a node, and retries while one of the given addresses is in use. A child process
// of the test has a copy of each listener from its fork to its exec, so a port can outlive its Close.
func startOnPorts(o node.Options, addresses ...string) (server, error) {
	for retries := 0; ; retries++ {
		started, err := node.Start(o)
		if err == nil {
			return started, nil
		}
		if retries == bindRetries || !isInUse(err, addresses) {
			return nil, err
		}
		o.Log.Warn("the node's port is still in use; retrying", "error", err)
		time.Sleep(bindBackoff)
	}
}

func isInUse(err error, addresses []string) bool {
	var bind *net.OpError
	return errors.As(err, &bind) && errors.Is(bind, syscall.EADDRINUSE) && slices.Contains(addresses, bind.Addr.String())
}
