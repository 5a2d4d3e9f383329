package standby

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/standby/savedpoint"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// A promotion without the backup cannot finish a round, and no partition can go back to an earlier point. So a round
// should import all its records or none. It first downloads them, and then does not stop at once when it is canceled.
// Only a crash, a failure of the standby, or a round above readAheadBytes can then leave it half done, which the
// promotion reports.

const (
	// readAheadBytes is how much a round downloads before it imports anything.
	readAheadBytes = 128 << 20
	// roundGrace is how long a round goes on after its cancellation. It is well below stopTimeout.
	roundGrace = 5 * time.Second
	// leaseCheckPause is the time between two checks of the lease during roundGrace.
	leaseCheckPause = 20 * time.Millisecond
)

// pointSaver has the steps of a round that keep the saved point (invariant 9).
type pointSaver struct {
	round    *round
	prepared *savedpoint.Round
}

// openSavedPoint reads the saved point once in a session, and creates its topic if that is missing.
func openSavedPoint(ctx context.Context, s *session) (*savedpoint.Log, error) {
	if s.savedPoint != nil {
		return s.savedPoint, nil
	}
	if err := createPointsTopic(ctx, s.cluster); err != nil {
		return nil, err
	}
	log, err := savedpoint.Open(ctx, s.cluster, savedpoint.Writer{Producer: s.producer, StillWriter: s.stillWriter})
	if err == nil {
		s.savedPoint = log
	}
	return log, err
}

func createPointsTopic(ctx context.Context, cluster *inspect.Cluster) error {
	check := func() error {
		_, err := cluster.Topic(ctx, kafka.StandbyPointsTopic)
		return err
	}
	if err := check(); !errors.Is(err, client.ErrUnknownTopic) {
		return err
	}
	replicas, err := adminops.ChooseReplicas(ctx, cluster.Admin, kafka.StandbyPointsTopic, adminops.UnsetReplicas)
	if err != nil {
		return err
	}
	err = cluster.Admin.CreateTopics(ctx, client.NewTopic{Name: kafka.StandbyPointsTopic, Partitions: 1, ReplicationFactor: replicas, Configs: savedpoint.TopicConfigs()})
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	return await(ctx, cluster, check)
}

// begin saves the backup's newest point, also if the round applies the earlier one of a deleted topic.
func (p *pointSaver) begin(ctx context.Context) error {
	r := p.round
	log, err := openSavedPoint(ctx, r.session)
	if err != nil {
		return err
	}
	newest := r.point
	if newest.Number != r.backup.NewestHeader().Number {
		newest = r.backup.Newest()
	}
	follows := func(t state.Topic) bool {
		return isFollowable(t) && (r.selects(t.Name) || !r.saved.wasPromotedByName(t.Name))
	}
	return log.Begin(ctx, r.backup, newest, savedpoint.Topics{Follows: follows, Held: heldSources(r.saved)})
}

// heldSources returns the source's ids of the saved topics, except those of finished promotions by name.
func heldSources(saved *savedState) map[state.ID]bool {
	held := map[state.ID]bool{}
	for _, t := range saved.topics {
		held[t.Source] = true
	}
	for _, promotion := range saved.promotions {
		if promotion.Finished.IsZero() {
			continue
		}
		for _, part := range promotion.Parts {
			for _, name := range part.Topics {
				delete(held, saved.topics[name].Source)
			}
		}
	}
	return held
}

func (p *pointSaver) prepare(ctx context.Context) (err error) {
	r := p.round
	p.prepared, err = r.savedPoint.Prepare(ctx, r.backup, r.point, r.selects)
	return err
}

// restart follows the emptying of some partitions.
func (p *pointSaver) restart(ctx context.Context, emptied []*partition) error {
	if len(emptied) == 0 {
		return nil
	}
	ids := map[state.PartitionID]bool{}
	for _, partition := range emptied {
		ids[partition.source] = true
	}
	return p.prepared.Restart(ctx, ids)
}

func (p *pointSaver) finish(ctx context.Context) error {
	logEnds := map[state.PartitionID]kafka.Offset{}
	for partition := range p.round.partitions {
		saved := p.round.pointPartition(partition)
		if !partition.awaitsReload && max(partition.next, saved.Start) >= saved.FinishedEnd() {
			logEnds[partition.source] = partition.logEnd
		}
	}
	return p.prepared.Finish(ctx, logEnds)
}

// readAhead keeps batches in memory until they exceed a limit. From then on it passes them on at once.
type readAhead struct {
	next apply.AddBatches
	// free is what is left of the limit, and negative once it is exceeded.
	free int
	runs []aheadRun
}

type aheadRun struct {
	partition kafka.TopicPartition
	batches   []byte
}

func (a *readAhead) add(partition kafka.TopicPartition, batches []byte) error {
	a.free -= len(batches)
	if a.free >= 0 {
		a.runs = append(a.runs, aheadRun{partition: partition, batches: bytes.Clone(batches)})
		return nil
	}
	if err := a.flush(); err != nil {
		return err
	}
	return a.next(partition, batches)
}

func (a *readAhead) flush() error {
	runs := a.runs
	a.runs = nil
	for _, run := range runs {
		if err := a.next(run.partition, run.batches); err != nil {
			return err
		}
	}
	return nil
}

// withGrace returns a context that ends up to roundGrace after its parent, but as soon as another process may be the
// writer. The caller must call stop.
func withGrace(parent context.Context, stillWriter func() error) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		select {
		case <-ctx.Done():
			return
		case <-parent.Done():
		}
		for deadline := time.Now().Add(roundGrace); stillWriter() == nil && time.Now().Before(deadline); {
			if !retry.Sleep(ctx, leaseCheckPause) {
				return
			}
		}
	}()
	return ctx, func() {
		cancel()
		<-ended
	}
}
