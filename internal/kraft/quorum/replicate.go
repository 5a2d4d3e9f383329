package quorum

import (
	"fmt"
	"log/slog"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/record"
)

// replicate appends and syncs the leader's batches. Invalid batches and a full disk make
// the follower fetch again later; any other error of the disk is fatal.
func (q *Quorum) replicate(raw []byte) error {
	batches, size, err := q.log.CheckFetched(q.machine.Epoch(), raw)
	if err != nil {
		q.logLimited(slog.LevelError, "rejected invalid records from the leader of the metadata quorum", "", "leader", q.machine.LeaderID(), "error", err)
		q.machine.Reject(q.opts.Now())
		return nil
	}
	if len(batches) > 0 {
		lack := q.log.AppendFollower(q.machine.Epoch(), raw[:size])
		if lack != nil && (!vfs.IsFull(lack) || !q.log.Usable()) {
			return fmt.Errorf("appending at offset %d: %w", batches[0].BaseOffset(), lack)
		}
		end := q.log.LogEnd()
		q.traffic.Fetched.Add(int64(end - batches[0].BaseOffset()))
		if err := q.log.LearnVoters(slices.DeleteFunc(batches, func(b record.Batch) bool { return b.BaseOffset() >= end })); err != nil {
			return err
		}
		if err := q.flush(); err != nil {
			return err
		}
		if lack != nil {
			q.setSpace(none, lack)
			q.machine.Reject(q.opts.Now())
		} else {
			q.look()
		}
	}
	q.machine.Replicated()
	return nil
}
