package quorum

import (
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// deliver brings the listener up to the high watermark. Batches just written need
// not be read again.
func (q *Quorum) deliver(written []record.Batch) error {
	hw := q.machine.HighWatermark()
	if hw == kafka.NoOffset || hw <= q.delivered {
		return nil
	}
	q.log.SetHighWatermark(hw)
	q.countCommitted(hw)
	if q.delivered == kafka.NoOffset {
		if err := q.loadSnapshot(); err != nil {
			return err
		}
	}
	if len(written) > 0 && written[0].BaseOffset() == q.delivered && written[len(written)-1].NextOffset() == hw {
		return q.committed(written)
	}
	_, err := q.log.Read(q.delivered, hw, q.committed)
	return err
}

func (q *Quorum) committed(batches []record.Batch) error {
	if err := q.listener.Committed(batches); err != nil {
		return fmt.Errorf("committed records from offset %d: %w", batches[0].BaseOffset(), err)
	}
	q.delivered = batches[len(batches)-1].NextOffset()
	q.noteCommitted(batches[len(batches)-1])
	return nil
}

// loadSnapshot begins the listener's knowledge: with the latest snapshot if there
// is one, else with an empty log.
func (q *Quorum) loadSnapshot() error {
	id, ok := q.log.LatestSnapshot()
	if !ok {
		q.delivered = q.log.LogStart()
		return nil
	}
	if err := q.log.ReadSnapshot(id, q.listener.LoadSnapshot); err != nil {
		return err
	}
	q.delivered = id.EndOffset
	return nil
}

// reportLeader notifies the listener of a new leader or epoch. This node counts as the
// leader, and takes appends, once it has committed a record of its epoch (invariant 3).
func (q *Quorum) reportLeader() {
	c := LeaderChange{Epoch: q.machine.Epoch(), LeaderID: q.machine.LeaderID(), IsLeader: q.machine.Established()}
	if c.LeaderID == q.opts.NodeID && !c.IsLeader {
		c.LeaderID = kafka.NoBroker
	}
	before := q.reported
	if c == before {
		return
	}
	q.reported = c
	if c.IsLeader {
		c.NextOffset = q.delivered
		q.mu.Lock()
		q.accepting = true
		q.mu.Unlock()
	}
	if c.LeaderID != kafka.NoBroker {
		q.opts.Logger.Info("leader of the metadata quorum", "epoch", c.Epoch, "leader", c.LeaderID)
	} else if before.LeaderID != kafka.NoBroker {
		q.opts.Logger.Info("the metadata quorum has no leader", "epoch", c.Epoch)
	}
	q.listener.LeaderChanged(c)
}
