package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// maxOffsetMetadataSize is the default of offset.metadata.max.bytes.
const maxOffsetMetadataSize = 4096

// skippedRanges lists the offsets that are left out of one partition of the target.
type skippedRanges struct {
	// ID is that of the topic in the target.
	ID   state.ID    `json:"id"`
	Lost []lostRange `json:"lost"`
	// Joined is set if the list was too long, so that a range has restored offsets too.
	Joined bool `json:"joined,omitempty"`
}

// readSkippedRanges finds the offsets that earlier runs have left out.
func (p *Plan) readSkippedRanges(ctx context.Context) error {
	continued := map[string]*Topic{}
	for _, t := range p.Topics {
		if t.createdEarlier && t.Kind == state.Copied {
			continued[t.Name] = t
		}
	}
	// The request would make a new cluster create its topic of offsets.
	if _, hasGroups := p.existing[kafka.ConsumerOffsetsTopic]; !hasGroups || len(continued) == 0 {
		return nil
	}
	offsets, err := p.options.Cluster.Admin.ListConsumerGroupOffsets(ctx, archive.GapsGroup)
	if errors.Is(err, client.ErrGroupAuthorization) {
		p.Warn("Group %s may not be read, so it is unknown whether an earlier run with --allow-gaps has left out records.", archive.GapsGroup)
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the offsets of group %s, which hold the losses of earlier runs: %w", archive.GapsGroup, err)
	}
	for partition, offset := range offsets {
		var r skippedRanges
		t := continued[partition.Topic]
		if t == nil || json.Unmarshal([]byte(offset.Metadata), &r) != nil || r.ID != state.ID(p.existing[t.Name].ID) {
			continue
		}
		if r.Joined && t.pending() {
			t.Problem("Topic %s was partly restored with more gaps than can be recorded. Delete it, and restore again.", t.Name)
		} else if r.Joined {
			t.Warn("Partition %d of topic %s has more gaps than can be recorded, so the last range of its loss includes restored offsets.", partition.Partition, t.Name)
		}
		t.skipped.set(partition.Partition, r.Lost)
		t.damage.lost = maps.Clone(t.skipped.lost)
	}
	return nil
}

// writeSkippedRanges records the offsets that are left out of a partition.
func (e *execution) writeSkippedRanges(ctx context.Context, t *Topic, partition int32) error {
	topic, err := e.awaitTopic(ctx, t.Name)
	if err != nil {
		return err
	}
	text, err := skippedRanges{ID: state.ID(topic.ID), Lost: t.skipped.lost[partition]}.encode()
	if err != nil {
		return err
	}
	offsets := client.Offsets{{Topic: t.Name, Partition: partition}: {Metadata: string(text)}}
	err = e.await(ctx, func() error {
		return e.options.Cluster.Admin.AlterConsumerGroupOffsets(ctx, archive.GapsGroup, offsets)
	})
	if err != nil {
		return fmt.Errorf("record a gap of topic %s in group %s: %w", t.Name, archive.GapsGroup, err)
	}
	return nil
}

// encode returns JSON of at most maxOffsetMetadataSize bytes. While the list is too long for that, its second half
// is joined into one range.
func (r skippedRanges) encode() ([]byte, error) {
	for {
		text, err := json.Marshal(r)
		if err != nil || len(text) <= maxOffsetMetadataSize {
			return text, err
		}
		half := len(r.Lost) / 2
		rest := r.Lost[half]
		for _, later := range r.Lost[half+1:] {
			later.objects = nil
			rest = rest.join(later)
		}
		r.Lost = append(slices.Clone(r.Lost[:half]), rest)
		r.Joined = true
	}
}
