package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	// maxVerified bounds the requests of one round, so that partitions take turns.
	maxVerified = 64
	// reenableGrace is longer than a sweep can take from its look at the image to its record.
	reenableGrace = time.Minute
)

// ErrNotInStore means that this broker's store lacks a segment that the metadata has as finished.
var ErrNotInStore = errors.New("this broker's store lacks a segment that was uploaded")

// Reenabled says when this broker saw the topic's tiering turned on again. A sweep may be about to
// delete the earlier segments, so they do not count as Covered for a while.
func (p *Partition) Reenabled(at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reenabled = at
}

// Verify is the round that looks for the manifests of the segments whose offsets are still local.
func (p *Partition) Verify(ctx context.Context) (time.Time, error) {
	r, err := p.begin()
	if err != nil {
		return time.Time{}, err
	}
	h := r.view.History
	segments, err := p.w.o.Catalogs.Segments(h, h.LocalStart)
	if err != nil {
		return time.Time{}, err
	}
	p.mu.Lock()
	maps.DeleteFunc(p.verified, func(_ kafka.UUID, last kafka.Offset) bool { return last < h.LocalStart })
	reenabled := p.reenabled
	p.mu.Unlock()
	segments = slices.DeleteFunc(segments, p.isVerified)
	for _, s := range segments[:min(len(segments), maxVerified)] {
		if trusted := reenabled.Add(reenableGrace); s.EventTimestamp <= reenabled.UnixMilli() && p.w.o.Now().Before(trusted) {
			return trusted, nil
		}
		if err := p.verify(ctx, s); err != nil {
			return time.Time{}, fmt.Errorf("the local segments from offset %d on are kept: %w", max(s.Start, h.LocalStart), err)
		}
		p.markVerified(s)
	}
	if len(segments) > maxVerified {
		return p.w.o.Now(), nil
	}
	return time.Time{}, nil
}

func (p *Partition) verify(ctx context.Context, s remotelog.Segment) error {
	_, err := p.w.o.Bucket.Manifest(ctx, s)
	if errors.Is(err, objectstore.ErrNotFound) {
		return fmt.Errorf("%w by broker %d; all brokers need the same bucket or root and the same rsm.config.key.prefix: %w", ErrNotInStore, s.Broker, err)
	}
	return err
}

// checkStore fails if the partition has remote segments and this broker's store has neither the
// newest nor the oldest. One of them is enough, so that a single lost object does not stop uploads.
func (p *Partition) checkStore(ctx context.Context, r round) error {
	p.mu.Lock()
	known := p.storeKnown
	p.mu.Unlock()
	if known {
		return nil
	}
	segments, err := p.w.o.Catalogs.Segments(r.view.History, r.view.History.LogStart)
	if err != nil || len(segments) == 0 {
		return err
	}
	err = p.verify(ctx, segments[len(segments)-1])
	if err != nil && len(segments) > 1 {
		err = p.verify(ctx, segments[0])
	}
	return err
}

func (p *Partition) markVerified(s remotelog.Segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.verified == nil {
		p.verified = map[kafka.UUID]kafka.Offset{}
	}
	p.verified[s.ID] = s.Last
	p.storeKnown = true
}

func (p *Partition) isVerified(s remotelog.Segment) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.verified[s.ID]
	return ok
}
