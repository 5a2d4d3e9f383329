package restore

import (
	"testing"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
)

func TestOnlyCopiesThatNoTopicHasHadAreDeleted(t *testing.T) {
	const allObjects = 3
	for phase, want := range map[progress.Phase]int{progress.Copying: 0, progress.Registering: 0, progress.Creating: allObjects, progress.Done: allObjects} {
		target := restoretest.NewSource(t)
		target.Upload(restoretest.Plain(), 0, 4)
		e := &execution{Plan: &Plan{options: Options{Target: target.Bucket}}}
		check(t, e.abandon(t.Context(), &Topic{Name: "t", previous: progress.Topic{Phase: phase, Target: state.ID{1}}}))
		if got := target.Store.Keys(); len(got) != want {
			t.Errorf("after the phase %s, the target has %q", phase, got)
		}
	}
}
