package backup

import (
	"context"
	"testing"
	"time"

	"barnabas/internal/backup/source"
	"barnabas/internal/protocol/kafka"
)

// busyCluster has another cluster id, and calls write before each attempt reads its offsets.
type busyCluster struct {
	*modelCluster
	id    string
	write func()
}

func (c busyCluster) List(ctx context.Context) (source.Listing, error) {
	listing, err := c.modelCluster.List(ctx)
	listing.ClusterID = c.id
	return listing, err
}

func (c busyCluster) AwaitMarkers(ctx context.Context, timeout time.Duration) error {
	c.write()
	return c.modelCluster.AwaitMarkers(ctx, timeout)
}

// writeAfterMissing leaves offsets unused, and then commits one transaction with two batches for each producer.
func (c *modelCluster) writeAfterMissing(l *modelLog, missing kafka.Offset, producers ...kafka.ProducerID) {
	l.end += missing
	var open []*txn
	for _, producer := range producers {
		t := &txn{producer: producer, version: 2}
		c.write(l, t, &fact{key: []byte("a"), value: []byte("1")}, &fact{key: []byte("b"), value: []byte("1")})
		c.write(l, t, &fact{key: []byte("c"), value: []byte("1")})
		open = append(open, t)
	}
	for _, t := range open {
		c.decide(t, true)
		c.markAll(t)
	}
}

func TestOnlyOffsetsThatCompactionCannotHaveRemovedAllowACut(t *testing.T) {
	const compacted = "was compacted during the round"
	for name, c := range map[string]struct {
		cluster, policy, laterPolicy, lack string
		missing                            kafka.Offset
		losesRecord                        bool
	}{
		"no compaction":               {cluster: "other", policy: "delete", laterPolicy: "delete", missing: 5},
		"compaction turned on":        {cluster: "other", policy: "delete", laterPolicy: "compact", missing: 5, lack: compacted},
		"compaction turned off":       {cluster: "other", policy: "compact", laterPolicy: "delete", missing: 5, lack: compacted},
		"a fence for each":            {cluster: "redpanda.1", policy: "compact", laterPolicy: "compact", missing: 2},
		"one more than the fences":    {cluster: "redpanda.1", policy: "compact", laterPolicy: "compact", missing: 3, lack: compacted},
		"a batch has lost a record":   {cluster: "redpanda.1", policy: "compact", laterPolicy: "compact", missing: 2, losesRecord: true, lack: compacted},
		"a source that has no fences": {cluster: "other", policy: "compact", laterPolicy: "compact", missing: 2, lack: compacted},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSite(t)
			l := s.create("t", 1, "cleanup.policy", c.policy).logs[0]
			s.runner.logs = busyCluster{modelCluster: s.modelCluster, id: c.cluster, write: func() {}}
			s.once("")
			s.runner.session.settingsDue = s.clock.Add(time.Hour)
			l.topic.configs["cleanup.policy"] = c.laterPolicy
			s.runner.session.logs = busyCluster{modelCluster: s.modelCluster, id: c.cluster, write: func() {
				s.writeAfterMissing(l, c.missing, 1, 2)
				if c.losesRecord {
					s.fill(l, 1)
					b := l.batches[len(l.batches)-1]
					b.last++
					l.end++
					b.encode()
				}
			}}
			point := must(s.runner.round(t.Context())).Point
			if point.IsCut() != (c.lack == "") || (c.lack != "" && !hasText(point.Lacks, c.lack)) {
				t.Errorf("the point lacks %q, want %q", point.Lacks, c.lack)
			}
		})
	}
}

func TestOffsetFetchReplacesAnOffsetsTopicWithUnsentBatches(t *testing.T) {
	for cluster, wantCut := range map[string]bool{"redpanda.1": true, "other": false} {
		s := startSite(t)
		in := s.create("in", 1).logs[0]
		s.fill(in, 5)
		s.runner.logs = busyCluster{modelCluster: s.modelCluster, id: cluster, write: func() {
			s.topics[kafka.ConsumerOffsetsTopic].logs[0].end += 3
			s.commit("g", in, 2)
		}}
		result := must(s.runner.round(t.Context()))
		if result.Point.IsCut() != wantCut || hasText(result.Warnings, "Redpanda does not send") != wantCut {
			t.Errorf("%s: the point lacks %q, and the warnings are %q", cluster, result.Point.Lacks, result.Warnings)
		}
		if wantCut {
			s.wantPosition(result, "g", in, 2)
		}
	}
}
