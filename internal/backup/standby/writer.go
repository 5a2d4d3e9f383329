package standby

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/clientkit/groupmember"
)

// Group is the group of the standby cluster that chooses the writer.
const Group = archive.WriterGroup

const (
	// stopTimeout is how long the group waits for a writer that is alive to stop its work.
	stopTimeout = 30 * time.Second
	// leaveTimeout limits the attempt to leave the group, which only saves the next writer some time.
	leaveTimeout = 2 * time.Second
)

// rank is the metadata of a member. The member with the highest rank becomes the writer.
type rank byte

const (
	followerRank rank = iota + 1
	promotionRank
	// runningPromotionRank lets a promotion go on with its work while the group rebalances.
	runningPromotionRank
)

var errNotWriter = errors.New("another process may write to the standby by now")

// writerRole describes a process that wants to be the writer.
type writerRole struct {
	cluster *inspect.Cluster
	rank    rank
	// waiting is called when another member has been chosen.
	waiting func()
	// work runs while this member is the writer, and its context ends when the member stops being that. A process
	// that has been suspended learns this too late, so work calls stillWriter before each change, which checks the
	// lease by the clock.
	work func(ctx context.Context, stillWriter func() error) error
}

// run joins the group, and returns the result of work. A follower's work is stopped for each rebalance,
// and starts again if it is still the writer. A promotion that loses its membership fails.
func (w writerRole) run(ctx context.Context) error {
	var session groupmember.Session
	member, err := groupmember.Start(groupmember.Config{
		Properties:       w.cluster.Properties(client.Properties{"group.id": Group, "group.protocol": "classic", "session.timeout.ms": "10000", "heartbeat.interval.ms": "500"}),
		ProtocolType:     "standby",
		Assign:           chooseWriter,
		RebalanceTimeout: stopTimeout,
		Session:          &session,
		Log:              slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	var running job
	defer func() {
		running.stop()
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		_ = member.Close(leaving, groupmember.Leave) // Otherwise the session expires.
	}()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-running.result:
			running.cancel()
			running = job{}
			return err
		case event := <-member.Events():
			if err := w.handle(ctx, event, &running, &session); err != nil {
				return fmt.Errorf("group %s of the standby: %w", Group, err)
			}
		}
	}
}

func (w writerRole) handle(ctx context.Context, event groupmember.Event, running *job, session *groupmember.Session) error {
	isPromoting := w.rank == promotionRank && running.isStarted()
	switch e := event.(type) {
	case groupmember.Rebalance:
		announcedRank := runningPromotionRank
		if !isPromoting {
			running.stop()
			announcedRank = w.rank
		}
		e.Join(groupmember.Protocol{Name: "writer-1", Metadata: []byte{byte(announcedRank)}})
	case groupmember.Assigned:
		switch isWriter := len(e.Assignment) > 0; {
		case !isWriter && isPromoting:
			return errNotWriter
		case !isWriter:
			w.waiting()
		case !running.isStarted():
			lease := session.Lease()
			running.start(ctx, func(ctx context.Context) error { return w.work(ctx, func() error { return checkLease(lease) }) })
		}
	case groupmember.Lost:
		return e.Err
	case groupmember.Failed:
		return e.Err
	}
	return nil
}

func checkLease(lease *groupmember.Lease) error {
	if lease == nil || !lease.Held() {
		return errNotWriter
	}
	return nil
}

// chooseWriter gives one byte to the writer, and nothing to the other members.
func chooseWriter(_ context.Context, group groupmember.Group) (map[string][]byte, error) {
	writer := slices.MaxFunc(group.Members, func(a, b groupmember.Peer) int { return bytes.Compare(a.Metadata, b.Metadata) })
	return map[string][]byte{writer.MemberID: {1}}, nil
}

// job is the goroutine of a writer. The zero value is none.
type job struct {
	cancel context.CancelFunc
	result chan error
}

func (j *job) isStarted() bool { return j.result != nil }

func (j *job) start(ctx context.Context, work func(context.Context) error) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan error, 1)
	go func() { result <- work(ctx) }()
	*j = job{cancel: cancel, result: result}
}

// stop returns when the goroutine has ended.
func (j *job) stop() {
	if j.isStarted() {
		j.cancel()
		<-j.result //nolint:errcheck // the job is abandoned
		*j = job{}
	}
}
