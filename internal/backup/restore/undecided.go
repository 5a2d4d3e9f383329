package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
)

// exactSearch is how many earlier points are searched for one whose transactions are exact.
const exactSearch = 12

// describeUndecided reports the transactions that the point may have in part, because they committed while it was
// taken and the backup could not match their parts (invariant 9). A point without such transactions in the plan's
// topics is called exact.
//
// The plan suggests an earlier exact point, but does not go back to it by itself. That would drop acknowledged
// records of all topics, which the backup has, to avoid duplicates in a few.
func (r *review) describeUndecided(ctx context.Context) error {
	if r.Generation == 0 || r.point.IsGeneration() {
		return nil
	}
	topics := r.undecidedTopics(r.point)
	if len(topics) == 0 {
		if r.point.Cluster.Undecided == nil {
			r.note("Barnabas 0.4 wrote this restore point. It can have a part of a transaction of version 1 (librdkafka, sarama, kafka-python, KafkaJS) that committed at that moment, or its records without its offsets.")
		}
		return nil
	}
	affected := "the applications that write them"
	if groups := undecidedOf(r.point).Groups; len(groups) > 0 {
		affected += " (groups: " + strings.Join(groups, ", ") + ")"
	}
	remedy, err := r.suggestExactPoint(ctx)
	if err != nil {
		return archive.SourceError(err)
	}
	r.Lose("Transactions committed in these topics while restore point %d was taken, and the backup could not match their parts: %s. The last ones may be restored in part, and %s may repeat output.%s",
		r.Generation, strings.Join(topics, ", "), affected, remedy)
	return nil
}

// undecidedTopics returns the names of the plan's topics whose transactions a point has not decided.
func (r *review) undecidedTopics(candidate archive.Point) (names []string) {
	undecided := undecidedOf(candidate)
	for _, t := range r.Topics {
		if t.Kind == state.Copied && slices.Contains(undecided.Topics, t.Source) {
			names = append(names, t.Source)
		}
	}
	return names
}

// undecidedOf returns what a point has not decided. 0.4 did not record that, but its points show when the
// committed offsets of a transaction of version 1 were left out, and in which topics that producer was writing.
func undecidedOf(p archive.Point) (undecided state.Undecided) {
	if p.Cluster.Undecided != nil {
		return *p.Cluster.Undecided
	}
	if len(p.Lacks) > 0 {
		return undecided
	}
	for _, positions := range p.Partitions {
		for _, leftOut := range positions.Transactions {
			if !leftOut.Committed || leftOut.Version2 || leftOut.Included {
				continue
			}
			for _, commit := range leftOut.Commits {
				undecided.AddGroup(commit.Group)
			}
			for id, output := range p.Partitions {
				if slices.ContainsFunc(output.Transactions, func(t state.Transaction) bool { return t.Producer == leftOut.Producer }) {
					undecided.AddTopic(p.Topics[id.Topic].Name)
				}
			}
		}
	}
	return undecided
}

// suggestExactPoint returns a sentence that names the newest earlier point that is exact for the plan's topics, or none.
func (r *review) suggestExactPoint(ctx context.Context) (string, error) {
	if r.options.Rules.cannotGoBack {
		return "", nil
	}
	earlier := r.point
	for range exactSearch {
		var err error
		earlier.Point, err = r.archive.Journal.At(ctx, earlier.Ended.Add(-time.Nanosecond))
		if archive.IsGone(err) {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if earlier.Cluster.Undecided != nil && len(earlier.Lacks) == 0 && len(r.undecidedTopics(earlier)) == 0 {
			age := r.point.Began.Sub(earlier.Began).Round(100 * time.Millisecond)
			return fmt.Sprintf(" --generation %d has whole transactions, and is %v older.", earlier.Number, age), nil
		}
	}
	return "", nil
}
