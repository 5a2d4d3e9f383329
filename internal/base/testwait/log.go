package testwait

import (
	"strings"
	"sync"
	"testing"
)

// Log collects what the code under test writes, such as a node's log or a command's output. It is safe
// for concurrent use, and its zero value is empty.
type Log struct {
	mu   sync.Mutex
	text strings.Builder // guarded by mu
}

// Write appends p. It never fails.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns what has been written so far. A check of that text is only reliable once the writers
// have stopped or settled; until then, use Await.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Await waits until the log has all the wanted parts, and returns its text.
func (l *Log) Await(t testing.TB, wanted ...string) string {
	t.Helper()
	return Contains(t, l.String, wanted...)
}
