package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
)

// observations is how often a finding must be seen under invariant 3.
const observations = 3

func (v *verifier) checkState(ctx context.Context) error {
	var lasting []Finding
	for i := range observations {
		seen, err := v.observe(ctx)
		if err != nil {
			return err
		}
		before := map[Finding]bool{}
		for _, f := range lasting {
			before[Finding{Kind: f.Kind, Subject: f.Subject}] = true
		}
		lasting = slices.DeleteFunc(seen, func(f Finding) bool { return i > 0 && !before[Finding{Kind: f.Kind, Subject: f.Subject}] })
		if len(lasting) == 0 || i == observations-1 {
			break
		}
		if !retry.Sleep(ctx, v.Pause) {
			return ctx.Err()
		}
	}
	v.add(lasting...)
	return nil
}

// observe returns the findings of one observation.
//
// The offsets from a partition's log start to its local start must be in remote segments, but both starts move
// meanwhile. So observe reads the local starts first, then the catalog, and then the log starts. A local start rises
// only after the upload is recorded, so the catalog has the segments below it. A log start rises before the deletion
// is recorded, so a segment that the catalog has dropped is below it.
func (v *verifier) observe(ctx context.Context) ([]Finding, error) {
	partitions, findings, err := v.tieredPartitions(ctx)
	if err != nil {
		return nil, err
	}
	before, err := v.Cluster.Positions(ctx, partitions)
	if err != nil {
		return nil, err
	}
	if err := v.catalog.CatchUp(ctx, v.Cluster); err != nil {
		return nil, err
	}
	suspects := slices.DeleteFunc(partitions, func(p kafka.TopicIDPartition) bool {
		return before[p].Err == nil && len(v.gaps(before[p].History)) == 0
	})
	after, err := v.Cluster.Positions(ctx, slices.DeleteFunc(slices.Clone(suspects), func(p kafka.TopicIDPartition) bool { return before[p].Err != nil }))
	if err != nil {
		return nil, err
	}
	for _, p := range suspects {
		if err := errors.Join(before[p].Err, after[p].Err); err == nil {
			history := before[p].History
			history.LogStart = after[p].LogStart
			findings = append(findings, v.gaps(history)...)
		} else if !before[p].Deleted() && !after[p].Deleted() {
			findings = append(findings, Finding{Kind: Unchecked, Subject: p.TopicPartition().String(), Detail: err.Error()})
		}
	}
	topics, err := v.Cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	return append(findings, v.leftovers(topics)...), nil
}

func (v *verifier) tieredPartitions(ctx context.Context) ([]kafka.TopicIDPartition, []Finding, error) {
	topics, err := v.Cluster.Topics(ctx)
	if err != nil {
		return nil, nil, err
	}
	configs, err := v.Cluster.Configs(ctx, client.TopicConfigs, slices.Collect(maps.Keys(topics)))
	var findings []Finding
	for _, err := range adminconn.SplitErrors(err) {
		if err != nil && !errors.Is(err, client.ErrUnknownTopic) {
			findings = append(findings, Finding{Kind: Unchecked, Subject: "configurations", Detail: err.Error()})
		}
	}
	var partitions []kafka.TopicIDPartition
	for name, config := range configs {
		if config.Tiered() {
			partitions = append(partitions, topics[name].AllPartitions()...)
		}
	}
	return partitions, findings, nil
}

// gaps returns the offsets below the local start that no finished segment of a history holds.
func (v *verifier) gaps(h remotelog.History) []Finding {
	var findings []Finding
	next := h.LogStart
	reach := func(offset kafka.Offset) {
		offset = min(offset, h.LocalStart)
		if offset > next {
			detail := fmt.Sprintf("offsets %d to %d are neither on the leader nor in a remote segment", next, offset-1)
			findings = append(findings, Finding{Kind: Gap, Subject: h.Partition.TopicPartition().String(), Detail: detail})
		}
	}
	for _, s := range v.catalog.All(h.Partition) {
		if end := h.SharedEnd(s); s.State == remotelog.CopyFinished && end > s.Start {
			reach(s.Start)
			next = max(next, end)
		}
	}
	reach(h.LocalStart)
	return findings
}

// leftovers returns the segments that are neither part of a topic nor being worked on.
func (v *verifier) leftovers(topics map[string]inspect.Topic) []Finding {
	var findings []Finding
	v.report.Running = 0
	for _, p := range v.catalog.Partitions() {
		segments := v.catalog.All(p)
		exists := topics[p.Topic].ID == p.ID
		switch {
		case len(segments) == 0:
		case !exists && v.restoring[p.ID]:
			findings = append(findings, unfinishedRestore(p))
		case !exists && v.catalog.Deletion(p) == catalog.PartitionLive:
			findings = append(findings, Finding{Kind: UnknownTopic, Subject: p.TopicPartition().String(),
				Detail: fmt.Sprintf("%d segments have the topic id %s, which does not exist or may not be described, and whose deletion is not recorded", len(segments), p.ID)})
		case !exists && v.Grace > 0 && time.Since(v.catalog.DeletedAt[p]) < v.Grace:
			v.report.Running += len(segments)
		case !exists:
			findings = append(findings, Finding{Kind: UnfinishedDeletion, Subject: p.TopicPartition().String(),
				Detail: fmt.Sprintf("%d segments of the deleted topic with the id %s remain", len(segments), p.ID)})
		default:
			findings = append(findings, v.unfinished(segments)...)
			if err := v.catalog.Misplaced(p); err != nil {
				findings = append(findings, Finding{Kind: MisplacedMetadata, Subject: p.TopicPartition().String(), Detail: err.Error()})
			}
		}
	}
	return findings
}

func (v *verifier) unfinished(segments []remotelog.Segment) []Finding {
	var findings []Finding
	for _, s := range segments {
		if s.State == remotelog.CopyFinished {
			continue
		}
		began := time.UnixMilli(s.EventTimestamp)
		if v.Grace > 0 && time.Since(began) < v.Grace {
			v.report.Running++
			continue
		}
		f := Finding{Kind: UnfinishedUpload, Subject: v.Bucket.Prefix() + bucket.NameOf(s).String(),
			Detail: fmt.Sprintf("broker %d began it at %s", s.Broker, began.UTC().Format(time.RFC3339))}
		if s.State == remotelog.DeleteStarted {
			f.Kind = UnfinishedDeletion
		}
		findings = append(findings, f)
	}
	return findings
}
