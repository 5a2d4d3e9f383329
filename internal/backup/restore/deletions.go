package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// maxNamedDeletions limits the deleted topics that a plan names.
	maxNamedDeletions = 10
	// massDeletionWindow is how long the deletion of most topics counts as a loss. It is less than a day, so that
	// a cluster which is cleared every night does not always have one.
	massDeletionWindow = 12 * time.Hour
	// establishedAge is the age from which a topic is not taken for a temporary one.
	establishedAge = time.Hour
	// burstPause is the longest pause between the deletions of one script.
	burstPause = 10 * time.Minute
)

// deletion is a deleted topic with its id.
type deletion struct {
	id state.ID
	state.Deleted
}

// describeDeletions names the topics that a restore of the whole cluster omits because they were deleted
// before its point (invariant 12).
func (r *review) describeDeletions(ctx context.Context) error {
	if len(r.options.Topics) > 0 {
		return nil
	}
	deletions := r.listDeletions()
	if len(deletions) == 0 || r.options.Rules.sourceHasStopped {
		return nil
	}
	if rules := r.options.Rules.deletions; rules != nil {
		return r.checkMassDeletion(ctx, slices.DeleteFunc(deletions, func(d deletion) bool { return !rules.counted[d.id] }))
	}
	var named []string
	for _, d := range slices.Backward(deletions[max(0, len(deletions)-maxNamedDeletions):]) {
		named = append(named, fmt.Sprintf("%s (by %s, --generation %d)", d.Name, archive.FormatTime(d.Noticed), d.LastPoint))
	}
	if omitted := len(deletions) - len(named); omitted > 0 {
		named = append(named, fmt.Sprintf("and %d more, which barnabas cluster restore-points lists", omitted))
	}
	r.Warn("These topics were deleted before the restore point, and are not restored: %s. --topic brings one back, and its --generation the cluster of that time.", strings.Join(named, ", "))
	if r.options.Generation != 0 || !r.options.At.IsZero() {
		return nil
	}
	return r.checkMassDeletion(ctx, deletions)
}

// listDeletions returns the selected topics that were deleted and have not been restored since, oldest first.
func (r *review) listDeletions() (deletions []deletion) {
	restored := restoredInto(r.point)
	for id, d := range r.point.Deleted {
		if r.options.selects(d.Name) && !restored[restoredTopic{name: d.Name, from: archive.Fingerprint(id)}] {
			deletions = append(deletions, deletion{id: id, Deleted: d})
		}
	}
	sorting.SortFunc(deletions, func(a, b deletion) int {
		return cmp.Or(cmp.Compare(a.LastPoint, b.LastPoint), cmp.Compare(a.Name, b.Name))
	})
	return deletions
}

// restoredTopic is a name, and the fingerprint of the topic that was restored under it.
type restoredTopic struct {
	name string
	from uint32
}

func restoredInto(p archive.Point) map[restoredTopic]bool {
	restored := map[restoredTopic]bool{}
	for id, t := range p.Topics {
		if from, ok := archive.OriginOf(kafka.UUID(id)); ok {
			restored[restoredTopic{name: t.Name, from: from.Topic}] = true
		}
	}
	return restored
}

// checkMassDeletion reports a loss if one recent burst of deletions has removed more than half of the established
// topics. Suppose that a script deletes most topics by mistake. The backup records that within seconds, so its
// newest point lacks them. A user who restores without choosing a point almost certainly wants the cluster as it
// was before, and must not be told that all went well.
func (r *review) checkMassDeletion(ctx context.Context, deletions []deletion) error {
	burst := largestBurst(slices.DeleteFunc(deletions, func(d deletion) bool { return r.point.Began.Sub(d.Noticed) > massDeletionWindow }))
	if len(burst) == 0 {
		return nil
	}
	before, established, err := r.establishedAt(ctx, burst[0].LastPoint)
	if archive.IsGone(err) {
		r.Warn("Restore point %d, which has deleted topics, cannot be read: %v", burst[0].LastPoint, err)
		return nil
	}
	if err != nil {
		return archive.SourceError(err)
	}
	gone := slices.DeleteFunc(burst, func(d deletion) bool { return !slices.Contains(established, d.id) })
	if 2*len(gone) <= len(established) {
		return nil
	}
	if rules := r.options.Rules.deletions; rules != nil {
		r.Lose(rules.loss, len(gone), len(established), archive.FormatTime(before.Began))
	} else {
		r.Lose("%d of the cluster's %d topics were deleted after %s, and are not restored. --at %s restores the cluster as it was before. If the deletion was intended, use --generation %d.",
			len(gone), len(established), archive.FormatTime(before.Began), archive.FormatExactTime(before.Ended), r.Generation)
	}
	return nil
}

// establishedAt loads a point, and returns its established topics: the selected ones that have had records, and
// that existed establishedAge earlier, or at the oldest point if the backup is younger. That keeps temporary
// topics from counting. If no topic is that old, all selected topics that have had records count.
func (r *review) establishedAt(ctx context.Context, number int64) (at archive.Point, established []state.ID, err error) {
	at, err = r.archive.Load(ctx, number)
	if err != nil {
		return at, nil, err
	}
	earlier, _, err := r.archive.PointBefore(ctx, at.Point, establishedAge)
	if err != nil {
		return at, nil, err
	}
	var used []state.ID
	for id, t := range at.Topics {
		if t.Kind == state.Followed || !r.options.selects(t.Name) || !hadRecords(at, id) {
			continue
		}
		used = append(used, id)
		if _, existed := earlier.Topics[id]; existed {
			established = append(established, id)
		}
	}
	if len(established) == 0 {
		return at, used, nil
	}
	return at, established, nil
}

// largestBurst returns the longest run of deletions without a pause. They must be in the order of their time.
func largestBurst(deletions []deletion) (largest []deletion) {
	first := 0
	for i, d := range deletions {
		if i > 0 && d.Noticed.Sub(deletions[i-1].Noticed) > burstPause {
			first = i
		}
		if run := deletions[first : i+1]; len(run) >= len(largest) {
			largest = run
		}
	}
	return largest
}

// refuseEmptyRestore adds a problem if the plan has no topic, unless the user can only have meant the
// point's settings (invariant 12). It looks at the point and not at what the target lacks, so that a
// finished restore can be repeated.
func (r *review) refuseEmptyRestore() {
	if len(r.Topics) > 0 || len(r.options.Topics) > 0 || r.options.Rules.allowsNoTopic {
		return
	}
	defaults := len(r.point.Cluster.Defaults)
	// Every cluster sets this default by itself.
	if _, set := r.point.Cluster.Defaults["min.insync.replicas"]; set {
		defaults--
	}
	hasSettings := defaults+len(r.point.Access.ACLs)+len(r.point.Access.Quotas)+len(r.point.ConfiguredGroups()) > 0
	switch deletions := r.listDeletions(); {
	case len(deletions) > 0 && (len(r.options.Exclude) == 0 || !hasSettings):
		r.Problem("Restore point %d has no topic to restore, because they were deleted before it. --generation %d restores the cluster as it was before that.",
			r.Generation, largestBurst(deletions)[0].LastPoint)
	case !hasSettings:
		r.Problem("Restore point %d has nothing to restore. Check --from and --exclude; barnabas cluster restore-points lists the other points.", r.Generation)
	}
}
