package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// History chooses between the history that a backup describes and a different one in the store.
type History string

// The choices. Without one, such a conflict is a problem of the plan.
const (
	NewestHistory History = "newest"
	BackupHistory History = "backup"
)

// NoGeneration as Options.Generation restores from the manifests alone.
const NoGeneration = -1

// ErrSameStore is the refusal of a target that shares its objects with the source.
var ErrSameStore = errors.New("--from and --storage-config name the same store and prefix, and a restore never writes to its source; " +
	"give the new cluster its own rsm.config.key.prefix")

// Options are the inputs of a restore.
type Options struct {
	// Cluster is the target, and Target its bucket.
	Cluster        *inspect.Cluster
	Source, Target *bucket.Bucket
	// Generation is the number of the backup. Zero is the newest, which must then be complete.
	Generation int64
	// Topics selects topics, and is empty for the whole cluster. As renames the only one.
	Topics, Exclude []string
	As              string
	History         History
	AllowGaps       bool
	SkipACLs        bool
	SkipOffsets     bool
	// Replicas, unless zero, and Configs replace those of the backup for each topic.
	Replicas int
	Configs  map[string]string
	// Parallelism limits the requests to the stores that run at a time.
	Parallelism int
	// Progress may be called from any goroutine.
	Progress func(format string, args ...any)
}

// Plan is what a restore will do.
type Plan struct {
	// Generation is zero if no backup is used.
	Generation int64     `json:"generation"`
	Time       time.Time `json:"time,omitzero"`
	Topics     []*Topic  `json:"topics"`
	// ACLs, Quotas and GroupConfigs count what the target lacks, and Groups those that get offsets.
	ACLs         int `json:"acls"`
	Quotas       int `json:"quotas"`
	GroupConfigs int `json:"groupConfigs"`
	Groups       int `json:"groups"`
	// Users are the SCRAM users that the operator must create again.
	Users []string `json:"scramUsers"`
	// Problems prevent the execution. Warnings do not.
	Problems []string `json:"problems"`
	Warnings []string `json:"warnings"`

	options Options
	index   *generation.Index
	// savedOffsets has the offsets of the index, by topic.
	savedOffsets map[string][]groupOffset
	brokers      inspect.Brokers
	// defaults is the configuration that a new topic of the target inherits.
	defaults map[string]string
	existing map[string]inspect.Topic
	access   access
	bareLogs bareLogs
}

// topicsAtATime is how many topics are planned or restored at a time.
const topicsAtATime = 8

// NewPlan reads the source and the target. It returns an error if it cannot make a plan at all.
func NewPlan(ctx context.Context, o Options) (*Plan, error) {
	p := &Plan{options: o, index: &generation.Index{}, Topics: []*Topic{}, Users: []string{}, Problems: []string{}, Warnings: []string{}}
	o.Progress("checking the cluster and the stores")
	if err := p.checkTarget(ctx); err != nil {
		return nil, err
	}
	if err := inspect.Reach(ctx, o.Source); err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}
	if err := p.checkSeparate(ctx); err != nil {
		return nil, err
	}
	if err := p.readGeneration(ctx); err != nil {
		return nil, err
	}
	found, bare, err := readSource(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}
	if len(found) == 0 && p.Generation == 0 {
		return nil, errors.New("--from: the store has no backup and no segment to restore under that prefix")
	}
	p.bareLogs = bare
	p.selectTopics(found)
	err = each(ctx, len(p.Topics), topicsAtATime, func(ctx context.Context, i int) error {
		o.Progress("planning topic %d of %d", i+1, len(p.Topics))
		return p.planTopic(ctx, p.Topics[i])
	})
	if err != nil {
		return nil, err
	}
	groups := map[string]bool{}
	shareGroups := map[string]bool{}
	for _, t := range p.Topics {
		p.Problems = append(p.Problems, t.problems...)
		p.Warnings = append(p.Warnings, t.warnings...)
		for group := range t.offsets {
			groups[group] = true
		}
		for group := range t.shareOffsets {
			groups[group] = true
			shareGroups[group] = true
		}
	}
	p.Groups = len(groups)
	p.warnOfGroups(ctx, groups, shareGroups)
	p.warnOfStreamsApplications()
	if err := p.checkShareFeature(ctx, shareGroups); err != nil {
		return nil, err
	}
	return p, p.planAccess(ctx)
}

func (p *Plan) checkTarget(ctx context.Context) (err error) {
	cluster := p.options.Cluster
	probe := client.NewTopic{Name: "barnabas-restore-probe", Partitions: 1, ReplicationFactor: 1, Configs: map[string]string{kafka.RestoreLeaderEpochKey: "1"}}
	p.defaults, err = validate(ctx, cluster, probe)
	if errors.Is(err, kerr.InvalidConfig) {
		return fmt.Errorf("the target's controller does not support restores; only a Barnabas cluster with tiered storage does: %w", err)
	}
	if err != nil {
		return fmt.Errorf("the target does not accept a restored topic: %w", err)
	}
	p.brokers, err = cluster.Brokers(ctx)
	if err != nil {
		return err
	}
	if !p.brokers.Described {
		return errors.New("a restore needs DESCRIBE_CONFIGS on the cluster")
	}
	if err := cluster.CheckStore(ctx, p.options.Target, p.brokers, &inspect.Catalog{}); err != nil {
		return fmt.Errorf("--storage-config: %w", err)
	}
	p.existing, err = cluster.Topics(ctx)
	return err
}

// checkSeparate refuses a target that has the source's objects. It compares objects, because one store
// can have many addresses. A target's prefix that extends the source's within a name is refused too.
func (p *Plan) checkSeparate(ctx context.Context) error {
	source := p.options.Source
	target := p.options.Target
	rest, nested := strings.CutPrefix(target.Prefix(), source.Prefix())
	if nested && rest != "" && !strings.Contains(rest, "/") {
		_, found, err := firstObject(ctx, source, rest+inspect.MarkerDir)
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		if found {
			return errors.New("the target's objects would look like topics of the source; give the new cluster an rsm.config.key.prefix that ends in a slash")
		}
	}
	// Markers are skipped, because brokers rewrite them and two clusters may have one cluster id.
	for entry, err := range source.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		if _, _, segment := bucket.ParseName(entry.Key); !segment && !strings.HasPrefix(entry.Key, generation.Dir) {
			continue
		}
		twin, found, err := firstObject(ctx, target, entry.Key)
		if err != nil {
			return fmt.Errorf("--storage-config: %w", err)
		}
		if found && twin.Key == entry.Key && twin.Size == entry.Size && twin.Modified.Equal(entry.Modified) {
			return ErrSameStore
		}
		break
	}
	return nil
}

func firstObject(ctx context.Context, b *bucket.Bucket, begin string) (objectstore.Entry, bool, error) {
	for entry, err := range b.List(ctx, begin) {
		return entry, err == nil, err
	}
	return objectstore.Entry{}, false, nil
}

func (p *Plan) readGeneration(ctx context.Context) error {
	wanted := p.options.Generation
	numbers, err := generation.List(ctx, p.options.Source)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	if wanted == NoGeneration || (wanted == 0 && len(numbers) == 0) {
		p.warn("No backup is used. Configurations, ACLs, quotas, the offsets of groups and compacted topics are not restored.")
		return nil
	}
	p.Generation = wanted
	if wanted == 0 {
		p.Generation = numbers[0]
	}
	p.index, err = generation.Read(ctx, p.options.Source, p.Generation)
	if inspect.IsUnusable(err) {
		return fmt.Errorf("generation %d cannot be read: %w. Choose another with --generation; the store has %v", p.Generation, err, numbers)
	}
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	p.Time = p.index.Time
	p.savedOffsets = offsetsByTopic(p.index.Groups)
	for _, lack := range p.index.Lacks {
		p.warn("Generation %d lacks %s", p.Generation, lack)
	}
	if wanted == 0 && len(p.index.Lacks) > 0 {
		p.problem("The newest generation is incomplete. Accept it with --generation %d, or choose another; the store has %v, and keeps the newest complete one.", p.Generation, numbers)
	}
	return nil
}

func (p *Plan) problem(format string, args ...any) {
	p.Problems = append(p.Problems, fmt.Sprintf(format, args...))
}

func (p *Plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// each calls do for 0 to n-1 on at most limit goroutines. The first error cancels the others.
func each(ctx context.Context, n, limit int, do func(context.Context, int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	workers.Each(n, limit, func(i int) {
		if ctx.Err() != nil {
			return
		}
		if err := do(ctx, i); err != nil {
			fail(err)
		}
	})
	return context.Cause(ctx)
}
