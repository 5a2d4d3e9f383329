package kafkatest

import (
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	"barnabas/internal/node"
)

const (
	bindRetries = 20
	bindBackoff = 100 * time.Millisecond
)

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
