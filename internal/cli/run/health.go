package run

import (
	"context"

	"barnabas/internal/cli/health"
	"barnabas/internal/node"
)

// nodeStatus returns the source of a node's status for barnabas health.
func nodeStatus(n node.Running) func() health.Status {
	return func() health.Status {
		readiness, working := n.Health()
		text := "server: " + readiness.State
		if readiness.WaitingFor != "" {
			text += "; waiting for " + readiness.WaitingFor
		}
		return health.Status{Ready: readiness.Ready, Working: working, Text: text}
	}
}

// serviceStatus is nodeStatus for a service that has become ready, and that stops when ctx ends.
func serviceStatus(ctx context.Context, name string) func() health.Status {
	return func() health.Status {
		if ctx.Err() != nil {
			return health.Status{Text: name + ": stopping"}
		}
		return health.Status{Ready: true, Text: name + ": serving"}
	}
}
