package journal

import (
	"context"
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
		read.run(ctx, read.readAll)
	}
}
