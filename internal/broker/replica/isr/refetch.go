package isr

import "barnabas/internal/protocol/kafka"

// Refetches reports whether a follower's last fetch had the same offset, although the log had
// records there at the time. The owner must call it before Fetched, which replaces the last fetch.
func (l *Leader) Refetches(id kafka.BrokerID, offset kafka.Offset) bool {
	f := l.follower(id)
	return f != nil && f.logEnd == offset && offset < f.leaderEndAtLastFetch
}
