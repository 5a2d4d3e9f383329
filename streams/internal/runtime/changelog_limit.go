package runtime

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/streams/internal/task"
)

const (
	retentionKey     = "retention.ms"
	compactionLagKey = "min.compaction.lag.ms"
	// extensionMs is added to a retention.ms to extend it. The sum is unlimited in effect, is the same on
	// every instance, and still has the original value in its last digits.
	extensionMs = 7_700_000_000_000_000
	// unlimitedMs, about 300 years, is the least limit that counts as none.
	unlimitedMs = 10_000_000_000_000
	// minMarginMs is the least time before a needed record is due at which its limit is extended.
	minMarginMs = 600_000
	dayMs       = 86_400_000
)

// changelogGuard keeps brokers from removing what a store still needs. They measure a record's age by the
// wall clock, while windows and versions expire by event time.
type changelogGuard struct {
	topic string
	spec  *task.StoreSpec
	// dueBefore is the timestamp below which a record needs a call of protect, in milliseconds.
	dueBefore atomic.Int64
	// warned is set while the cluster refuses to extend the limit.
	warned atomic.Bool
}

// guardOf returns the guard of a store's changelog, or nil if the store does not expire.
func (m *membership) guardOf(spec *task.StoreSpec) *changelogGuard {
	if spec.Global || (spec.Retention == 0 && !spec.Versioned) {
		return nil
	}
	g := &changelogGuard{topic: m.TopicName(spec.Changelog()), spec: spec}
	g.dueBefore.Store(math.MaxInt64)
	shared, _ := m.guards.LoadOrStore(spec, g)
	return shared.(*changelogGuard)
}

func (g *changelogGuard) key() string {
	if g.spec.Versioned {
		return compactionLagKey
	}
	return retentionKey
}

// ageLimit is the age at which brokers may remove the records of a changelog.
type ageLimit struct {
	// ms is the limit without an extension. It is unlimitedMs if there is none.
	ms       int64
	extended bool
	// marginMs is how long before a needed record reaches the limit the limit is extended.
	marginMs int64
	// refusal is set if the topic may not be described. The limit is then the one for a new topic.
	refusal error
}

// limitIn reads the limit from a topic's configuration.
func (g *changelogGuard) limitIn(configs map[string]string) ageLimit {
	l := ageLimit{ms: numberOr(configs[g.key()], -1), marginMs: dayMs / 2}
	policy := "compact"
	if !g.spec.Versioned {
		policy = "delete"
		if l.ms >= extensionMs && l.ms < extensionMs+unlimitedMs {
			l.ms -= extensionMs
			l.extended = true
		}
		l.marginMs = max((l.ms-g.spec.Retention.Milliseconds())/2, minMarginMs)
	}
	if l.ms < 0 || l.ms >= unlimitedMs || !strings.Contains(configs["cleanup.policy"], policy) {
		return ageLimit{ms: unlimitedMs}
	}
	return l
}

// dueBefore returns the timestamp below which a record is within the margin of the limit.
func (l ageLimit) dueBefore(now time.Time) int64 { return now.UnixMilli() - l.ms + l.marginMs }

// isRefusal reports whether the cluster has rejected a request, and would reject it again.
func isRefusal(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable
}

func (m *membership) describeLimit(ctx context.Context, g *changelogGuard) (ageLimit, error) {
	resource := client.TopicConfigs(g.topic)
	described, err := m.admin.DescribeConfigs(ctx, resource)
	if isRefusal(err) {
		l := g.limitIn(m.internalTopics(m.topics.sizes)[g.topic].Configs)
		l.refusal = err
		return l, nil
	}
	configs := map[string]string{}
	for _, e := range described[resource] {
		configs[e.Name] = e.Value
	}
	return g.limitIn(configs), err
}

func (m *membership) setLimit(ctx context.Context, g *changelogGuard, ms int64) error {
	return m.admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(g.topic): {client.Set(g.key(), strconv.FormatInt(ms, 10))}})
}

// protect makes brokers keep the records of a changelog from a timestamp on, and returns the limit that it
// found. If the cluster refuses, it warns and returns no error.
func (m *membership) protect(ctx context.Context, g *changelogGuard, fromMs int64) (ageLimit, error) {
	l, err := m.describeLimit(ctx, g)
	if err != nil {
		return l, err
	}
	now := time.Now()
	switch {
	case l.extended:
		g.dueBefore.Store(math.MinInt64)
		return l, nil
	case fromMs >= l.dueBefore(now):
		g.dueBefore.Store(l.dueBefore(now))
		return l, nil
	}
	value := extensionMs + l.ms
	if g.spec.Versioned {
		// Compaction is all that bounds this topic, so it is only delayed.
		value = ((now.UnixMilli()-fromMs)/dayMs + 2) * dayMs
	}
	err = l.refusal
	if err == nil {
		err = m.setLimit(ctx, g, value)
	}
	if err != nil && !isRefusal(err) {
		return l, err
	}
	g.dueBefore.Store(ageLimit{ms: value, marginMs: l.marginMs}.dueBefore(now))
	log := m.config.Log.With("topic", g.topic, "config", g.key(), "configured", l.ms, "needed_from", time.UnixMilli(fromMs).UTC())
	warned := g.warned.Swap(err != nil)
	if err == nil {
		log.Info("extended the limit of a changelog, because its store still needs old records", "value", value)
	} else if !warned {
		log.Warn("brokers may remove changelog records that a store still needs, and a restoration would then lose state; "+
			"allow the application DescribeConfigs, AlterConfigs and Delete on the topic, or raise the config yourself", "error", err)
	}
	return l, nil
}

// guardRecord is called before a changelog record that is due is sent. A retention is extended at once,
// since brokers can delete a record before it is committed. A version may be one that the store has dropped
// as late, so it waits for protectVersions.
func (o *output) guardRecord(s *storeReplica, timestampMs int64) {
	if s.spec.Versioned {
		s.oldestDue = min(s.oldestDue, timestampMs)
	} else if o.err() == nil {
		_, err := o.protect(o.working, s.guard, timestampMs)
		o.failWith("extend the retention of "+s.changelog.Topic, err)
	}
}

// protectVersions delays the compaction of the versions that a task is about to commit.
func (o *output) protectVersions(a *activeTask) {
	for _, s := range a.stores {
		if !s.spec.Versioned || s.oldestDue == math.MaxInt64 {
			continue
		}
		from, _ := a.NeededFrom(s.spec)
		from = max(from, s.oldestDue)
		s.oldestDue = math.MaxInt64
		if from < s.guard.dueBefore.Load() {
			_, err := o.protect(o.working, s.guard, from)
			o.failWith("delay the compaction of "+s.changelog.Topic, err)
		}
	}
}
