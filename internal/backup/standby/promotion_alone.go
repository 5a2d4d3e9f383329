package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/standby/savedpoint"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
)

const (
	// roundWait is how long a plan waits for the end of a follower's round, which it would report as a loss.
	roundWait = 2 * time.Second
	roundPoll = 100 * time.Millisecond
)

// ErrNoSavedPoint means that a promotion needs the backup.
var ErrNoSavedPoint = errors.New("the standby has no copy of a restore point, because no follower of a release after 0.5 has applied one; give the backup's store with --from")

// StoreError means that a promotion cannot read its backup.
type StoreError struct{ Err error }

func (e *StoreError) Error() string { return "--from: " + e.Err.Error() }
func (e *StoreError) Unwrap() error { return e.Err }

// CompleteWithoutBackup returns the time at which the window of loss of a promotion without the backup would begin.
// It is zero if the standby has never been complete. The error is ErrNoSavedPoint if no follower has saved a point.
func CompleteWithoutBackup(ctx context.Context, o PromotionOptions) (time.Time, error) {
	o.Backup = nil
	o.Source = nil
	p, err := readPromotion(ctx, o)
	if err != nil {
		return time.Time{}, err
	}
	if p.isFinished() {
		return time.Time{}, errors.New("the promotion has ended")
	}
	point, err := p.pointOf(ctx, p.record.Parts[0])
	if err != nil || !p.view.IsLoaded(point) {
		return time.Time{}, err
	}
	if len(point.Lacks) == 0 {
		return point.Began, nil
	}
	return p.points.LastComplete(ctx, point.Header)
}

// usesSavedPoint reports whether the promotion reads the standby in place of the backup. One that has begun so goes
// on so, because it may have appended what follows the records that only the backup has.
func (p *promotion) usesSavedPoint() bool {
	return p.Backup == nil || (p.continues && p.record.WithoutBackup)
}

// readSavedPoint sets points and newest. The session is nil unless the promotion is the writer.
func readSavedPoint(ctx context.Context, p *promotion, writer *session) (err error) {
	if p.Source != nil && p.Backup == nil {
		return errors.New("a planned promotion needs the backup's store, because the standby must get the source's last records through it")
	}
	var log *savedpoint.Log
	if writer != nil {
		log, err = openSavedPoint(ctx, writer)
	} else {
		log, err = awaitSavedPoint(ctx, p.Cluster)
	}
	if err != nil {
		return err
	}
	if header, backup := log.Header(); header.Number == 0 || backup != p.saved.standby.Backup {
		return ErrNoSavedPoint
	}
	selected := part{Topics: p.Topics, Exclude: p.Exclude}
	if p.isWhole() {
		selected.Exclude = slices.AppendSeq(slices.Clone(p.Exclude), p.saved.promotedByName)
	}
	p.view = log.View(selected.selects)
	if !p.continues || !p.record.WithoutBackup {
		logEnds, err := readLogEnds(ctx, p.Cluster, p.topics, selected)
		if err != nil {
			return fmt.Errorf("read the log ends of the followed topics: %w", err)
		}
		if p.continues {
			p.view.FitBegun(logEnds)
		} else {
			p.view.Fit(logEnds)
		}
	}
	p.points = p.view
	p.newest = p.view.Newest()
	return nil
}

// awaitSavedPoint reads the saved point between two rounds, if a follower ends its round in time.
func awaitSavedPoint(ctx context.Context, cluster *inspect.Cluster) (*savedpoint.Log, error) {
	log, err := savedpoint.Open(ctx, cluster, savedpoint.Writer{})
	for deadline := time.Now().Add(roundWait); err == nil && log.IsImporting() && time.Now().Before(deadline); {
		if !retry.Sleep(ctx, roundPoll) {
			return nil, ctx.Err()
		}
		err = log.Refresh(ctx)
	}
	return log, err
}

func readLogEnds(ctx context.Context, cluster *inspect.Cluster, topics map[string]*topic, selected part) (map[state.PartitionID]kafka.Offset, error) {
	var names []kafka.TopicPartition
	for name, t := range topics {
		for number := int32(0); t.followed && selected.selects(name) && number < t.Partitions; number++ {
			names = append(names, kafka.TopicPartition{Topic: name, Partition: number})
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	held, err := importer.Open(ctx, cluster, names)
	if err != nil {
		return nil, err
	}
	defer held.Close()
	logEnds := map[state.PartitionID]kafka.Offset{}
	for name, end := range held.Ends() {
		logEnds[state.PartitionID{Topic: topics[name.Topic].source, Partition: name.Partition}] = end
	}
	return logEnds, nil
}

// savePromotion saves the record of a promotion that begins, or turns to the saved point. It first saves the view,
// so that a later run finds the same partitions although this one has appended to them.
func savePromotion(ctx context.Context, e *execution) error {
	if e.view != nil {
		if err := e.view.Save(ctx, savedpoint.Writer{Producer: e.session.producer, StillWriter: e.session.stillWriter}); err != nil {
			return err
		}
		e.record.WithoutBackup = true
	}
	return e.session.save(ctx, change{kind: kindPromotion, subject: e.number, value: e.record})
}

// describeSavedPoint says what the standby lacks of a point. The view is nil if the backup is used.
func describeSavedPoint(report *Report, view *savedpoint.View, point state.Point) {
	if view == nil {
		return
	}
	report.note("The backup is not used, and the standby has its own copy of restore point %d. The backup may have later points.", point.Number)
	for _, loss := range view.Losses(point) {
		report.lose("%s", loss)
	}
}
