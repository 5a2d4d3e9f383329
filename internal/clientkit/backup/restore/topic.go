package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/adminconn"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
	"barnabas/internal/protocol/kafka"
)

// epochStep is the unit of the first leader epochs of restored topics. Such an epoch is at least half
// a step above every known one, so a running consumer finds that its records were truncated.
const epochStep = 1_000_000

// Topic is the plan of one topic.
type Topic struct {
	// Name is the name in the target.
	Name       string          `json:"name"`
	Source     string          `json:"source"`
	Kind       generation.Kind `json:"records"`
	Partitions int             `json:"partitions"`
	// Replicas is zero for the target's default.
	Replicas int `json:"replicationFactor"`
	// Segments and Bytes are those of a tiered topic, and Records those of a compacted one.
	Segments int   `json:"segments"`
	Bytes    int64 `json:"bytes"`
	Records  int64 `json:"recordCount"`
	// Phase is how far an earlier run came, or empty.
	Phase generation.Phase `json:"phase,omitempty"`

	saved    generation.Topic
	inBackup bool
	found    *storedTopic
	configs  map[string]string
	epoch    kafka.LeaderEpoch
	// previous is what an earlier run stored. exists is set if that run created the topic.
	previous generation.Progress
	exists   bool
	// progress is the state of this run. Its Target is zero until an id is chosen.
	progress   generation.Progress
	partitions []*partition
	offsets    map[string]client.Offsets
	// shareOffsets has the start offsets of each share group.
	shareOffsets map[string]startOffsets

	problems, warnings []string
}

func (t *Topic) problem(format string, args ...any) {
	t.problems = append(t.problems, fmt.Sprintf(format, args...))
}

func (t *Topic) warn(format string, args ...any) {
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

func (t *Topic) savedPartition(number int) generation.Partition {
	if number < len(t.saved.Partitions) {
		return t.saved.Partitions[number]
	}
	return generation.Partition{}
}

// planTopic changes only t, so that topics can be planned in parallel.
func (p *Plan) planTopic(ctx context.Context, t *Topic) (err error) {
	t.previous, err = generation.ReadProgress(ctx, p.options.Target, t.Name)
	if err != nil {
		return fmt.Errorf("--storage-config: %w", err)
	}
	existing, exists := p.existing[t.Name]
	if exists && (generation.ID(existing.ID) != t.previous.Target || t.previous.Source != t.saved.ID) {
		t.problem("Topic %s exists in the target, and no restore of this topic created it. Delete it, or use --exclude, or --topic with --as.", t.Name)
		return nil
	}
	t.exists = exists
	t.Replicas = cmp.Or(p.options.Replicas, t.saved.Replicas)
	t.progress = generation.Progress{Phase: generation.Copying, Source: t.saved.ID, Generation: p.Generation}
	if exists {
		t.progress = t.previous
		t.Phase = t.previous.Phase
		t.Replicas = existing.Replicas
	}
	if t.Phase == generation.Done {
		t.warnings = nil
		return nil
	}
	p.configure(t)
	switch t.Kind {
	case generation.Copied:
		err = p.planRecords(ctx, t)
	case generation.Unprotected:
		t.warn("Topic %s is restored empty, because the backup did not protect its records: %s.", t.Source, t.saved.Reason)
		p.planOffsets(t, func(int32, kafka.Offset) kafka.Offset { return 0 })
	default:
		if t.saved.Reason != "" {
			t.warn("Topic %s is restored only up to its last upload, because the backup did not protect its new records: %s.", t.Source, t.saved.Reason)
		}
		err = p.planSegments(ctx, t)
	}
	if err != nil || exists {
		return err
	}
	t.resume()
	return p.checkCreation(ctx, t)
}

func (p *Plan) configure(t *Topic) {
	// These name the brokers of the old cluster.
	delete(t.configs, "leader.replication.throttled.replicas")
	delete(t.configs, "follower.replication.throttled.replicas")
	maps.Copy(t.configs, p.options.Configs)
	for _, key := range generation.KeptKeys() {
		value, inherited := t.saved.Inherited[key]
		if _, set := t.configs[key]; inherited && !set && value != p.defaults[key] {
			t.configs[key] = value
			t.warn("Topic %s gets %s=%s, which it inherited from the old brokers. The target's default is %s.", t.Name, key, value, p.defaults[key])
		}
	}
	t.raiseEpoch(t.saved.LeaderEpoch)
}

func (t *Topic) raiseEpoch(known kafka.LeaderEpoch) {
	above := (int64(known) + epochStep*3/2) / epochStep * epochStep
	t.epoch = max(t.epoch, kafka.LeaderEpoch(min(above, int64(kafka.MaxRestoreLeaderEpoch)+1)))
}

// expiry returns the timestamp below which the restored topic deletes records, or zero.
func (p *Plan) expiry(t *Topic) kafka.TimestampMs {
	retention, err := strconv.ParseInt(strings.TrimSpace(cmp.Or(t.configs["retention.ms"], p.defaults["retention.ms"])), 10, 64)
	if err != nil || retention < 0 || !strings.Contains(cmp.Or(t.configs["cleanup.policy"], p.defaults["cleanup.policy"]), "delete") {
		return 0
	}
	return max(0, time.Now().UnixMilli()-retention)
}

func (t *Topic) warnOfExpiry(expired, total int64, unit string) {
	if expired > 0 {
		t.warn("Topic %s: %d of %d %s are older than retention.ms, and the brokers will delete them at once. --config retention.ms=-1 keeps them.", t.Name, expired, total, unit)
	}
}

// maxRegistrationAge is well below the day for which brokers spare the segments of a restore.
const maxRegistrationAge = 12 * time.Hour

// resume keeps the id of an earlier run if no topic can have had it, and if the metadata topic has
// nothing for it that this plan would contradict (invariant 6).
func (t *Topic) resume() {
	before := t.previous
	registered := before.Phase == generation.Registering && before.Digest == t.progress.Digest && time.Since(before.Registered) < maxRegistrationAge
	if before.Source == t.saved.ID && (before.Phase == generation.Copying || registered) {
		t.Phase = before.Phase
		t.progress.Phase = before.Phase
		t.progress.Target = before.Target
		t.progress.Registered = before.Registered
	}
}

func (p *Plan) checkCreation(ctx context.Context, t *Topic) error {
	switch {
	case t.Kind == generation.Tiered && !p.brokers.Tiering:
		t.problem("Topic %s is tiered, and the target's brokers lack remote.log.storage.system.enable=true.", t.Name)
		return nil
	case t.Replicas > p.brokers.Count:
		t.problem("Topic %s has %d replicas, which is more than the number of live brokers in the target (%d). Start more, or use --replication-factor.", t.Name, t.Replicas, p.brokers.Count)
		return nil
	}
	_, err := validate(ctx, p.options.Cluster, t.request(t.configs))
	if refusal := (*kerr.Error)(nil); errors.As(err, &refusal) && !errors.Is(err, client.ErrTimeout) {
		t.problem("The target refuses topic %s: %v", t.Name, err)
		return nil
	}
	return err
}

func (t *Topic) request(configs map[string]string) client.NewTopic {
	configs = maps.Clone(configs)
	configs[kafka.RestoreLeaderEpochKey] = strconv.Itoa(int(t.epoch))
	if id := kafka.UUID(t.progress.Target); !id.IsZero() {
		configs[kafka.RestoreTopicIDKey] = id.String()
	}
	return client.NewTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: int16(t.Replicas), Configs: configs}
}

// validate asks the controller whether it would create a topic, and returns its whole configuration.
func validate(ctx context.Context, cluster *inspect.Cluster, t client.NewTopic) (map[string]string, error) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: cmp.Or(t.ReplicationFactor, -1)}
	for name, value := range t.Configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.ValidateOnly = true
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, adminconn.Route(cluster.Conn.Controller))
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 {
		return nil, errors.New("the response to CreateTopics lacks the topic")
	}
	row := response.Topics[0]
	configs := map[string]string{}
	for _, c := range row.Configs {
		configs[c.Name] = ptr.Value(c.Value)
	}
	return configs, cmp.Or(adminconn.ResponseError(row.ErrorCode, row.ErrorMessage), adminconn.ResponseError(row.ConfigErrorCode, nil))
}

// digestOf identifies a list of texts.
func digestOf(parts []string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:])
}
