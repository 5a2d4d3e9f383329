package verify

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func (v *verifier) checkObjects(ctx context.Context) error {
	var finished []remotelog.Segment
	for _, p := range v.catalog.Partitions() {
		for _, s := range v.catalog.All(p) {
			if s.State == remotelog.CopyFinished {
				finished = append(finished, s)
			}
		}
	}
	sizes, err := v.list(ctx)
	if err != nil {
		return err
	}
	findings, err := v.checkSegments(ctx, finished, sizes)
	if err != nil {
		return err
	}
	// A restore copies objects first, then records their segments in the catalog, and then ends. So the unfinished
	// restores are read before the catalog. In the other order, a restore could end between the two reads, and its
	// objects would look like orphans.
	v.restoring, err = progress.Restoring(ctx, v.Bucket)
	if err != nil {
		return err
	}
	if err := v.catalog.CatchUp(ctx, v.Cluster); err != nil {
		return err
	}
	for i, s := range finished {
		if !v.catalog.Finished(s) {
			continue // invariant 1
		}
		v.add(findings[i]...)
		v.report.Segments++
		v.report.Bytes += int64(s.Size)
	}
	return v.checkOrphans(ctx, sizes)
}

// list returns the size of each object of a segment, by its name.
func (v *verifier) list(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for entry, err := range v.Bucket.List(ctx, "") {
		if err != nil {
			return nil, err
		}
		if _, _, ok := bucket.ParseName(entry.Key); ok {
			sizes[entry.Key] = entry.Size
		} else if !strings.HasPrefix(entry.Key, generation.Dir) && !strings.HasPrefix(entry.Key, inspect.MarkerDir) {
			v.report.OtherObjects++
		}
		if len(sizes)%objectstore.PageSize == 0 {
			v.Progress("listed %d objects", len(sizes))
		}
	}
	v.report.Objects = len(sizes)
	return sizes, nil
}

// checkSegments returns the findings of each segment. It stops at the first failure of the store.
func (v *verifier) checkSegments(ctx context.Context, segments []remotelog.Segment, sizes map[string]int64) ([][]Finding, error) {
	checking, ctx := errgroup.WithContext(ctx)
	checking.SetLimit(v.Parallelism)
	findings := make([][]Finding, len(segments))
	var done atomic.Int64
	for i, s := range segments {
		checking.Go(func() (err error) {
			findings[i], err = v.checkSegment(ctx, s, sizes)
			v.Progress("checked %d of %d segments", done.Add(1), len(segments))
			return err
		})
	}
	return findings, checking.Wait()
}

func (v *verifier) checkSegment(ctx context.Context, s remotelog.Segment, sizes map[string]int64) ([]Finding, error) {
	stem, err := v.Bucket.Stem(s)
	if err != nil {
		return findingOf(s, bucket.NameOf(s).String(), err)
	}
	m, err := v.Bucket.Manifest(ctx, s)
	if err != nil {
		return findingOf(s, stem.Key(bucket.ManifestSuffix), err)
	}
	name := bucket.NameOf(s).String()
	if string(stem) != v.Bucket.Prefix()+name {
		// The plug-in's custom metadata has put the segment where the listing does not show it.
		if err := v.Bucket.CheckSizes(ctx, m); err != nil {
			return findingOf(s, string(stem), err)
		}
	} else if findings := compareSizes(m, name, sizes); len(findings) > 0 {
		return findings, nil
	}
	if !v.ReadData {
		return nil, nil
	}
	indexes, err := v.Bucket.ReadIndexes(ctx, m, bucket.OffsetIndex, bucket.TxnIndex)
	if err == nil {
		_, err = inspect.DecodeIndexes(m, indexes)
	}
	if err != nil {
		return findingOf(s, stem.Key(bucket.IndexesSuffix), err)
	}
	return findingOf(s, stem.Key(bucket.LogSuffix), inspect.ReadBatches(ctx, v.Bucket, m, func(record.Header, []byte) {}))
}

func compareSizes(m *bucket.Manifest, name string, sizes map[string]int64) []Finding {
	var findings []Finding
	for _, suffix := range []bucket.Suffix{bucket.LogSuffix, bucket.IndexesSuffix} {
		size, listed := sizes[name+string(suffix)]
		if !listed {
			findings = append(findings, Finding{Kind: Missing, Subject: m.Stem.Key(suffix), Detail: describe(m.Segment)})
		} else if size != m.ObjectSize(suffix) {
			detail := fmt.Sprintf("%d bytes instead of %d; %s", size, m.ObjectSize(suffix), describe(m.Segment))
			findings = append(findings, Finding{Kind: WrongSize, Subject: m.Stem.Key(suffix), Detail: detail})
		}
	}
	return findings
}

// findingOf returns an error about an object as a finding, and a failure of the store as an error.
func findingOf(s remotelog.Segment, key string, err error) ([]Finding, error) {
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		return []Finding{{Kind: Missing, Subject: key, Detail: describe(s)}}, nil
	case inspect.IsUnusable(err):
		return []Finding{{Kind: Damaged, Subject: key, Detail: fmt.Sprintf("%s: %v", describe(s), err)}}, nil
	}
	return nil, err
}

func (v *verifier) checkOrphans(ctx context.Context, sizes map[string]int64) error {
	// The objects that the catalog lacks may have been deleted since the listing. They are grouped by partition, so
	// that one more listing for each partition shows which of them still exist.
	suspects := map[kafka.TopicIDPartition]map[string]bool{}
	for key := range sizes {
		name, _, _ := bucket.ParseName(key)
		if _, known := v.catalog.Get(name.Partition, name.ID); known {
			continue
		}
		if v.restoring[name.Partition.ID] {
			v.add(unfinishedRestore(name.Partition))
			continue
		}
		if suspects[name.Partition] == nil {
			suspects[name.Partition] = map[string]bool{}
		}
		suspects[name.Partition][key] = true
	}
	for p, keys := range suspects {
		for entry, err := range v.Bucket.List(ctx, bucket.PartitionDir(p)) {
			if err != nil {
				return err
			}
			if keys[entry.Key] { // invariant 2
				v.add(Finding{Kind: Orphan, Subject: v.Bucket.Prefix() + entry.Key, Detail: fmt.Sprintf("%d bytes that no segment of the catalog owns", entry.Size)})
			}
		}
	}
	return nil
}
