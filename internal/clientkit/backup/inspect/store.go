package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// MarkerDir has one object for each cluster that has used a prefix. Barnabas's brokers write it.
const MarkerDir = "_clusters/"

// Errors of CheckStore.
var (
	ErrWrongStore       = errors.New("this is not the store that the cluster uses")
	ErrUnconfirmedStore = errors.New("the cluster has no remote segment, so nothing confirms that it uses this store")
)

const (
	// storeTimeout ends the check of a store that does not respond.
	storeTimeout = 20 * time.Second
	// A broker that has just started may need markerAttempts pauses to write its marker.
	markerAttempts = 10
	markerPause    = 200 * time.Millisecond
	sampledUploads = 5
	maxMarkerSize  = 1 << 20
)

// Reach sends one request to a store, and fails soon if it hangs.
func Reach(ctx context.Context, b *bucket.Bucket) error {
	limited, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err := b.Check(limited)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return fmt.Errorf("the store did not respond within %v", storeTimeout)
	}
	return err
}

// CheckStore checks that the cluster's newest uploads are in a bucket, or if it has none, its marker.
// It brings the catalog up to date. A cluster without tiered storage has no store, so any is right.
func (c *Cluster) CheckStore(ctx context.Context, b *bucket.Bucket, brokers Brokers, segments *Catalog) error {
	if err := Reach(ctx, b); err != nil {
		return err
	}
	if err := segments.CatchUp(ctx, c); err != nil {
		return err
	}
	sample := newestUploads(segments)
	for _, s := range sample {
		_, err := b.Manifest(ctx, s)
		if err == nil || errors.Is(err, bucket.ErrDamaged) {
			return nil
		}
		if !errors.Is(err, objectstore.ErrNotFound) {
			return err
		}
	}
	// The sample may have been deleted meanwhile.
	if err := segments.CatchUp(ctx, c); err != nil {
		return err
	}
	switch missing := slices.IndexFunc(sample, segments.Finished); {
	case missing >= 0:
		return fmt.Errorf("%w: it lacks the newest uploads, such as %s", ErrWrongStore, bucket.NameOf(sample[missing]))
	case brokers.Described && !brokers.Tiering:
		return nil
	case brokers.Barnabas:
		return awaitMarker(ctx, b, brokers.ClusterID)
	}
	return ErrUnconfirmedStore
}

func newestUploads(segments *Catalog) []remotelog.Segment {
	var newest []remotelog.Segment
	for _, p := range segments.Partitions() {
		if s, err := segments.Newest(p); err == nil {
			newest = append(newest, s)
		}
	}
	slices.SortFunc(newest, func(a, b remotelog.Segment) int { return cmp.Compare(b.EventTimestamp, a.EventTimestamp) })
	return newest[:min(len(newest), sampledUploads)]
}

func awaitMarker(ctx context.Context, b *bucket.Bucket, clusterID string) error {
	for range markerAttempts {
		_, err := b.GetObject(ctx, MarkerDir+clusterID, maxMarkerSize)
		if !errors.Is(err, objectstore.ErrNotFound) {
			return err
		}
		if !retry.Sleep(ctx, markerPause) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("%w, or the brokers cannot write to it: it lacks their marker %s", ErrWrongStore, b.Prefix()+MarkerDir+clusterID)
}
