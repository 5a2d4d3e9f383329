package backup

import (
	"cmp"
	"context"
	"fmt"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/backup/upkeep"
)

// maxDamageDetails limits Damage.Details.
const maxDamageDetails = 20

// Damage is what the checks of Run have found in the store, and has not been copied again.
type Damage struct {
	// Objects counts the missing or damaged objects that kept points need.
	Objects int
	// NewestOffsets counts their offsets that the newest point needs.
	NewestOffsets int64
	// Details describes the first of them.
	Details []string
	// Err is the failure of the last check, or nil.
	Err error
}

// check looks for damaged objects, and exchanges repairs with the rounds. It belongs to the goroutine of the upkeep.
func (r *Runner) check(ctx context.Context, s *session) error {
	err := cmp.Or(r.finishRepair(ctx, s), s.checker.Step(ctx, r.now()))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !s.repairs.outstanding {
		if wanted := s.checker.NextRepair(r.now()); wanted != nil {
			s.repairs.outstanding = true
			s.repairs.wanted <- wanted
		}
	}
	damage := s.describeDamage()
	damage.Err = err
	logged := map[string]bool{}
	for _, text := range damage.Details {
		if !s.repairs.logged[text] {
			r.Log.Error("an object of the backup is missing or damaged", "damage", text)
		}
		logged[text] = true
	}
	s.repairs.logged = logged
	r.update(func(status *Status) { status.Damage = damage })
	return err
}

func (r *Runner) finishRepair(ctx context.Context, s *session) error {
	var finished *upkeep.Repair
	select {
	case finished = <-s.repairs.finished:
	default:
		return nil
	}
	s.repairs.outstanding = false
	patched, err := s.checker.FinishRepair(ctx, finished, r.now())
	if !patched {
		return err
	}
	var offsets int64
	for _, run := range finished.Copied {
		offsets += int64(run.To - run.From)
	}
	r.Log.Info("copied the offsets of a damaged object again", "offsets", offsets, "object", finished.Gaps[0].Objects[0])
	r.update(func(status *Status) { status.Repaired += offsets })
	return nil
}

func (s *session) describeDamage() Damage {
	lost, others := s.checker.Damage()
	d := Damage{Objects: len(others)}
	for _, err := range others[:min(len(others), maxDamageDetails)] {
		d.Details = append(d.Details, err.Error())
	}
	if len(lost) == 0 {
		return d
	}
	newest, _ := s.writer.Last()
	objects := map[string]bool{}
	for _, l := range lost {
		for _, key := range l.Objects {
			objects[key] = true
		}
		needed := newest.Partitions[l.PartitionID].InUse(l.Piece)
		d.NewestOffsets += int64(needed.To - needed.From)
		if len(d.Details) < maxDamageDetails {
			d.Details = append(d.Details, describeLoss(newest.State, l, needed))
		}
	}
	d.Objects += len(objects)
	return d
}

// describeLoss describes the offsets of a damaged object. needed is the part of them that the newest point needs.
func describeLoss(newest *state.State, l journal.Loss, needed state.Piece) string {
	users := "the newest restore point needs"
	if needed.Empty() {
		users = "only earlier restore points need"
	}
	return fmt.Sprintf("%q held the %s, which %s", l.Objects[0], newest.Describe(l.Piece), users)
}
