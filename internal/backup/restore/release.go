package restore

import (
	"context"
	"errors"
	"slices"

	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/progress"
)

// release gives the groups their positions in the topics that have their records, and opens those to clients.
func (e *execution) release(ctx context.Context) (warnings []string, err error) {
	filled := e.remaining(bySegments, byImport, byProducer)
	withOffsets := slices.Concat(filled, e.finishedWithOffsets())
	admin := importer.Admin{Admin: e.options.Cluster.Admin, Conn: e.options.Cluster.Conn}
	if e.options.Rules.groupsAreClosed {
		admin, err = importer.OpenAdmin(e.options.Cluster)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, admin.Close()) }()
	}
	warnings, offsetsErr := e.commitOffsets(ctx, admin.Admin, withOffsets)
	shareWarnings, shareErr := e.setShareOffsets(ctx, admin.Conn, withOffsets)
	// A topic stays unfinished if one of its groups did not get its positions, so that the next run sets them. An
	// imported topic also stays held until then.
	filled = slices.DeleteFunc(filled, func(t *Topic) bool {
		return slices.ContainsFunc(t.groups(), func(group string) bool { return e.failedGroups[group] })
	})
	e.eachTopic(ctx, filled, e.finish)
	return append(warnings, shareWarnings...), errors.Join(offsetsErr, shareErr)
}

func (e *execution) finish(ctx context.Context, t *Topic) error {
	if err := e.storeUnusedOffsets(ctx, t); err != nil {
		return err
	}
	switch t.method {
	case byImport:
		return e.openTopic(ctx, t)
	case byProducer:
		return e.endLoading(ctx, t)
	}
	return e.storePhase(ctx, t, progress.Done)
}

// openTopic opens a held topic to its clients.
func (e *execution) openTopic(ctx context.Context, t *Topic) error {
	e.options.Progress("opening %s", t.Name)
	if err := storeImportEnds(ctx, e.options.Cluster.Admin, t); err != nil {
		return err
	}
	return e.resetKeys(ctx, t, append([]string{importer.TopicKey}, e.options.Rules.holdKeys...)...)
}
