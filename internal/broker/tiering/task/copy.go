package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
)

const (
	// abandonedAge is the age at which a sweep deletes an unfinished upload. An uploader gives up
	// after half of it, so that the two never meet.
	abandonedAge  = 24 * time.Hour
	maxUploadTime = abandonedAge / 2
	// cleanupTimeout bounds the removal of what a failed upload has left.
	cleanupTimeout = 30 * time.Second
	// maxUnsettled limits copier.unsettled.
	maxUnsettled = 64
)

// copier is the state of a partition's uploads.
type copier struct {
	synced session
	// storeFailed is set while the last upload has failed in the store.
	storeFailed bool
	// uploaded is a segment whose objects are complete, and whose end may not be recorded yet.
	uploaded *attempt
	// unsettled are the latest uploads that have neither finished nor been removed by this broker.
	unsettled []remotelog.Segment
}

// attempt is an upload, and the leadership in which it began.
type attempt struct {
	segment remotelog.Segment
	session session
}

// Copy is the round that uploads the next segment that is due.
func (p *Partition) Copy(ctx context.Context) (time.Time, error) {
	r, err := p.beginAsLeader(ctx, &p.copier.synced)
	if err != nil {
		return time.Time{}, err
	}
	// A store that refuses deletions must not stop uploads.
	unremoved := p.removeLateObjects(ctx, r.shard)
	if !r.view.Leads {
		return time.Time{}, unremoved
	}
	if p.copier.uploaded != nil {
		return p.w.o.Now(), p.finish(ctx, r)
	}
	plan := p.plan(r)
	if plan.Upload == nil {
		return timeOf(plan.Deadline), unremoved
	}
	err = p.checkBeforeUpload(ctx, r)
	if err == nil {
		err = p.upload(ctx, r, *plan.Upload)
	}
	if err != nil && ctx.Err() == nil {
		p.count(Counts{CopyErrors: 1})
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("segment %d: %w", plan.Upload.Start, err)
	}
	return p.w.o.Now(), p.finish(ctx, r)
}

func (p *Partition) checkBeforeUpload(ctx context.Context, r round) error {
	if err := p.w.claim.rivalError(); err != nil {
		return err
	}
	if err := p.w.checkProgress(ctx, r.shard); err != nil {
		return err
	}
	if err := p.checkStore(ctx, r); err != nil {
		return err
	}
	// Each attempt adds records that stay forever. While the store refuses writes, none is made.
	if p.copier.storeFailed {
		return p.w.WriteMarker(ctx)
	}
	return nil
}

// upload records the beginning of an upload and writes its objects.
func (p *Partition) upload(ctx context.Context, r round, s remotelog.Segment) error {
	u, err := r.replica.Open(r.view.LeaderEpoch, s.Start)
	if err != nil {
		return err
	}
	defer u.Release()
	s.ID, err = kafka.RandomUUID(p.w.o.Random)
	if err != nil {
		return err
	}
	s.Broker = p.w.o.Broker
	s.EventTimestamp = p.w.nowMs()
	s.TxnIndexEmpty = len(u.Indexes.Txn) == 0
	value, err := catalog.EncodeSegment(s)
	if err != nil {
		return err
	}
	if err := p.w.append(ctx, r.shard, [][]byte{value}); err != nil {
		return err
	}
	p.count(Counts{Copies: 1})
	earlier := p.copier.unsettled
	p.copier.unsettled = append(earlier[max(0, len(earlier)-maxUnsettled+1):], s)
	err = p.w.o.Bucket.Upload(ctx, s, u, p.w.o.Throttle)
	if errors.Is(err, bucket.ErrBadSegment) {
		r.replica.ReportDamage(s.Start)
	}
	p.copier.storeFailed = err != nil
	if err != nil {
		p.discard(r.shard, s)
		return err
	}
	p.count(Counts{CopiedBytes: int64(s.Size)})
	p.markVerified(s)
	p.copier.uploaded = &attempt{segment: s, session: p.copier.synced}
	if !r.stillLeads() {
		p.copier.uploaded = nil
		p.discard(r.shard, s)
	}
	return nil
}

// finish records the end of the upload whose objects are complete. After an error the next round
// tries again, so that a change of the metadata's leader does not cost a second upload.
func (p *Partition) finish(ctx context.Context, r round) error {
	a := p.copier.uploaded
	if a == nil {
		return nil
	}
	age := p.w.o.Now().Sub(time.UnixMilli(a.segment.EventTimestamp))
	if a.session != p.copier.synced || age > maxUploadTime {
		// An earlier record of the end may yet be committed, so the objects stay. They are deleted
		// once another upload covers them.
		p.copier.uploaded = nil
		return nil
	}
	if err := p.w.record(ctx, r.shard, remotelog.CopyFinished, a.segment); err != nil {
		return err
	}
	p.copier.uploaded = nil
	return p.removeLateObjects(ctx, r.shard)
}

// removeLateObjects removes the objects of this broker's uploads whose deletion another broker has
// begun. That deletion may have missed the objects that came later, and no record would name them.
func (p *Partition) removeLateObjects(ctx context.Context, shard *Shard) error {
	for _, s := range slices.Clone(p.copier.unsettled) {
		var known bool
		var recorded remotelog.Segment
		shard.read(func(c *catalog.Catalog) { recorded, known = c.Get(p.id, s.ID) })
		switch {
		case known && recorded.State == remotelog.CopyStarted:
			continue
		case known && recorded.State == remotelog.CopyFinished:
		case shard.Loss() == nil:
			if err := p.w.o.Bucket.Delete(ctx, s); err != nil {
				return err
			}
		}
		p.settle(s)
	}
	return nil
}

func (p *Partition) settle(s remotelog.Segment) {
	p.copier.unsettled = slices.DeleteFunc(p.copier.unsettled, func(other remotelog.Segment) bool { return other.ID == s.ID })
}

// discard deletes an upload whose end was never sent. No replica can rely on it, so its objects go
// even if the deletion cannot be recorded. Expire or Sweep completes the deletion after the quiet
// period, and repeats whatever fails here.
func (p *Partition) discard(shard *Shard, s remotelog.Segment) {
	ctx, cancel := context.WithTimeout(p.w.o.Lifetime, cleanupTimeout)
	defer cancel()
	begun := p.w.record(ctx, shard, remotelog.DeleteStarted, s)
	removed := p.w.o.Bucket.Delete(ctx, s)
	if removed == nil {
		p.settle(s)
	}
	if begun == nil && removed == nil && p.w.o.QuietPeriod == 0 {
		_ = p.w.record(ctx, shard, remotelog.DeleteFinished, s)
	}
}
