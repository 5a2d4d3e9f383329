package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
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
	sampledUploads = 7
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

// CheckStore checks that a bucket is the one that the cluster uses. It looks for some of the cluster's remote
// segments in the bucket, or for the cluster's marker if there are no such segments. A cluster without tiered storage
// has no store, so any bucket passes. CheckStore also brings the catalog up to date.
func (c *Cluster) CheckStore(ctx context.Context, b *bucket.Bucket, brokers Brokers, segments *Catalog) error {
	if err := Reach(ctx, b); err != nil {
		return err
	}
	if err := segments.CatchUp(ctx, c); err != nil {
		return err
	}
	confirmed := false
	for _, sample := range sampleUploads(segments) {
		found, missing, err := c.lookFor(ctx, b, sample.segments, segments)
		if err != nil {
			return err
		}
		if len(missing) > 0 && found < sample.needed(found+len(missing)) {
			return fmt.Errorf("%w: it lacks %s, such as %s", ErrWrongStore, sample.what, bucket.NameOf(missing[0]))
		}
		confirmed = confirmed || found > 0
	}
	switch {
	case confirmed:
		return nil
	case brokers.Described && !brokers.Tiering:
		return nil
	case brokers.Barnabas:
		return awaitMarker(ctx, b, brokers.ClusterID)
	}
	return ErrUnconfirmedStore
}

// sample is some finished segments, of which a store must have needed(n) out of n.
type sample struct {
	what     string
	segments []remotelog.Segment
	needed   func(n int) int
}

// sampleUploads returns two samples, for two kinds of wrong store. An outdated copy of the store lacks the newest
// uploads. A store that one broker has used by mistake may have some of the newest, but lacks most of a sample of all
// ages. Records of the catalog that cannot be read have no effect.
func sampleUploads(segments *Catalog) []sample {
	type upload struct {
		partition int
		id        kafka.UUID
		time      kafka.TimestampMs
	}
	var uploads []upload
	partitions := segments.Partitions()
	for i, p := range partitions {
		for _, s := range segments.All(p) {
			if s.State == remotelog.CopyFinished {
				uploads = append(uploads, upload{partition: i, id: s.ID, time: s.EventTimestamp})
			}
		}
	}
	sorting.SortFunc(uploads, func(a, b upload) int { return cmp.Compare(b.time, a.time) })
	at := func(i int) remotelog.Segment {
		s, _ := segments.Get(partitions[uploads[i].partition], uploads[i].id)
		return s
	}
	newest := sample{what: "the newest uploads", needed: func(int) int { return 1 }}
	spread := sample{what: "most of the uploads that were looked for", needed: func(n int) int { return (n + 1) / 2 }}
	count := min(len(uploads), sampledUploads)
	for i := range count {
		newest.segments = append(newest.segments, at(i))
		spread.segments = append(spread.segments, at(i*len(uploads)/count))
	}
	return []sample{newest, spread}
}

// lookFor counts the segments that a bucket has, and returns those that it lacks. A broker may have deleted a segment
// since the catalog was read, so a segment is returned only if it is still finished after the catalog is read again.
func (c *Cluster) lookFor(ctx context.Context, b *bucket.Bucket, wanted []remotelog.Segment, segments *Catalog) (found int, missing []remotelog.Segment, err error) {
	for _, s := range wanted {
		switch _, err := b.Manifest(ctx, s); {
		case errors.Is(err, objectstore.ErrNotFound):
			missing = append(missing, s)
		case err == nil || IsUnusable(err):
			found++
		default:
			return 0, nil, err
		}
	}
	if len(missing) == 0 {
		return found, nil, nil
	}
	if err := segments.CatchUp(ctx, c); err != nil {
		return 0, nil, err
	}
	return found, slices.DeleteFunc(missing, func(s remotelog.Segment) bool { return !segments.Finished(s) }), nil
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
