package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/history"
	"barnabas/test/chaos/workload"
)

const (
	queuePause   = 200 * time.Millisecond
	queueWorkers = 5 // more than the partitions, so that members share them
	// shareStateTopic holds the state of share partitions.
	shareStateTopic = "__share_group_state"
)

// addQueue adds the clients of a share group to the load, if the cluster has enabled share groups.
func (r *run) addQueue(ctx context.Context) error {
	return r.load.withClient(func(cl *kgo.Client) error {
		enabled, err := workload.HasShareGroups(ctx, cl)
		if err != nil || !enabled {
			return err
		}
		r.load.queue = workload.NewQueue(r.load.address, "share-", r.modes.longestFault())
		return r.load.queue.Configure(ctx, cl)
	})
}

func (l *load) startQueue(ctx context.Context, client func(name string, work func() error)) {
	q := l.queue
	if q == nil {
		return
	}
	client("the producer of "+q.Topic, func() error { return q.Feed(ctx, queuePause) })
	client("the observer of "+q.Group, func() error { return q.Observe(ctx, observerPause) })
	for i := range uint64(queueWorkers) {
		name := fmt.Sprint("worker-", i)
		client(name+" of "+q.Group, func() error { return q.Work(ctx, name, i) })
	}
}

// queueProgress returns a check that a record was sent and one was accepted since this call.
func (l *load) queueProgress() func() error {
	q := l.queue
	if q == nil {
		return func() error { return nil }
	}
	sent := q.Sent.Load()
	accepted := q.Accepted.Load()
	return func() error {
		if q.Sent.Load() == sent || q.Accepted.Load() == accepted {
			return fmt.Errorf("%s has %d new records and %d new accepts", q.Group, q.Sent.Load()-sent, q.Accepted.Load()-accepted)
		}
		return nil
	}
}

// auditQueue drains the queue and checks its history. It writes one with anomalies to dir.
func (l *load) auditQueue(ctx context.Context, dir string) error {
	q := l.queue
	if q == nil {
		l.report.checked("no share group, because the cluster has not enabled them")
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, wholeLimit)
	defer cancel()
	result, err := q.Audit(ctx)
	l.report.checked("%s: %d acknowledged records; %d accepted, %d rejected, %d at the delivery limit, %d finished without confirmation, %d at the limit only by lost fetches; %d deliveries, %d provably held: %d anomalies",
		q.Topic, q.Sent.Load(), result.Accepted, result.Rejected, result.Exhausted, result.Unconfirmed, result.Unseen, result.Deliveries, result.Exclusive, len(result.Anomalies))
	if len(result.Anomalies) == 0 {
		return err
	}
	l.reportAnomalies(result.Anomalies)
	f, createErr := os.Create(filepath.Join(dir, q.Topic+".history.json"))
	if createErr != nil {
		return errors.Join(err, createErr)
	}
	return errors.Join(err, q.WriteJSON(f), f.Close())
}

// reportAnomalies makes findings of the first anomalies of each name.
func (l *load) reportAnomalies(anomalies []history.Anomaly) {
	shown := map[history.Name]int{}
	for _, a := range anomalies {
		shown[a.Name]++
		if shown[a.Name] <= shownAnomalies {
			l.report.find("%s", a)
		}
	}
}
