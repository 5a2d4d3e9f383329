package fetchserver

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"barnabas/internal/protocol/kafka"
)

const (
	// refusalLogInterval is the time between two log lines about the same refusal, and
	// maxRefusalsLogged bounds the different refusals logged within that time.
	refusalLogInterval = time.Minute
	maxRefusalsLogged  = 64
)

// The reasons for which a follower's fetch is refused.
const (
	wrongCluster = "it belongs to another cluster"
	staleBroker  = "its broker epoch is older than the registered one"
	staleLeader  = "its leader epoch is older than the partition's"
	notAssigned  = "it is not a replica of the partition"
)

// refusalLog has the time at which each refusal was last logged.
type refusalLog struct {
	mu     sync.Mutex
	logged map[refusal]time.Time // guarded by mu
}

// refusal is a reason for which a broker's fetch is refused.
type refusal struct {
	replica kafka.BrokerID
	reason  string
}

// logRefusal logs a refused follower fetch, once a minute for each broker and reason.
func (srv *Server) logRefusal(level slog.Level, r refusal, code kafka.ErrorCode, about ...any) {
	now := srv.opts.Now()
	l := &srv.refusals
	l.mu.Lock()
	if len(l.logged) == maxRefusalsLogged {
		maps.DeleteFunc(l.logged, func(_ refusal, at time.Time) bool { return now.Sub(at) >= refusalLogInterval })
	}
	last, known := l.logged[r]
	due := (known && now.Sub(last) >= refusalLogInterval) || (!known && len(l.logged) < maxRefusalsLogged)
	if due {
		l.logged[r] = now
	}
	l.mu.Unlock()
	if due {
		about = append([]any{"replica", r.replica, "reason", r.reason, "error", code.String()}, about...)
		srv.opts.Log.Log(context.Background(), level, "refused a follower's fetch", about...)
	}
}
