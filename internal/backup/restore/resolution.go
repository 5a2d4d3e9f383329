package restore

import (
	"context"
	"fmt"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
)

// resolution is the first step of a restore. It turns a request into a point, the topics that come from it, and the
// offsets at which those continue. It only reads.
type resolution struct {
	Summary

	options Options
	archive *archive.Archive
	point   archive.Point
	// cuts has the topics that get records of later points.
	cuts map[state.ID]archive.TimeCut
	// missingFromCuts counts, by topic, the offsets of an outage that are not restored and may be from before the
	// requested time.
	missingFromCuts map[state.ID]int64
	// positions are those of the point.
	positions positionsByTopic
	brokers   inspect.Brokers
	// defaults is the configuration that a new topic of the target inherits.
	defaults     map[string]string
	configFilter *configFilter
	existing     map[string]inspect.Topic
	// earlier has those of the existing topics that a restore has created.
	earlier map[string]earlierRun
	// segmentProgress is what earlier runs have written to the target's bucket, by topic.
	segmentProgress map[string]progress.Topic
	// inPlace is set if the point is of the target itself.
	inPlace             bool
	logsWithoutManifest tiered.LogsWithoutManifest
}

func (r *resolution) resolve(ctx context.Context) error {
	r.options.Progress("checking the cluster and the stores")
	return runSteps(ctx, r.checkTarget, r.findEarlierRuns, r.findHeld, r.choosePoint, r.selectTopics, r.findIssued, r.planMargins)
}

func (r *resolution) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// review tells the user what a resolved request lacks, and what it means for the applications. It changes no decision.
type review struct{ *resolution }

func (r *resolution) review() *review { return &review{resolution: r} }
