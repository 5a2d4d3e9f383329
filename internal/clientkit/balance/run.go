package balance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/protocol/adminconn"
)

// Runner executes plans. Set its exported fields first. It is not safe for concurrent use.
type Runner struct {
	Admin *client.Admin
	Conn  *adminconn.Conn // the connection of Admin
	// Rate limits what each broker sends and receives for moves, in bytes per second.
	Rate int64
	// BatchSize is the number of partitions that are reassigned at a time.
	BatchSize int
	// Report is called when the run starts to wait for copies, and then every ReportInterval.
	Report func(Progress)
	// Warn receives problems that do not end the run.
	Warn func(message string)

	warned map[string]bool
	rated  map[int32]bool // brokers that were given a rate
}

// Progress is how far a run is. It includes the reassignments that were running at its start.
type Progress struct {
	Done, Running, Total    int // partitions
	CopiedBytes, TotalBytes int64
}

// Result is what a run did.
type Result struct {
	Moved   int      // partitions that reached their target
	Elected int      // partitions whose preferred replica became the leader
	Failed  []string // one line for each partition that did not reach its target
}

const (
	// ReportInterval is the time between two calls of Runner.Report.
	ReportInterval = 5 * time.Second
	// stallWarning is how long a run makes no progress before it warns.
	stallWarning = time.Minute
	// outageLimit is how long requests may keep failing before a run gives up.
	outageLimit = 5 * time.Minute
	// The pause between two polls grows while no reassignment completes.
	minPause, maxPause = 20 * time.Millisecond, time.Second
	// changesPerRequest bounds the elections and the changes of replica order in one request.
	changesPerRequest = 1000
)

type reassignments = map[client.TopicPartition]client.PartitionReassignment

func (r *Runner) anyBroker() kmsg.Requestor { return adminconn.Route(r.Conn.Any) }

func (r *Runner) nodes() Nodes { return func(id int32) kmsg.Requestor { return r.Conn.ToNode(id) } }

func (r *Runner) warnOnce(format string, args ...any) {
	if r.warned == nil {
		r.warned = map[string]bool{}
	}
	if message := fmt.Sprintf(format, args...); !r.warned[message] {
		r.warned[message] = true
		r.Warn(message)
	}
}

func isTransient(err error) bool {
	return kerr.IsRetriable(err) || errors.Is(err, client.ErrTimeout) || adminconn.IsUnreachable(err)
}

// retry repeats an idempotent step through a controller failover or the restart of a broker.
func (r *Runner) retry(ctx context.Context, step func() error) error {
	for start := time.Now(); ; {
		err := step()
		if err == nil || ctx.Err() != nil || !isTransient(err) || time.Since(start) > outageLimit {
			return err
		}
		r.warnOnce("Trying again for up to %s: %v", outageLimit, err)
		if !retry.Sleep(ctx, maxPause/4) {
			return ctx.Err()
		}
	}
}

// Read returns the state of the whole cluster, with reassignments and sizes.
func (r *Runner) Read(ctx context.Context) (s *State, err error) {
	err = r.retry(ctx, func() error {
		s, err = r.readTopics(ctx, nil)
		if err != nil {
			return err
		}
		s.ReadLogDirs(ctx, r.nodes())
		for _, b := range s.Brokers {
			if b.DirsErr != nil {
				return fmt.Errorf("the log directories of broker %d: %w", b.ID, b.DirsErr)
			}
		}
		s.ReadSkipped(ctx, r.nodes())
		return nil
	})
	return s, err
}

func (r *Runner) readTopics(ctx context.Context, topics []string) (*State, error) {
	return ReadStateWithReassignments(ctx, r.anyBroker(), topics)
}

// run is one execution of a plan.
type run struct {
	*Runner
	progress Progress // without the running partitions
	result   Result

	waiting []plan.Move
	running map[client.TopicPartition]plan.Move
	ended   []plan.Move // no longer running, and not verified yet

	reported, advanced time.Time
	mostCopied         int64
}

func partitionOf(m plan.Move) client.TopicPartition {
	return client.TopicPartition{Topic: m.Topic, Partition: m.Number}
}

func bytesOf(m plan.Move) int64 { return m.Copied() * int64(len(m.Added())) }

func topicsOf(moves []plan.Move) []string {
	topics := make([]string, len(moves))
	for i, m := range moves {
		topics[i] = m.Topic
	}
	sorting.Sort(topics)
	return slices.Compact(topics)
}

// Run waits for the reassignments that run in s, executes the moves, removes the throttles of
// this and of earlier runs, and elects preferred leaders: for the partitions that it moved, and
// for those of s that elect selects. If it fails or ctx ends, the reassignments that it started
// continue under their throttle.
func (r *Runner) Run(ctx context.Context, s *State, moves []plan.Move, elect func(*Partition) bool) (Result, error) {
	r.rated = map[int32]bool{}
	u := &run{Runner: r, running: map[client.TopicPartition]plan.Move{}, advanced: time.Now()}
	if err := r.retry(ctx, func() error { return u.adopt(ctx, s) }); err != nil {
		return u.result, err
	}
	var reorders []plan.Move
	for _, m := range moves {
		if len(m.Added()) == 0 {
			reorders = append(reorders, m)
			continue
		}
		delete(u.running, partitionOf(m)) // it gets a new target
		u.waiting = append(u.waiting, m)
	}
	for _, m := range slices.AppendSeq(slices.Clone(moves), maps.Values(u.running)) {
		u.progress.Total++
		u.progress.TotalBytes += bytesOf(m)
	}
	u.waiting = interleave(u.waiting)
	for _, phase := range []struct {
		moves []plan.Move
		limit int
	}{{u.waiting, r.BatchSize}, {reorders, changesPerRequest}} {
		u.waiting = phase.moves
		if err := u.execute(ctx, phase.limit); err != nil {
			return u.result, err
		}
	}
	if err := r.removeThrottles(ctx, s); err != nil {
		return u.result, err
	}
	err := u.finish(ctx, elect)
	return u.result, err
}

// adopt takes over the running reassignments. Those of an earlier run get this run's rate.
func (u *run) adopt(ctx context.Context, s *State) error {
	var moving []Partition
	for _, p := range s.Partitions {
		if p.Moving() {
			moving = append(moving, p)
			u.running[p.TopicPartition] = plan.Move{Target: p.Target(),
				Topic: p.Topic, Number: p.Partition, Replicas: without(p.Replicas, p.Adding), Size: p.Size, Skipped: p.Skipped}
		}
	}
	existing, err := u.readLists(ctx, (&State{Partitions: moving}).Topics())
	if err != nil {
		return err
	}
	live, err := ReadState(ctx, u.anyBroker(), []string{})
	if err != nil {
		return err
	}
	own := existing.throttled()
	return u.throttleBrokers(ctx, live, slices.DeleteFunc(moving, func(p Partition) bool { return !own[p.TopicPartition] }))
}

// interleave orders moves so that a batch has as many destinations as possible, each of which
// has a throttle of its own.
func interleave(moves []plan.Move) []plan.Move {
	var rounds [][]plan.Move
	seen := map[int32]int{}
	for _, m := range moves {
		to := m.Added()[0]
		if seen[to] == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[seen[to]] = append(rounds[seen[to]], m)
		seen[to]++
	}
	return slices.Concat(rounds...)
}

// execute keeps up to limit reassignments running until none is left.
func (u *run) execute(ctx context.Context, limit int) error {
	for pause := minPause; len(u.waiting)+len(u.running) > 0; pause = min(pause*3/2, maxPause) {
		done := u.progress.Done
		if n := min(limit-len(u.running), len(u.waiting)); n > 0 {
			if err := u.retry(ctx, func() error { return u.start(ctx, u.waiting[:n]) }); err != nil {
				return err
			}
			u.waiting = u.waiting[n:]
		}
		if !retry.Sleep(ctx, pause) {
			return ctx.Err()
		}
		if err := u.retry(ctx, func() error { return u.poll(ctx) }); err != nil {
			return err
		}
		if u.progress.Done > done {
			pause = minPause
			u.advanced = time.Now()
		}
	}
	return nil
}

// start throttles and reassigns a batch. It changes the run only if it succeeds.
func (u *run) start(ctx context.Context, batch []plan.Move) error {
	s, err := u.readTopics(ctx, topicsOf(batch))
	if err != nil {
		return err
	}
	targets := map[client.TopicPartition][]int32{}
	skipped := map[string]error{}
	var moving []Partition
	for _, m := range batch {
		p := s.Partition(partitionOf(m))
		skipped[partitionOf(m).String()] = checkMove(s, p, m)
		if p == nil || skipped[p.String()] != nil {
			continue
		}
		targets[p.TopicPartition] = m.Target
		sources := without(p.Replicas, p.Adding)
		if adding := without(m.Target, sources); len(adding) > 0 {
			moving = append(moving, Partition{TopicPartition: p.TopicPartition, Replicas: slices.Concat(sources, adding), Adding: adding})
		}
	}
	refused, err := u.refusals(ctx, changesOf(s, targets))
	if err != nil {
		return err
	}
	for _, risk := range refused {
		skipped[risk.Partition.String()] = errors.New(risk.Reason)
		delete(targets, risk.Partition)
	}
	moving = slices.DeleteFunc(moving, func(p Partition) bool { return targets[p.TopicPartition] == nil })
	if err := u.throttleBrokers(ctx, s, moving); err != nil {
		return err
	}
	if err := u.throttleReplicas(ctx, moving); err != nil {
		return err
	}
	grows := slices.ContainsFunc(batch, func(m plan.Move) bool { return len(m.Target) > len(m.Replicas) })
	if err := u.reassign(ctx, targets, grows, skipped); err != nil {
		return err
	}
	for _, m := range batch {
		switch err := skipped[partitionOf(m).String()]; {
		case err == nil:
			u.running[partitionOf(m)] = m
			continue
		case !errors.Is(err, kerr.UnknownTopicOrPartition):
			u.result.Failed = append(u.result.Failed, fmt.Sprintf("%s: %v", m.Partition, err))
		}
		u.progress.Total--
		u.progress.TotalBytes -= bytesOf(m)
	}
	return nil
}

// checkMove keeps invariant 2. A partition can have its target already if a request is repeated.
func checkMove(s *State, p *Partition, m plan.Move) error {
	switch {
	case p == nil:
		return kerr.UnknownTopicOrPartition
	case slices.Equal(p.Target(), m.Target):
		return nil
	case !slices.Equal(p.Target(), m.Replicas):
		return fmt.Errorf("its replicas have changed to %v since the plan was made", p.Target())
	}
	for _, id := range m.Added() {
		if !s.IsLive(id) {
			return fmt.Errorf("its destination, broker %d, is down", id)
		}
	}
	return nil
}

// reassign adds the partitions that the controller rejects to rejected. Unless grows is set,
// the controller rejects a change of the replication factor.
func (u *run) reassign(ctx context.Context, targets map[client.TopicPartition][]int32, grows bool, rejected map[string]error) error {
	err := u.Admin.AlterPartitionReassignments(ctx, targets, client.ReassignmentOptions{KeepReplicationFactor: !grows})
	if errors.Is(err, kerr.UnsupportedVersion) { // before Kafka 4.1
		err = u.Admin.AlterPartitionReassignments(ctx, targets, client.ReassignmentOptions{})
	}
	for _, err := range adminconn.SplitErrors(err) {
		one, ok := errors.AsType[*client.ResourceError](err)
		if !ok || errors.Is(err, kerr.ClusterAuthorizationFailed) || (isTransient(err) && !errors.Is(err, kerr.UnknownTopicOrPartition)) {
			return err
		}
		rejected[one.Resource[len("partition "):]] = one.Err
	}
	return nil
}

// poll notes the reassignments that have ended, and removes their throttles.
func (u *run) poll(ctx context.Context) error {
	listed, err := u.Admin.ListPartitionReassignments(ctx)
	if err != nil {
		return err
	}
	var ended []plan.Move
	var moving []Partition
	for _, tp := range sorting.KeysFunc(u.running, comparePartitions) {
		if r, ok := listed[tp]; ok {
			moving = append(moving, Partition{TopicPartition: tp, Replicas: r.Replicas, Adding: r.Adding, Skipped: u.running[tp].Skipped})
		} else {
			ended = append(ended, u.running[tp])
		}
	}
	if err := u.releaseReplicas(ctx, topicsOf(ended), listed); err != nil {
		return err
	}
	for _, m := range ended {
		delete(u.running, partitionOf(m))
		u.progress.Done++
		u.progress.CopiedBytes += bytesOf(m)
	}
	u.ended = append(u.ended, ended...)
	if len(moving) > 0 && time.Since(u.reported) >= ReportInterval {
		u.report(ctx, moving)
	}
	return nil
}

func (u *run) report(ctx context.Context, moving []Partition) {
	ctx, cancel := context.WithTimeout(ctx, ReportInterval/2)
	defer cancel()
	p := u.progress
	copied := int64(0)
	for _, m := range u.running {
		copied += bytesOf(m)
	}
	for _, backlog := range Backlog(ctx, u.nodes(), moving) {
		copied -= backlog
	}
	p.Running = len(moving)
	p.CopiedBytes = p.CopiedBytes + max(copied, 0)
	u.Report(p)
	u.reported = time.Now()
	switch {
	case p.CopiedBytes > u.mostCopied:
		u.mostCopied = p.CopiedBytes
		u.advanced = u.reported
	case u.reported.Sub(u.advanced) > stallWarning:
		u.advanced = u.reported
		u.Warn(fmt.Sprintf("No progress for %s, for example on %s. A broker may be down, or producers may write faster than the throttle; barnabas doctor looks for the cause.",
			stallWarning, moving[0].TopicPartition))
	}
}
