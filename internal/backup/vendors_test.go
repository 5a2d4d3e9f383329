package backup

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// vendors are the sources that the manual names. inherited is what a point must have of their defaults.
var vendors = map[string]struct {
	vendor
	inherited map[string]string
	warning   string
}{
	"Redpanda": {
		vendor: vendor{clusterPrefix: "redpanda.", hasFences: true,
			defaults: map[string]string{"delete.retention.ms": "-1", "max.compaction.lag.ms": "9223372036854", "max.message.bytes": "1048576"}},
		inherited: map[string]string{"delete.retention.ms": "9223372036854", "max.message.bytes": "1048576"},
	},
	"Confluent Cloud": {
		vendor:    vendor{hidesOffsets: true, defaults: map[string]string{"max.message.bytes": "2097164"}},
		inherited: map[string]string{"max.message.bytes": "2097164"},
		warning:   "such as Confluent Cloud, hide it",
	},
	"MSK Serverless": {
		vendor:    vendor{denied: []Setting{Quotas, Defaults}, defaults: map[string]string{"retention.bytes": "268435456000"}},
		inherited: map[string]string{"retention.bytes": "268435456000"},
		warning:   "the quotas, which allow.denied accepts",
	},
}

// vendorSite is a node with the topics "plain" and "table", and a mock in front of it.
type vendorSite struct {
	t                    *testing.T
	mock                 *vendorMock
	direct               *inspect.Cluster
	plain, transactional *client.Producer
	topics               map[string]inspect.Topic
	// committed counts the transactions. It is guarded by mock.mu.
	committed int
}

func startVendorSite(t *testing.T, v vendor, options ...kafkatest.Option) *vendorSite {
	node := testnode.Start(t, append(options, kafkatest.Topic("plain", 1), kafkatest.Topic("table", 1, "cleanup.policy=compact"))...)
	s := &vendorSite{t: t, mock: startVendorMock(t, v, node.Addr()), direct: connect(t, node)}
	s.plain = openProducer(t, s.direct, client.Properties{"linger.ms": "0"})
	s.transactional = openProducer(t, s.direct, client.Properties{"transactional.id": "app", "linger.ms": "0"})
	s.topics = must(s.direct.Topics(t.Context()))
	check(t, s.transactional.InitTransactions(t.Context()))
	s.locked(s.commit)
	return s
}

func (s *vendorSite) locked(change func()) {
	s.mock.mu.Lock()
	defer s.mock.mu.Unlock()
	change()
}

// commit writes one transaction to both topics. The caller holds mock.mu.
func (s *vendorSite) commit() {
	ctx := s.t.Context()
	check(s.t, s.transactional.BeginTransaction())
	for _, topic := range []string{"plain", "table"} {
		if s.mock.hasFences {
			fence := must(s.plain.SendSync(ctx, client.ProducerRecord{Topic: topic, Key: []byte("fence")}))
			s.mock.unsent[s.topics[topic].ID] = append(s.mock.unsent[s.topics[topic].ID], kafka.Offset(fence.Offset))
		}
		send(s.t, s.transactional, topic, fmt.Sprint(s.committed), 1)
	}
	check(s.t, s.transactional.SendOffsetsToTransaction(ctx, client.Offsets{{Topic: "plain"}: client.At(0)}, client.GroupMetadata{GroupID: "app", GenerationID: -1}))
	check(s.t, s.transactional.CommitTransaction(ctx))
	s.committed++
}

func (s *vendorSite) openRunner(allowDenied []Setting) *Runner {
	r := New(Options{Cluster: connect(s.t, s.mock), Bucket: bucket.New(objectstore.Files(s.t.TempDir()), bucket.Layout{}),
		Scope: Scope{Include: regexp.MustCompile("")}, AllowDenied: allowDenied})
	s.t.Cleanup(r.Close)
	return r
}

func TestEachVendorGetsCompletePointsWhileAProducerCommits(t *testing.T) {
	t.Parallel()
	for name, v := range vendors {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startVendorSite(t, v.vendor)
			r := s.openRunner(v.denied)
			must(r.Once(t.Context()))
			s.locked(s.commit)
			s.locked(func() { s.mock.afterFetch = s.commit })
			result := must(r.Once(t.Context()))
			s.locked(func() { s.mock.afterFetch = func() {} })
			if len(result.Point.Lacks) > 0 || r.Status().LastComplete.IsZero() || (v.warning != "" && !hasText(result.Warnings, v.warning)) {
				t.Errorf("the point lacks %q, and the warnings are %q", result.Point.Lacks, result.Warnings)
			}
			for _, topic := range []string{"plain", "table"} {
				if keys := keysOf(t, r, result.Point, topic); !slices.Contains(keys, "1") || slices.Contains(keys, "fence") {
					t.Errorf("%s has the keys %q", topic, keys)
				}
			}
			if copies := result.Point.Cluster.LastCopy; copies != 2 {
				t.Errorf("two partitions were copied %d times", copies)
			}
			_, saved, _ := result.Point.TopicNamed("table")
			for key, want := range v.inherited {
				if saved.Inherited[key] != want {
					t.Errorf("the point has %s=%s, want %s", key, saved.Inherited[key], want)
				}
			}
			check(t, s.direct.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "restored", Partitions: 1, ReplicationFactor: 1, Configs: saved.Inherited}))
		})
	}
}

func TestOnlyANamedDenialLeavesAPointComplete(t *testing.T) {
	t.Parallel()
	r := startVendorSite(t, vendors["MSK Serverless"].vendor).openRunner([]Setting{Defaults})
	if lacks := must(r.Once(t.Context())).Point.Lacks; len(lacks) != 1 || !hasText(lacks, "the quotas") {
		t.Errorf("the point lacks %q", lacks)
	}
	var s settings
	(&admin{allowDenied: AllSettings()}).checkSetting(&s, Quotas, "the quotas", errModelFailure)
	if len(s.lacks) != 1 {
		t.Errorf("a failure that is no denial gives the lacks %q", s.lacks)
	}
}

func TestTheVendorsValuesInAStoredPointAreTranslated(t *testing.T) {
	t.Parallel()
	admin := connect(t, testnode.Start(t)).Admin
	for i, c := range []struct{ key, value, want string }{
		{"delete.retention.ms", "-1", "9223372036854"},
		{"delete.retention.ms", "0", "0"},
		{"segment.ms", "-1", "9223372036854"},
		{"retention.ms", "-2", "-1"},
		{"cleanup.policy", "none", ""},
		{"compression.type", "none", "producer"},
		{"min.cleanable.dirty.ratio", "-1", "0.5"},
		{"segment.bytes", "4294967296", "2147483647"},
		{"segment.bytes", "1024", "1048576"},
		{"max.message.bytes", "4294967295", "2147483647"},
		{"max.message.bytes", "1024", "1024"},
	} {
		s := startSite(t)
		s.create("t", 1, c.key, c.value)
		written := s.once("").Point
		point, _ := s.read(written.Number)
		_, saved, _ := point.TopicNamed("t")
		if got := saved.Configs[c.key]; got != c.want {
			t.Errorf("%s=%s is read as %q, want %q", c.key, c.value, got, c.want)
		}
		check(t, admin.CreateTopics(t.Context(), client.NewTopic{Name: fmt.Sprint("t", i), Partitions: 1, ReplicationFactor: 1, Configs: saved.Configs}))
	}
}
