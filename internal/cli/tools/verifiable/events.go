package verifiable

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"
)

// eventLog prints events as lines of JSON. It is safe for concurrent use.
type eventLog struct {
	stop context.CancelFunc // ends the tool when a write fails
	mu   sync.Mutex
	out  *json.Encoder // guarded by mu
	err  error         // guarded by mu
}

// newEventLog also returns a context that ends when the output fails.
func newEventLog(ctx context.Context, out io.Writer) (*eventLog, context.Context) {
	l := &eventLog{out: json.NewEncoder(out)}
	l.out.SetEscapeHTML(false)
	ctx, l.stop = context.WithCancel(ctx)
	return l, ctx
}

// print writes a struct that begins with an eventHead. After a failure it writes nothing.
func (l *eventLog) print(event any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return
	}
	if err := l.out.Encode(event); err != nil {
		l.err = fmt.Errorf("cannot write to standard output: %w", err)
		l.stop()
	}
}

// failure returns the error of the first write that failed.
func (l *eventLog) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

type eventHead struct {
	Timestamp int64  `json:"timestamp"` // ms
	Name      string `json:"name"`
}

func head(name string) eventHead { return eventHead{time.Now().UnixMilli(), name} }

// textOf keeps null apart from the empty string.
func textOf(b []byte) *string {
	if b == nil {
		return nil
	}
	return new(string(b))
}
