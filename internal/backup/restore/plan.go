package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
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

// Options are the inputs of a restore.
type Options struct {
	// Cluster is the target. Target is its bucket, which only tiered topics need; it may be nil.
	Cluster        *inspect.Cluster
	Source, Target *bucket.Bucket
	// Generation is the number of the restore point, or zero to let the plan choose. At asks for the records
	// up to a time. Without either, the newest point that has Topics is used. A tiered topic also gets the
	// segments that were uploaded after the point, unless At is set.
	Generation int64
	At         time.Time
	// Topics selects topics, and is empty for the whole cluster. As renames the only one.
	Topics, Exclude []string
	As              string
	History         History
	AllowGaps       bool
	SkipACLs        bool
	SkipOffsets     bool
	// NewOffsets produces copied records at new offsets, although the target could import them.
	NewOffsets bool
	// OffsetMargin, unless nil, is the number of offsets that each partition leaves unused, or EstimatedMargin.
	OffsetMargin *int64
	// Replicas, unless zero, and Configs replace those of the backup for each topic.
	Replicas int
	Configs  map[string]string
	// Rules are zero unless the restore takes over held topics.
	Rules Rules
	// Parallelism limits the requests about segments and groups that run at a time.
	Parallelism int
	// Progress may be called from any goroutine.
	Progress func(format string, args ...any)
}

// Plan is what a restore will do.
type Plan struct {
	// Generation is the number of the restore point, or zero if no backup is used.
	Generation int64 `json:"generation"`
	// Time and Ended are when its round began and ended. Options.At is compared with Ended.
	Time  time.Time `json:"time,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	// Complete is the time of the newest point up to this one that lacks nothing, or zero.
	Complete time.Time `json:"completeUpTo,omitzero"`
	Topics   []*Topic  `json:"topics"`
	// Until is set if records of later points are added, up to that time.
	Until time.Time `json:"until,omitzero"`
	// NewOffsets is set if copied records do not keep their offsets.
	NewOffsets bool `json:"newOffsets"`
	// ACLs, Quotas, Defaults and GroupConfigs count the settings that the target lacks. Groups counts the
	// groups that get positions.
	ACLs         int `json:"acls"`
	Quotas       int `json:"quotas"`
	Defaults     int `json:"clusterDefaults"`
	GroupConfigs int `json:"groupConfigs"`
	Groups       int `json:"groups"`
	// Users are the SCRAM users that the operator must create again.
	Users []string `json:"scramUsers"`
	// Notes describe the result, and need no decision.
	Notes []string `json:"notes"`
	findings

	options Options
	archive *archive
	point   point
	// cuts has the topics that get records of later points.
	cuts map[state.ID]timeCut
	// missingFromCuts counts, by topic, the offsets of an outage that are not restored and may be from before the
	// requested time.
	missingFromCuts map[state.ID]int64
	// positions are those of the point.
	positions positionsByTopic
	brokers   inspect.Brokers
	// defaults is the configuration that a new topic of the target inherits.
	defaults map[string]string
	existing map[string]inspect.Topic
	// earlier has those of the existing topics that a restore has created.
	earlier map[string]earlierRun
	// segmentProgress is what earlier runs have written to the target's bucket, by topic.
	segmentProgress map[string]progress.Topic
	// inPlace is set if the point is of the target itself.
	inPlace             bool
	access              access
	logsWithoutManifest logsWithoutManifest
}

// findings are what a plan tells its reader.
type findings struct {
	// Problems prevent the execution. Warnings do not.
	Problems []string `json:"problems"`
	Warnings []string `json:"warnings"`
	// Losses are those of the warnings that name something which is not restored (invariant 9).
	Losses []string `json:"losses"`
}

func (f *findings) problem(format string, args ...any) {
	f.Problems = append(f.Problems, fmt.Sprintf(format, args...))
}

func (f *findings) warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}

func (f *findings) lose(format string, args ...any) {
	f.warn(format, args...)
	f.Losses = append(f.Losses, fmt.Sprintf(format, args...))
}

func (f *findings) add(other findings) {
	f.Problems = append(f.Problems, other.Problems...)
	f.Warnings = append(f.Warnings, other.Warnings...)
	f.Losses = append(f.Losses, other.Losses...)
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// topicsAtATime is how many topics are planned or restored at a time.
const topicsAtATime = 8

// NewPlan reads the source and the target. It returns an error if it cannot make a plan at all.
func NewPlan(ctx context.Context, o Options) (*Plan, error) {
	p := &Plan{options: o, Topics: []*Topic{}, Users: []string{}, Notes: []string{},
		Problems: []string{}, Warnings: []string{}, Losses: []string{}}
	o.Progress("checking the cluster and the stores")
	steps := []func(context.Context) error{p.checkTarget, p.findEarlierRuns, p.findHeld, p.choosePoint, p.selectTopics, p.findIssued,
		p.planMargins, p.planTopics, p.reviewFinished,
		p.describePoint, p.describeUndecided, p.describeUnseenTime, p.planGroups, p.planAccess}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	if o.Rules.sourceHasStopped {
		return p, nil
	}
	p.describeGaps()
	p.warnOfStreamsApplications()
	p.warnOfConnectors()
	return p, nil
}

func (p *Plan) planTopics(ctx context.Context) error {
	p.positions = positionsOf(p.point.Point)
	planning, running := errgroup.WithContext(ctx)
	planning.SetLimit(topicsAtATime)
	for i, t := range p.Topics {
		planning.Go(func() error {
			p.options.Progress("planning topic %d of %d", i+1, len(p.Topics))
			return p.planTopic(running, t)
		})
	}
	// A topic's plan takes some failed requests for mere warnings, so a cancellation need not cause an error.
	if err := cmp.Or(planning.Wait(), ctx.Err()); err != nil {
		return err
	}
	if err := p.findDamage(ctx); err != nil {
		return err
	}
	if err := p.planCopiedRecords(ctx); err != nil {
		return sourceError(err)
	}
	for _, t := range p.Topics {
		p.planDamage(t)
		p.add(t.findings)
	}
	p.describeInherited()
	return nil
}

// sourceError marks a failure of the source.
func sourceError(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("--from: %w", err)
}
