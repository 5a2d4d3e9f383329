package node

import (
	"context"
	"net/netip"

	"barnabas/internal/node/adminhttp"
)

// Running is what a command needs of a Node. A package that names Node compiles the generic
// types of all its parts again (docs/design/build-time.md).
type Running interface {
	ClusterID() string
	Address(listener string) netip.AddrPort
	AdminAddress() netip.AddrPort
	AdminUsesTLS() bool
	LogsOpen() (open, all int64)
	Health() (readiness adminhttp.Readiness, working bool)
	Serving() <-chan struct{}
	Failed() <-chan struct{}
	Failure() error
	Stop(ctx context.Context) error
}

// StartRunning is Start for a command.
func StartRunning(o Options) (Running, error) {
	n, err := Start(o)
	if err != nil {
		return nil, err
	}
	return n, nil
}
