package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	clustersDir      = "_clusters/"
	maxProgressBytes = 1 << 20
)

// ErrStoreAhead means that someone has written more to a metadata topic with this id than this
// cluster has.
var ErrStoreAhead = errors.New("the store is ahead of this cluster's metadata")

// offsets are offsets in the metadata topic, by partition.
type offsets map[int32]kafka.Offset

func (o offsets) raise(to offsets) {
	for partition, offset := range to {
		o[partition] = max(o[partition], offset)
	}
}

// progressObject is the content of _clusters/<id of the metadata topic>.json. Brokers overwrite each
// other, so it may be behind the topic. It is never ahead, because it has only committed offsets.
type progressObject struct {
	Version int     `json:"version"`
	Offsets offsets `json:"offsets"`
}

// progress is what a broker knows of the progress object.
type progress struct {
	mu      sync.Mutex
	topicID kafka.UUID // guarded by mu; the other fields belong to it
	// reached are offsets that the topic is known to have reached.
	reached offsets // guarded by mu
	// unrecorded are the ends of this broker's appends that the object may lack.
	unrecorded offsets // guarded by mu
	// compared is the last comparison that found the store not ahead, and unsure the partitions
	// whose leaders did not respond to it.
	compared time.Time // guarded by mu
	unsure   []int32   // guarded by mu
}

// lock takes mu and forgets what belongs to another topic.
func (p *progress) lock(topicID kafka.UUID) {
	p.mu.Lock()
	if p.topicID != topicID || p.reached == nil {
		p.topicID = topicID
		p.reached = offsets{}
		p.unrecorded = offsets{}
		p.compared = time.Time{}
	}
}

func (p *progress) noteAppend(shard *Shard, end kafka.Offset) {
	p.lock(shard.topicID)
	defer p.mu.Unlock()
	p.reached.raise(offsets{shard.number: end})
	p.unrecorded.raise(offsets{shard.number: end})
}

func progressName(topicID kafka.UUID) string { return clustersDir + topicID.String() + ".json" }

// WriteMarker writes _clusters/<cluster id>, by which tools recognize the store of a cluster. It
// also shows whether the store accepts writes.
func (w *Worker) WriteMarker(ctx context.Context) error {
	return w.o.Bucket.PutObject(ctx, clustersDir+w.o.ClusterID, []byte(w.o.ClusterID+"\n"))
}

// checkProgress fails if the store is ahead in any partition, or if that cannot be ruled out for
// the shard's own (invariant 6).
func (w *Worker) checkProgress(ctx context.Context, shard *Shard) error {
	lost := shard.Loss() != nil
	p := &w.progress
	p.lock(shard.topicID)
	if lost {
		delete(p.reached, shard.number)
		p.compared = time.Time{}
	}
	recent := w.o.Now().Sub(p.compared) < w.o.CheckInterval && !slices.Contains(p.unsure, shard.number)
	p.mu.Unlock()
	if recent {
		return nil
	}
	_, unsure, err := w.compareProgress(ctx, shard.topicID)
	if err == nil && slices.Contains(unsure, shard.number) {
		return fmt.Errorf("the end of %s-%d is not available", remotelog.MetadataTopic, shard.number)
	}
	return err
}

// compareProgress returns the stored offsets, and the partitions that it could not compare.
func (w *Worker) compareProgress(ctx context.Context, topicID kafka.UUID) (stored offsets, unsure []int32, err error) {
	began := w.o.Now()
	stored, err = w.readProgress(ctx, topicID)
	if err != nil {
		return nil, nil, err
	}
	p := &w.progress
	p.lock(topicID)
	higher := slices.DeleteFunc(sorting.Keys(stored), func(n int32) bool { return stored[n] <= p.reached[n] })
	p.mu.Unlock()
	var ends offsets
	if len(higher) > 0 {
		ends = w.o.Topic.Ends(ctx, higher)
	}
	p.lock(topicID)
	defer p.mu.Unlock()
	p.reached.raise(ends)
	for _, n := range higher {
		end, responded := ends[n]
		if !responded {
			unsure = append(unsure, n)
		} else if end < stored[n] {
			p.compared = time.Time{}
			return nil, nil, fmt.Errorf("%w, so nothing is uploaded or deleted: %s has offset %d for %s-%d, which ends at %d; "+
				"if this cluster is a copy, give it a copy of the objects under its own rsm.config.key.prefix; "+
				"if it is the only one that uses the store, check it with barnabas cluster verify-remote and delete that object",
				ErrStoreAhead, w.o.Bucket.Prefix()+progressName(topicID), stored[n], remotelog.MetadataTopic, n, end)
		}
	}
	p.compared = began
	p.unsure = unsure
	return stored, unsure, nil
}

func (w *Worker) readProgress(ctx context.Context, topicID kafka.UUID) (offsets, error) {
	data, err := w.o.Bucket.GetObject(ctx, progressName(topicID), maxProgressBytes)
	if errors.Is(err, objectstore.ErrNotFound) {
		return offsets{}, nil
	}
	if err != nil {
		return nil, err
	}
	var object progressObject
	if json.Unmarshal(data, &object) != nil || object.Offsets == nil {
		return nil, fmt.Errorf("%s is damaged; if no copy of this cluster uses the store, delete it", w.o.Bucket.Prefix()+progressName(topicID))
	}
	return object.Offsets, nil
}

// RecordProgress adds this broker's appends to the progress object.
func (w *Worker) RecordProgress(ctx context.Context) error {
	p := &w.progress
	p.mu.Lock()
	topicID := p.topicID
	appended := maps.Clone(p.unrecorded)
	p.mu.Unlock()
	if len(appended) == 0 {
		return nil
	}
	// The uploads of a copy must not put the store ahead of the original.
	if err := w.checkClaim(ctx); err != nil {
		return err
	}
	stored, _, err := w.compareProgress(ctx, topicID)
	if err == nil {
		stored.raise(appended)
		err = w.writeProgress(ctx, topicID, stored)
	}
	// If the store is ahead, the topic may have lost these offsets. They must not return to the
	// object once the operator has deleted it.
	if err == nil || errors.Is(err, ErrStoreAhead) {
		p.lock(topicID)
		maps.DeleteFunc(p.unrecorded, func(n int32, end kafka.Offset) bool { return end <= appended[n] })
		p.mu.Unlock()
	}
	return err
}

func (w *Worker) writeProgress(ctx context.Context, topicID kafka.UUID, o offsets) error {
	data, err := json.Marshal(progressObject{Version: 1, Offsets: o})
	if err != nil {
		return err
	}
	return w.o.Bucket.PutObject(ctx, progressName(topicID), data)
}
