package journal

import (
	"context"
	"errors"
	"iter"
	"maps"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// ReadUncommitted is Read for a caller that decides the transactions itself. It yields every stored
// batch, with the markers and the records of open and aborted transactions.
func (r *Reader) ReadUncommitted(ctx context.Context, p state.Point, from map[state.PartitionID]kafka.Offset) iter.Seq2[[]Records, error] {
	return func(yield func([]Records, error) bool) {
		read := reading{reader: r, objects: r.objects, point: p, next: maps.Clone(from), uncommitted: true, yield: yield, onLoss: failOnLoss}
		err := r.withView(ctx, func(v *view) error { return read.readAll(ctx, v) })
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}
