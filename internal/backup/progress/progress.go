package progress

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

const (
	version = 1
	dir     = "_backup/restores/"
	file    = "/progress.json"
	maxSize = 64 << 20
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

// Topic is the state of the restore of one topic.
//
// It is stored as JSON with the version 1, and each phase is stored before its first effect. If the topic does not
// exist, the next run continues according to the phase:
//
//   - In "copying", objects with the target id may exist. It keeps the id, and copies the rest.
//   - In "registering", records in __remote_log_metadata may exist too. It keeps the id if the digest is the same
//     and 12 hours have not passed since Registered. Otherwise it deletes the copies and takes a new id.
//   - In "creating", the topic may have been created and deleted, so it marks the old id as deleted and takes a new
//     one.
//   - In "done", the log starts and the offsets of groups may have been set too. It takes a new id.
type Topic struct {
	Version int   `json:"version"`
	Phase   Phase `json:"phase"`
	// Source is the id of the original topic, and Target that of the restored one.
	Source state.ID `json:"sourceId"`
	Target state.ID `json:"targetId"`
	// Generation is the number of the restore point.
	Generation int64 `json:"generation"`
	// Digest identifies the segments that are restored.
	Digest string `json:"digest"`
	// Registered is when the phase Registering began.
	Registered time.Time `json:"registered,omitzero"`
	Partitions []Extent  `json:"partitions,omitempty"`
	// Margin is how many offsets above the End of each partition stay unused.
	Margin int64 `json:"margin,omitempty"`
}

// Extent is the offsets of a restored partition.
type Extent struct {
	LogStart kafka.Offset `json:"logStart"`
	// The records of the source end at RecordsEnd. The restored log ends at End.
	RecordsEnd kafka.Offset `json:"recordsEnd"`
	End        kafka.Offset `json:"end"`
	// Diverged is where the restored history leaves that of the backup, or -1.
	Diverged kafka.Offset `json:"diverged"`
	// Gaps counts the offsets below RecordsEnd whose segments are missing.
	Gaps int64 `json:"gaps,omitempty"`
}

// Write replaces the state of the topic with a name in the target cluster.
func Write(ctx context.Context, b *bucket.Bucket, name string, t Topic) error {
	t.Version = version
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return b.PutObject(ctx, dir+name+file, data)
}

// Read returns the state of a topic, which is zero if no restore has begun.
func Read(ctx context.Context, b *bucket.Bucket, name string) (Topic, error) {
	object := dir + name + file
	data, err := b.GetObject(ctx, object, maxSize)
	if errors.Is(err, objectstore.ErrNotFound) {
		return Topic{}, nil
	}
	if err != nil {
		return Topic{}, err
	}
	var t Topic
	err = json.Unmarshal(data, &t)
	known := t.Phase == Copying || t.Phase == Registering || t.Phase == Creating || t.Phase == Done
	if err == nil && (t.Version != version || !known) {
		err = fmt.Errorf("it has version %d and phase %q", t.Version, t.Phase)
	}
	if err != nil {
		return Topic{}, fmt.Errorf("%q: %w: %w", b.Prefix()+object, bucket.ErrDamaged, err)
	}
	return t, nil
}

// List returns the names of the topics that have a state.
func List(ctx context.Context, b *bucket.Bucket) ([]string, error) {
	var names []string
	for entry, err := range b.List(ctx, dir) {
		if err != nil {
			return nil, err
		}
		if name, ok := strings.CutSuffix(strings.TrimPrefix(entry.Key, dir), file); ok {
			names = append(names, name)
		}
	}
	return names, nil
}

// Restoring returns the ids of the topics whose restore has begun and not ended.
func Restoring(ctx context.Context, b *bucket.Bucket) (map[kafka.UUID]bool, error) {
	names, err := List(ctx, b)
	if err != nil {
		return nil, err
	}
	ids := map[kafka.UUID]bool{}
	for _, name := range names {
		t, err := Read(ctx, b, name)
		if err != nil && !errors.Is(err, bucket.ErrDamaged) {
			return nil, err
		}
		if err == nil && t.Phase != Done {
			ids[kafka.UUID(t.Target)] = true
		}
	}
	return ids, nil
}

// Translate returns the offset of the first restored record that a group has not read. A group that has read them
// all gets the log end.
func (e Extent) Translate(committed kafka.Offset) kafka.Offset {
	if e.Diverged >= 0 {
		committed = min(committed, e.Diverged)
	}
	committed = max(committed, e.LogStart)
	if committed >= e.RecordsEnd {
		return e.End
	}
	return committed
}
