package move

import (
	"errors"
	"sync/atomic"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
)

const (
	// moveChunk is how many bytes one step of a move copies.
	moveChunk = 1 << 20
	// movePoll is how often a move that waits looks again.
	movePoll = 20 * time.Millisecond
	// swapChunks bounds what is copied under the append lock. If more is left, the swap
	// is tried again later.
	swapChunks = 8
)

var errMoveOffline = errors.New("the replica or the destination is offline")

// Move takes a replica to another log directory of this broker (KIP-113, KIP-858):
//
//  1. It copies the log to a future replica until that has caught up, and syncs it.
//  2. It assigns the replica to the destination at the controller, and keeps copying until
//     the metadata shows that.
//  3. Under the append lock it copies the rest and swaps the logs.
//
// The partition serves from the source until step 3, whether it leads or follows.
type Move struct {
	mover          *Mover
	p              Partition
	source, target *logmanager.Dir
	future         *logmanager.Future

	assigning atomic.Bool // step 2 has begun
	synced    bool        // the copy was synced after the controller confirmed; owned by run

	cancel chan struct{} // closed to end the move early
	done   chan struct{} // closed when run has returned
}

// Target is the directory that the replica moves to.
func (mv *Move) Target() *logmanager.Dir { return mv.target }

// Assigning reports whether step 2 has begun, from which on the metadata should name Target.
func (mv *Move) Assigning() bool { return mv.assigning.Load() }

// Copied is what the future replica has now.
func (mv *Move) Copied() *commitlog.Snapshot { return mv.future.Snapshot() }

// run steps the move until it is finished, fails, is canceled or the node stops.
func (mv *Move) run() {
	defer close(mv.done)
	for {
		moved, err := mv.work()
		switch {
		case moved:
			mv.mover.end(mv)
			mv.mover.opts.Log.Info("moved a replica to another log directory", mv.attributes()...)
			return
		case err != nil:
			mv.fail(err)
			return
		}
		mv.future.Idle()
		if !mv.sleep(movePoll) {
			return
		}
	}
}

// work takes one of the copy slots and steps until there is nothing to copy.
func (mv *Move) work() (moved bool, err error) {
	moves := mv.mover
	select {
	case moves.slots <- struct{}{}:
		defer func() { <-moves.slots }()
	case <-mv.cancel:
		return false, nil
	}
	for more := true; more && !moved && err == nil; {
		rate := mv.mover.opts.Config().Logs.MoveBytesPerSecond
		moves.throttle.SetRate(rate)
		delay := moves.throttle.Delay(mv.mover.opts.Now())
		if !mv.sleep(min(delay, 5*movePoll)) { // a new rate takes effect soon
			break
		}
		if delay == 0 {
			more, moved, err = mv.step(int(min(moveChunk, max(rate, 1))))
		}
	}
	return moved, err
}

// sleep returns false if the move was canceled.
func (mv *Move) sleep(d time.Duration) bool {
	if d > 0 {
		chans.Sleep(mv.cancel, d)
	}
	return !chans.IsClosed(mv.cancel)
}

// step does one piece of the move and does not wait. more says that the next step can follow
// at once.
func (mv *Move) step(maxBytes int) (more, moved bool, err error) {
	r := mv.p.Role()
	switch {
	case (!r.Opening && !r.Online) || !mv.target.Online():
		return false, false, errMoveOffline
	case r.Opening:
		return false, false, nil
	}
	bytes, caughtUp, err := mv.future.Copy(r.Log, maxBytes)
	mv.mover.throttle.Record(mv.mover.opts.Now(), int64(bytes))
	switch {
	case err != nil || !caughtUp:
		return bytes > 0, false, err
	case !mv.assigning.Load():
		if err := mv.future.Sync(); err != nil {
			return false, false, err
		}
		mv.assigning.Store(true)
		mv.p.ReportDirectory()
		return true, false, nil
	case !mv.p.AssignedTo(mv.target):
		return false, false, nil
	case !mv.synced:
		mv.synced = true
		return true, false, mv.future.Sync()
	}
	moved, err = mv.swap()
	return false, moved, err
}

// swap makes the future replica the partition's log, unless too much is left to copy.
func (mv *Move) swap() (moved bool, err error) {
	var commitErr error
	moved, err = mv.p.Swap(mv.target, mv.promoteLocked, func(old Role) {
		commitErr = mv.future.Commit(mv.p.StoredIn(mv.target), old.DeleteDelay)
	})
	if !moved {
		return false, err
	}
	mv.mover.opts.ForgetCleaning(mv.p.StoredIn(mv.source))
	if commitErr != nil {
		mv.source.Fail("delete a replica that has moved", mv.p.ID().TopicPartition(), commitErr)
	}
	return true, nil
}

// promoteLocked copies the rest and returns the new log, or nil if it has not caught up.
func (mv *Move) promoteLocked(r Role) (*commitlog.Log, error) {
	// A directory that fails after this check abandons its replicas after the swap.
	if !r.Online || !r.Log.Usable() || !mv.source.Online() || !mv.target.Online() {
		return nil, errMoveOffline
	}
	for range swapChunks {
		bytes, caughtUp, err := mv.future.Copy(r.Log, moveChunk)
		mv.mover.throttle.Record(mv.mover.opts.Now(), int64(bytes))
		if err != nil {
			return nil, err
		}
		if caughtUp {
			return mv.future.Promote(r.Log, r.Config)
		}
	}
	return nil, nil
}

// fail gives the move up. The replica stays where it is.
func (mv *Move) fail(err error) {
	failDirectory(mv.p.ID().TopicPartition(), err)
	mv.mover.opts.Log.Error("cannot move a replica to another log directory; the move is canceled", append(mv.attributes(), "error", err)...)
	mv.discard()
}

// discard deletes the future replica and takes back the assignment.
func (mv *Move) discard() {
	mv.target.Remove(mv.p.StoredIn(mv.target))
	mv.future.Discard()
	mv.mover.end(mv)
}

// failDirectory takes the directory offline that an error of a move belongs to, if any.
func failDirectory(tp kafka.TopicPartition, err error) {
	var disk *logmanager.DiskError
	if errors.As(err, &disk) && !vfs.IsFull(err) {
		disk.Dir.Fail("move a replica", tp, err)
	}
}

func (mv *Move) attributes() []any {
	return []any{"partition", mv.p.ID().TopicPartition().String(), "from", mv.source.Path(), "to", mv.target.Path()}
}
