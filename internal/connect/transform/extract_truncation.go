package transform

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/truncation"
)

// extraction applies ExtractField to keys or to values. With it, users take the row out of a change event. The event of a
// truncation has no row and no key. Later steps would take what remains for a bad record, which errors.tolerance skips.
type extraction struct {
	confine.Harmless
	extractField
	part        func(*connect.Record) *connect.Value
	truncations truncation.Mode
	// log is nil outside of a task.
	log *slog.Logger
}

func (e *extraction) SetLog(log *slog.Logger) { e.log = log }

func (e *extraction) Define(k *connect.Keys) {
	e.extractField.Define(k)
	e.truncations.Define(k)
}

func (e *extraction) Apply(ctx context.Context, r *connect.Record) (bool, error) {
	part := e.part(r)
	v, err := e.rewrite(r, *part)
	if err != nil {
		return false, err
	}
	if !v.IsNull() || !isTruncation(*part) {
		*part = v
		return true, nil
	}
	if err := e.truncations.Check(); err != nil {
		return false, fmt.Errorf("the event of a truncation has nothing to extract: %w on this transform; with skipped.operations=t, the source writes no more such events", err)
	}
	cmp.Or(e.log, slog.Default()).WarnContext(ctx, droppedTruncation, "topic", r.Topic)
	return false, nil
}

// isTruncation reports whether a value, with or without a schema, is the change event of a truncation.
func isTruncation(v connect.Value) bool {
	op, _ := v.Get("op")
	source, _ := v.Get("source")
	return op.Type() == connect.String && op.Text() == "t" && (isEnvelope(v) || isMetadata("source", source))
}
