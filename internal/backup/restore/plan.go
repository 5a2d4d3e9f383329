package restore

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/remotelog/bucket"
)

// NoGeneration as Options.Generation restores from the manifests alone.
const NoGeneration = -1

// Options are the inputs of a restore.
type Options struct {
	// Cluster is the target. Target is its bucket, which only tiered topics need; it may be nil.
	Cluster        *inspect.Cluster
	Source, Target *bucket.Bucket
	// Points, unless nil, replaces Source. It needs a Generation, and Rules that take over held topics.
	Points archive.Points
	// Generation is the number of the restore point, or zero to let the plan choose. At asks for the records
	// up to a time. Without either, the newest point that has Topics is used. A tiered topic also gets the
	// segments that were uploaded after the point, unless At is set.
	Generation int64
	At         time.Time
	// Topics selects topics, and is empty for the whole cluster. As renames the only one.
	Topics, Exclude []string
	As              string
	History         tiered.History
	AllowGaps       bool
	SkipACLs        bool
	SkipOffsets     bool
	// AllowExpired restores the topics of an old point although their retention deletes records at once.
	AllowExpired bool
	// NewOffsets produces copied records at new offsets, although the target could import them.
	NewOffsets bool
	// OffsetMargin, unless nil, is the number of offsets that each partition leaves unused, or EstimatedMargin. By
	// default it is estimated, unless the source has lost nothing or the topic gets another name.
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

// Plan is what a restore will do: a resolved request, and the changes that it needs in the target.
type Plan struct {
	resolution
	access access
}

// Summary is what a plan shows its user.
type Summary struct {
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
	finding.Findings
}

// topicsAtATime is how many topics are planned or restored at a time.
const topicsAtATime = 8

// NewPlan reads the source and the target. It returns an error if it cannot make a plan at all.
func NewPlan(ctx context.Context, o Options) (*Plan, error) {
	p := &Plan{options: o, Topics: []*Topic{}, Users: []string{}, Notes: []string{},
		Problems: []string{}, Warnings: []string{}, Losses: []string{}}
	r := p.review()
	err := runSteps(ctx, p.resolve, p.planTopics, p.reviewFinished,
		r.describePoint, r.describeUndecided, r.describeUnseenTime, p.planGroups, p.accessPlanner().planAccess)
	if err != nil {
		return nil, err
	}
	if o.Rules.sourceHasStopped {
		return p, nil
	}
	r.describeGaps()
	r.warnOfStreamsApplications()
	r.warnOfConnectors()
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
		return archive.SourceError(err)
	}
	for _, t := range p.Topics {
		p.planDamage(t)
		p.Add(t.Findings)
	}
	p.describeInherited()
	return nil
}

// runSteps stops at the first step that fails.
func runSteps(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
