package generation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

const (
	progressDir     = Dir + "restores/"
	progressFile    = "/progress.json"
	maxProgressSize = 64 << 20
)

// Phase is the step that the restore of a topic is about to take, or has been taking.
type Phase string

// The phases, in their order.
const (
	Copying     Phase = "copying"     // only objects carry the new id
	Registering Phase = "registering" // the metadata topic may have it
	Creating    Phase = "creating"    // the topic may exist, or may have existed
	Done        Phase = "done"
)

// Progress is the state of the restore of one topic. It is stored in the target's bucket.
type Progress struct {
	Version int   `json:"version"`
	Phase   Phase `json:"phase"`
	// Source is the id of the original topic, and Target that of the restored one.
	Source     ID    `json:"sourceId"`
	Target     ID    `json:"targetId"`
	Generation int64 `json:"generation"`
	// Digest identifies the segments or records that are restored.
	Digest string `json:"digest"`
	// Registered is when the phase Registering began.
	Registered time.Time `json:"registered,omitzero"`
	Partitions []Extent  `json:"partitions,omitempty"`
}

// Extent is the offsets of a restored partition of a tiered topic.
type Extent struct {
	LogStart kafka.Offset `json:"logStart"`
	// The records of the source end at RecordsEnd. The abort markers that follow them end at End.
	RecordsEnd kafka.Offset `json:"recordsEnd"`
	End        kafka.Offset `json:"end"`
	// Diverged is where the restored history leaves that of the backup, or -1.
	Diverged kafka.Offset `json:"diverged"`
}

// WriteProgress replaces the state of the topic with a name in the target cluster.
func WriteProgress(ctx context.Context, b *bucket.Bucket, topic string, p Progress) error {
	p.Version = version
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return b.PutObject(ctx, progressDir+topic+progressFile, data)
}

// ReadProgress returns the state of a topic, which is zero if no restore has begun.
func ReadProgress(ctx context.Context, b *bucket.Bucket, topic string) (Progress, error) {
	name := progressDir + topic + progressFile
	data, err := b.GetObject(ctx, name, maxProgressSize)
	if errors.Is(err, objectstore.ErrNotFound) {
		return Progress{}, nil
	}
	if err != nil {
		return Progress{}, err
	}
	var p Progress
	if err := json.Unmarshal(data, &p); err != nil {
		return Progress{}, damaged(b, name, err)
	}
	known := p.Phase == Copying || p.Phase == Registering || p.Phase == Creating || p.Phase == Done
	if p.Version != version || !known {
		return Progress{}, damaged(b, name, fmt.Errorf("it has version %d and phase %q", p.Version, p.Phase))
	}
	return p, nil
}

// Restoring returns the ids of the topics whose restore has begun and not ended.
func Restoring(ctx context.Context, b *bucket.Bucket) (map[kafka.UUID]bool, error) {
	ids := map[kafka.UUID]bool{}
	for entry, err := range b.List(ctx, progressDir) {
		if err != nil {
			return nil, err
		}
		topic, ok := strings.CutSuffix(strings.TrimPrefix(entry.Key, progressDir), progressFile)
		if !ok {
			continue
		}
		p, err := ReadProgress(ctx, b, topic)
		if err != nil && !errors.Is(err, bucket.ErrDamaged) {
			return nil, err
		}
		if err == nil && p.Phase != Done {
			ids[kafka.UUID(p.Target)] = true
		}
	}
	return ids, nil
}
