package store

import (
	"context"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/services/registry/catalog"
)

// repairPause is the time after a repair that failed or was not allowed.
const repairPause = time.Minute

func (s *Store) requestRepair() {
	select {
	case s.unsettled <- struct{}{}:
	default:
	}
}

// keepRepaired writes the records of catalog.Snapshot.Repairs until ctx ends.
func (s *Store) keepRepaired(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-s.unsettled:
		}
		// The snapshot can be in the middle of a transaction that needs no repair as a whole.
		if len(s.Snapshot().Repairs()) == 0 {
			continue
		}
		var records []catalog.Record
		err := s.Change(ctx, func(state *catalog.Snapshot, _ func(string) int32) ([]catalog.Record, error) {
			records = state.Repairs()
			if s.config.ReadOnly {
				return nil, nil
			}
			return records, nil
		})
		switch {
		case ctx.Err() != nil || (err == nil && len(records) == 0):
		case s.config.ReadOnly:
			s.config.Log.Warn("compaction can bring back deleted records of the schemas topic; an instance with leader.eligibility=true repairs that",
				"topic", s.config.Topic)
			return
		case err != nil:
			s.config.Log.Warn("compaction can bring back deleted records of the schemas topic, and the repair has failed", "topic", s.config.Topic, "error", err)
			retry.Sleep(ctx, repairPause)
			s.requestRepair()
		default:
			s.config.Log.Info("wrote records that keep compaction from changing the registry", "topic", s.config.Topic, "records", len(records))
			s.requestRepair()
		}
	}
}
