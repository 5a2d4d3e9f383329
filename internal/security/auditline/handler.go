package auditline

import (
	"context"
	"io"
	"log/slog"
	"strconv"
	"sync"
	"time"
)

// message is that of a record whose only attribute is a line.
const message = "audit"

// line is a whole line. A handler other than that of NewTextHandler writes it as a quoted value.
type line []byte

// Log writes an event of a service, whose name is ASCII, to its log. It ignores the log's level, so that
// a change of the level cannot hide a change.
func Log(ctx context.Context, log *slog.Logger, service string, e Event) error {
	object, err := e.Encode()
	if err != nil {
		return err
	}
	now := time.Now()
	record := slog.NewRecord(now, slog.LevelInfo, message, 0)
	record.AddAttrs(slog.Any("line", line(Append(nil, now, `"service":`+strconv.Quote(service), object))))
	return log.Handler().Handle(ctx, record)
}

// NewTextHandler is slog.NewTextHandler, except that it writes the lines of Log as they are.
func NewTextHandler(w io.Writer, options *slog.HandlerOptions) slog.Handler {
	out := &lockedWriter{w: w}
	return textHandler{Handler: slog.NewTextHandler(out, options), out: out}
}

type textHandler struct {
	slog.Handler
	out io.Writer
}

func (h textHandler) Handle(ctx context.Context, record slog.Record) error {
	if record.Message == message {
		for attr := range record.Attrs {
			if whole, ok := attr.Value.Any().(line); ok {
				_, err := h.out.Write(whole)
				return err
			}
		}
	}
	return h.Handler.Handle(ctx, record)
}

func (h textHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return textHandler{Handler: h.Handler.WithAttrs(attrs), out: h.out}
}

func (h textHandler) WithGroup(name string) slog.Handler {
	return textHandler{Handler: h.Handler.WithGroup(name), out: h.out}
}

// lockedWriter keeps the two kinds of lines from interleaving.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}
