package backups

import (
	"errors"
	"slices"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/tool"
)

// damagedPack is a missing or damaged pack in the result of verify-backup.
type damagedPack struct {
	Object string      `json:"object"`
	Held   []heldRange `json:"held"`
}

// heldRange is offsets of a damaged pack. Topic is empty if only its id is known.
type heldRange struct {
	Topic       string   `json:"topic"`
	TopicID     state.ID `json:"topicId"`
	Partition   int32    `json:"partition"`
	FirstOffset int64    `json:"firstOffset"`
	LastOffset  int64    `json:"lastOffset"`
	CopiedAgain bool     `json:"copiedAgain"`
	// InNewestPoint is set if the newest restore point needs some of them.
	InNewestPoint bool `json:"inNewestPoint"`

	text string
}

// damagedPacks returns the packs of a report, with the names that the newest point has for their topics.
func damagedPacks(report journal.Report, newest state.Point) []damagedPack {
	var all []*journal.Damage
	for _, problem := range report.Problems {
		if d, ok := errors.AsType[*journal.Damage](problem); ok {
			all = append(all, d)
		}
	}
	packs := []damagedPack{}
	for _, d := range append(all, report.Harmless...) {
		pack := damagedPack{Object: d.Object, Held: []heldRange{}}
		for i, piece := range slices.Concat(d.Lost, d.Repaired) {
			pack.Held = append(pack.Held, heldRange{
				Topic:         newest.NameOf(piece.Topic),
				TopicID:       piece.Topic,
				Partition:     piece.Partition,
				FirstOffset:   int64(piece.From),
				LastOffset:    int64(piece.To - 1),
				CopiedAgain:   i >= len(d.Lost),
				InNewestPoint: !newest.Partitions[piece.PartitionID].InUse(piece).Empty(),
				text:          newest.Describe(piece),
			})
		}
		packs = append(packs, pack)
	}
	return packs
}

// maxPrintedRanges limits the lines of one pack.
const maxPrintedRanges = 50

func printDamagedPacks(s *session, packs []damagedPack) {
	for _, pack := range packs {
		if len(pack.Held) == 0 {
			s.Printf("The object %s is missing or damaged, but it is a second copy, or no restore point needs it.\n", tool.Printable(pack.Object))
			continue
		}
		s.Printf("The missing or damaged part of the object %s held:\n", tool.Printable(pack.Object))
		for _, r := range pack.Held[:min(len(pack.Held), maxPrintedRanges)] {
			s.Printf("  the %s: %s\n", tool.Printable(r.text), r.fate())
		}
		if more := len(pack.Held) - maxPrintedRanges; more > 0 {
			s.Printf("  %s, which -o json lists\n", phrase.Counted(more, "more range"))
		}
	}
	if slices.ContainsFunc(packs, damagedPack.hasLoss) {
		s.Printf("Put such an object back from the bucket's versions. A running barnabas backup copies its offsets again while the cluster has them.\n")
		s.Printf("barnabas cluster restore --allow-gaps restores everything else.\n")
	}
}

func (p damagedPack) hasLoss() bool {
	return slices.ContainsFunc(p.Held, func(r heldRange) bool { return !r.CopiedAgain })
}

func (r heldRange) fate() string {
	switch {
	case r.CopiedAgain:
		return "copied again"
	case r.InNewestPoint:
		return "not copied again"
	}
	return "not copied again; the newest restore point does not need them"
}

// executeAndReport is execute, and also prints the losses that only the execution finds. A JSON document is
// printed afterwards, so that it has them.
func executeAndReport(s *session, plan *restore.Plan) error {
	planned := slices.Clone(plan.Losses)
	err := execute(s, plan)
	if s.asJSON {
		return errors.Join(err, tool.PrintJSON(s.IO, plan))
	}
	printLines(s, "Warning: LOSS: ", slices.DeleteFunc(slices.Clone(plan.Losses), func(loss string) bool { return slices.Contains(planned, loss) }))
	return err
}
