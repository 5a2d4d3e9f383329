package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// epochStep is the unit of the first leader epochs of restored topics. A topic whose last known epoch is 7
// begins in epoch 1,000,000, and if it is restored once more, in 2,000,000. The original may have had
// elections that the backup never saw, so the new epoch is at least half a step above every known one. A
// running consumer then finds that its records were truncated.
const epochStep = 1_000_000

const remoteStorageKey = "remote.storage.enable"

// Topic is the plan of one topic.
type Topic struct {
	// Name is the name in the target.
	Name       string     `json:"name"`
	Source     string     `json:"source"`
	Kind       state.Kind `json:"records"`
	Partitions int        `json:"partitions"`
	// Replicas is zero for the target's default.
	Replicas int `json:"replicationFactor"`
	// Segments are those of a tiered topic. Bytes is an estimate for a copied one.
	Segments int   `json:"segments"`
	Bytes    int64 `json:"bytes"`
	// Records are those of a copied topic. From a journal it counts offsets, so it includes markers,
	// aborted records and those that compaction has removed.
	Records int64 `json:"recordCount"`
	// Missing counts the offsets below the restore point that are not restored, as far as they are known.
	Missing int64 `json:"missingOffsets"`
	// Margin is how many offsets above the highest known end stay unused in each partition.
	Margin int64 `json:"offsetMargin"`
	// Phase is how far an earlier run came, or empty.
	Phase progress.Phase `json:"phase,omitempty"`

	finding.Findings `json:"-"`

	// id and saved are those of the source.
	id      state.ID
	saved   state.Topic
	method  method
	configs map[string]string
	// inherited names the configs that came from the old brokers.
	inherited []string
	epoch     kafka.LeaderEpoch
	// createdEarlier is set if the target has the topic from an earlier run of this restore, finished or not. It
	// is not set for any other topic that has the name.
	createdEarlier bool
	// issued has the highest known end of each partition. lastPoint is the newest later point that
	// has a topic of this name, or zero.
	issued    map[int32]kafka.Offset
	lastPoint int64
	// extents are empty if the topic cannot be restored.
	extents []progress.Extent
	offsets map[string]client.Offsets
	// shareOffsets has the start offsets of each share group.
	shareOffsets map[string]startOffsets

	// damage is the offsets that the plan expects to lose to damaged objects. skipped is those that this run and
	// earlier ones have really left out. After the records are read, updateLosses makes damage equal to skipped.
	damage, skipped damage

	// These are read from the records of the schema registry and of Connect.
	schemaIDs  schemaIDs
	connectors map[string]bool

	// These are for tiered topics. previous is what an earlier run stored, and progress the state of
	// this run, whose Target is zero until an id is chosen.
	found              *tiered.Topic
	partitions         []*tiered.Partition
	previous, progress progress.Topic

	// failure is set by the execution.
	failure error
}

func (t *Topic) partitionID(number int32) state.PartitionID {
	return state.PartitionID{Topic: t.id, Partition: number}
}

// pending reports whether the topic can be restored, and no earlier run has finished it. The result does not change
// during the execution.
func (t *Topic) pending() bool { return len(t.extents) > 0 && t.Phase != progress.Done }

// planTopic changes only t, so that topics can be planned in parallel.
func (p *Plan) planTopic(ctx context.Context, t *Topic) error {
	if t.Kind == state.Tiered && p.options.Target == nil {
		t.Problem("The records of topic %s are in remote segments. Name the target's store with --storage-config, or use --exclude.", t.Source)
		return nil
	}
	t.Replicas = cmp.Or(p.options.Replicas, t.saved.Replicas)
	t.previous = p.segmentProgress[t.Name]
	t.progress = progress.Topic{Phase: progress.Copying, Source: t.id, Generation: p.Generation}
	if existing, exists := p.existing[t.Name]; exists {
		// A refused topic has a problem. Unless it is tiered, the plan still shows what it would get.
		accepted := p.acceptEarlierRun(ctx, t, existing)
		if !accepted && t.Kind == state.Tiered {
			return nil
		}
	}
	p.configure(t)
	if t.Kind != state.Tiered {
		p.planExtents(t)
	} else if err := p.planSegments(ctx, t); err != nil {
		return err
	}
	if t.Phase == progress.Done {
		// The warnings so far are about creating the topic, which is done. countLosses still reports what it lacks.
		t.Findings = finding.Findings{}
	} else {
		p.planOffsets(t)
	}
	p.countLosses(t)
	if _, held := p.options.Rules.held[t.Name]; held && t.Phase != progress.Done {
		// Its configuration is that of TopicConfigurer, so the plan names the same differences.
		p.dropUnknownKeys(t)
		return t.reportRefusal(p.configFilter.filter(ctx, t, p.options.Configs))
	}
	if _, taken := p.existing[t.Name]; taken {
		return nil
	}
	if t.Kind == state.Tiered {
		t.resume()
	}
	return p.checkCreation(ctx, t)
}

// acceptEarlierRun reports whether a topic that has the name is one that an earlier run of this restore has created
// (invariant 7). If so, it records in t how far that run came. If not, it adds a problem.
func (p *Plan) acceptEarlierRun(ctx context.Context, t *Topic, existing inspect.Topic) bool {
	run, restored := p.earlier[t.Name]
	if !restored || run.Topic != archive.Fingerprint(t.id) {
		p.refuseName(ctx, t, existing)
		return false
	}
	// The earlier run must have used the same point, with two exceptions if no time is requested. The segments of
	// an existing tiered topic do not depend on the point. And a finished topic is accepted unless the user has
	// named a point.
	anyPoint := run.method == bySegments || (run.finished && p.options.Generation == 0)
	pointMustMatch := !anyPoint || !p.options.At.IsZero()
	switch {
	case !run.finished && run.method != t.method:
		t.Problem("Topic %s was partly restored by another release, or with other options. Delete it, and restore again.", t.Name)
		return false
	case run.TimeCut != p.cuts[t.id] && pointMustMatch:
		p.refuseOtherCut(t, run)
		return false
	case run.Point != p.Generation && pointMustMatch:
		t.Problem("Topic %s exists in the target, and is from restore point %d, not %d. Use --generation %[2]d, or delete the topic, or use --topic with --as.", t.Name, run.Point, p.Generation)
		return false
	}
	t.createdEarlier = true
	t.Replicas = existing.Replicas
	t.Phase = progress.Creating
	if run.finished {
		t.Phase = progress.Done
	}
	if run.method == bySegments {
		t.progress = t.previous
	}
	return true
}

// diagnosticTimeout limits the requests that only add to the plan's messages, so that a topic without a leader
// does not block the plan.
const diagnosticTimeout = 5 * time.Second

func (p *Plan) refuseName(ctx context.Context, t *Topic, existing inspect.Topic) {
	if format := p.options.Rules.nameTaken; format != "" {
		t.Problem(format, t.Name)
		return
	}
	if state.ID(existing.ID) == t.id {
		t.Problem("Topic %s exists in the target, and a restore never overwrites records. Restore it beside the original with --topic and --as, or delete it first, or use --exclude.", t.Name)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosticTimeout)
	defer cancel()
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, []string{t.Name})
	if _, followed := configs[t.Name].FollowedTopic(); err == nil && followed {
		t.Problem("Topic %s exists in the target, and belongs to a standby. barnabas cluster promote opens it. Or use --exclude, or --topic with --as.", t.Name)
		return
	}
	ranges, err := p.options.Cluster.Ranges(ctx, existing)
	content := "."
	if err == nil && !slices.ContainsFunc(slices.Collect(maps.Values(ranges)), func(r inspect.Range) bool { return r.End > r.Start }) {
		content = ", and is empty."
	}
	t.Problem("Topic %s exists in the target%s If running clients have created it, stop them, delete it, and restore again. Or use --exclude, or --topic with --as.", t.Name, content)
}

func (p *Plan) configure(t *Topic) {
	// These name the brokers of the old cluster.
	delete(t.configs, "leader.replication.throttled.replicas")
	delete(t.configs, "follower.replication.throttled.replicas")
	targetLacksTiering := p.brokers.Described && !p.brokers.Tiering
	if t.Kind != state.Tiered && inspect.IsTrue(t.configs[remoteStorageKey]) && targetLacksTiering {
		delete(t.configs, remoteStorageKey)
		t.Warn("Topic %s was tiered. The target has no tiered storage, so its disks get all the records.", t.Name)
	}
	maps.Copy(t.configs, p.options.Configs)
	for key, value := range t.saved.Inherited {
		if _, set := t.configs[key]; !set && value != p.defaults[key] {
			t.configs[key] = value
			t.inherited = append(t.inherited, key)
		}
	}
	t.raiseEpoch(t.saved.LeaderEpoch)
}

// describeInherited has one warning for each value that topics keep from the old brokers.
func (p *Plan) describeInherited() {
	names := map[string][]string{}
	for _, t := range p.Topics {
		for _, key := range t.inherited {
			// The target may not know the key.
			if value, kept := t.configs[key]; kept && t.Phase != progress.Done {
				names[key+"="+value] = append(names[key+"="+value], t.Name)
			}
		}
	}
	for _, setting := range sorting.Keys(names) {
		key, _, _ := strings.Cut(setting, "=")
		if topics := names[setting]; len(topics) == 1 {
			p.Warn("Topic %s gets %s, which it inherited from the old brokers. The target's default is %s.", topics[0], setting, p.defaults[key])
		} else {
			p.Warn("These topics get %s, which they inherited from the old brokers: %s. The target's default is %s.", setting, listNames(topics), p.defaults[key])
		}
	}
}

func (t *Topic) raiseEpoch(known kafka.LeaderEpoch) {
	above := (int64(known) + epochStep*3/2) / epochStep * epochStep
	t.epoch = max(t.epoch, kafka.LeaderEpoch(min(above, int64(kafka.MaxRestoreLeaderEpoch)+1)))
}

// cleanupPolicy returns that of the restored topic. An empty one is a value of its own, which deletes nothing.
func (t *Topic) cleanupPolicy(defaults map[string]string) string {
	if policy, set := t.configs["cleanup.policy"]; set {
		return policy
	}
	return defaults["cleanup.policy"]
}

// retention returns retention.ms or retention.bytes of the restored topic, or -1 if it deletes nothing.
func (p *Plan) retention(t *Topic, key string) int64 {
	limit, err := strconv.ParseInt(strings.TrimSpace(cmp.Or(t.configs[key], p.defaults[key])), 10, 64)
	if err != nil || !strings.Contains(t.cleanupPolicy(p.defaults), "delete") {
		return -1
	}
	return max(limit, -1)
}

// expiry returns the timestamp below which the restored topic deletes records, or zero.
func (p *Plan) expiry(t *Topic) kafka.TimestampMs {
	retention := p.retention(t, "retention.ms")
	if retention < 0 {
		return 0
	}
	return max(0, time.Now().UnixMilli()-retention)
}

// maxRegistrationAge is well below the day for which brokers spare the segments of a restore.
const maxRegistrationAge = 12 * time.Hour

// resume lets a tiered topic that does not exist yet keep the id that an earlier run chose, and so the segments
// that were copied under that id. No id may be used for two topics (invariant 6), so the earlier run must not have
// tried to create the topic. If it had begun to register the segments in the metadata topic, this plan must also
// have the same segments, and the registration must be recent enough that the brokers have not deleted them.
func (t *Topic) resume() {
	before := t.previous
	registered := before.Phase == progress.Registering && before.Digest == t.progress.Digest && time.Since(before.Registered) < maxRegistrationAge
	if before.Source == t.id && (before.Phase == progress.Copying || registered) {
		t.Phase = before.Phase
		t.progress.Phase = before.Phase
		t.progress.Target = before.Target
		t.progress.Registered = before.Registered
	}
}

// fitReplicas lowers the replication factor of a topic that has more replicas than the target has live brokers.
func (p *Plan) fitReplicas(ctx context.Context, t *Topic) error {
	replicas, err := adminops.ChooseReplicas(ctx, p.options.Cluster.Admin, t.Name, adminops.UnsetReplicas)
	if err != nil || int(replicas) >= t.Replicas {
		return err
	}
	t.Warn("Topic %s gets fewer than its %d replicas, because the target has %d live brokers. Start more, or use --replication-factor.", t.Name, t.Replicas, p.brokers.Count)
	t.Replicas = int(replicas)
	return nil
}

func (p *Plan) checkCreation(ctx context.Context, t *Topic) error {
	switch {
	case t.Kind == state.Tiered && !p.brokers.Tiering:
		t.Problem("Topic %s is tiered, and the target's brokers lack remote.log.storage.system.enable=true.", t.Name)
		return nil
	case t.Replicas > p.brokers.Count && p.options.Replicas == 0:
		if err := p.fitReplicas(ctx, t); err != nil {
			return err
		}
	case t.Replicas > p.brokers.Count:
		t.Problem("Topic %s has %d replicas, which is more than the number of live brokers in the target (%d). Start more, or use --replication-factor.", t.Name, t.Replicas, p.brokers.Count)
		return nil
	}
	_, err := validate(ctx, p.options.Cluster, t.request(t.configs))
	if errors.Is(err, kerr.InvalidConfig) && p.dropUnknownKeys(t) {
		_, err = validate(ctx, p.options.Cluster, t.request(t.configs))
	}
	if isRefusedValue(err) && p.configFilter.filter(ctx, t, p.options.Configs) == nil {
		_, err = validate(ctx, p.options.Cluster, t.request(t.configs))
	}
	return t.reportRefusal(err)
}

// reportRefusal makes a problem of the target's refusal, and returns any other error.
func (t *Topic) reportRefusal(err error) error {
	if isRefusal(err) {
		t.Problem("The target refuses topic %s: %v", t.Name, err)
		return nil
	}
	return err
}

// dropUnknownKeys removes the keys of the backup that the target's topics do not have, such as those
// of another vendor. It reports whether there were any.
func (p *Plan) dropUnknownKeys(t *Topic) (dropped bool) {
	for _, key := range sorting.Keys(t.configs) {
		_, known := p.defaults[key]
		if _, asked := p.options.Configs[key]; !known && !asked {
			t.Warn("Topic %s does not get %s=%s, because the target does not know that key.", t.Name, key, t.configs[key])
			delete(t.configs, key)
			dropped = true
		}
	}
	return dropped
}

func (t *Topic) request(configs map[string]string) client.NewTopic {
	configs = maps.Clone(configs)
	if t.method != byProducer {
		configs[kafka.RestoreLeaderEpochKey] = strconv.Itoa(int(t.epoch))
	}
	if t.method == byImport {
		configs[importer.TopicKey] = "true"
	}
	if t.method == bySegments && t.Margin > 0 {
		// It takes records as soon as it exists, so its ends cannot wait for the release.
		for number := range int32(len(t.extents)) {
			configs[kafka.RestoreEndKey(number)] = t.importEnd(number).Encode()
		}
	}
	if id := kafka.UUID(t.progress.Target); !id.IsZero() {
		configs[kafka.RestoreTopicIDKey] = id.String()
	}
	return client.NewTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: int16(t.Replicas), Configs: configs}
}

// digestOf identifies a list of texts.
func digestOf(parts []string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:])
}
