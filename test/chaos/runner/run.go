package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/workload"
)

// Options describes a run.
type Options struct {
	// Binary is the path of barnabas.
	Binary string
	// Dir is an empty directory. It receives the nodes' logs and, after findings, their data.
	Dir  string
	Seed uint64
	// Duration is for how long new rounds are drawn. Lasting faults that have not had their turn
	// by then still run. A Script runs to its end instead.
	Duration time.Duration
	// Script lists rounds, such as "kill+loss,power-cut-all". "" draws them from the seed.
	Script string
	// PowerCuts, unless it is zero, replaces the faults by so many power cuts of all nodes. The
	// load is then heavier, and the scrub is off.
	PowerCuts int
	// Healthy replaces the faults by a strain that must move no leader: "pauses", "busy" or "delay".
	// It lasts for Duration, and implies DefaultTimeouts.
	Healthy string
	// Skip has patterns of kinds that are not drawn, such as "flip-*".
	Skip []string
	Modes
	// Flush sets log.flush.interval.messages=1 on the brokers, which widens the fault budget.
	Flush bool
	// IgnoreBudget allows a Script to lose records, which tests the checks.
	IgnoreBudget bool
	// WritableWithin is how soon after healing the cluster must accept writes. Zero is five
	// broker sessions.
	WritableWithin time.Duration
	// Log receives a line for each step.
	Log io.Writer
}

// run is the state of Run. Between rounds only its goroutine uses it.
type run struct {
	*cluster
	report *Report
	load   *load

	writableLimit time.Duration
	repairing     bool // the round has destroyed synced bytes

	overBudget bool                 // a round has exceeded the fault budget, so any topic may have lost records
	sacrificed []string             // topics of which a fault has destroyed every copy of some records
	lost       []loss               // what the round has taken below the stored high watermarks
	planted    []string             // partitions that a fault has given the records of another
	conflicts  map[string]time.Time // when a partition began to wait for an operator in this round, or was last attended to

	acted time.Time // when the runner last followed advice

	unclean *uncleanCheck // nil without Modes.Unclean

	outages int // of the bucket, by checkOutage
	expired int // records of expiringTopic, as of its last audit

	partitions []partition                                            // of the lasting topics, when the cluster was last whole
	before     kmsg.DescribeQuorumResponseTopicPartition              // when the cluster was last whole
	removing   *kmsg.DescribeQuorumResponseTopicPartitionReplicaState // a removal of unknown outcome
}

// Run runs a cluster under faults, within rig.Isolate. What the cluster does wrong is in
// the report; an error means that the run itself has failed. If ctx ends, the round is cut
// short and the final checks still run.
func Run(ctx context.Context, o Options) (_ *Report, err error) {
	if err := errors.Join(o.check(), checkSteppedClock(o)); err != nil {
		return nil, err
	}
	if o.PowerCuts > 0 {
		if o.Script != "" || o.Healthy != "" {
			return nil, errors.New("-power-cuts excludes -script and -healthy")
		}
		o.Script = powerCutScript(o.PowerCuts)
	}
	plan := drawRounds
	if o.Script != "" {
		plan = scriptedRounds
	}
	if o.Healthy != "" {
		plan = healthyRounds
		o.DefaultTimeouts = true
	}
	rounds, err := plan(o)
	if err != nil {
		return nil, err
	}
	if o.Script != "" {
		o.Lasting = o.Lasting || slices.ContainsFunc(slices.Collect(rounds), round.isLasting)
	}
	r := &run{report: newReport(o.Log), conflicts: map[string]time.Time{}, writableLimit: cmp.Or(o.WritableWithin, o.writableLimit())}
	if o.Unclean {
		r.unclean = &uncleanCheck{log: newElectionLog(ledgerTopic)}
	}
	r.cluster, err = newCluster(o, r.report)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.begin(ctx, o); err != nil {
		return nil, fmt.Errorf("starting the cluster: %w", err)
	}
	err = r.play(ctx, o, rounds)
	if err == nil {
		r.conclude(context.WithoutCancel(ctx), o.Dir)
	} else {
		r.load.end(workload.ErrAbandoned)
	}
	if errors.Is(err, errNotRecovered) {
		err = nil
	}
	for _, n := range r.nodes {
		if err := n.checkLog(); err != nil {
			r.report.find("%v", err)
		}
	}
	err = errors.Join(err, r.checkLossReports(), r.noteConflicts())
	if len(r.report.Findings) > 0 {
		err = errors.Join(err, r.saveData())
	}
	return r.report, err
}

// begin starts the nodes and the clients, and waits until all of them work.
func (r *run) begin(ctx context.Context, o Options) error {
	r.load = newLoad(r.view.Bootstrap(), r.modes, r.report)
	if o.PowerCuts > 0 {
		r.load.speedup = powerCutSpeedup
	}
	if err := r.eachNode((*node).start); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{r.whole, r.setFeatures, r.addQueue, r.load.createTopics} {
		if err := poll(ctx, wholeLimit, step); err != nil {
			return err
		}
	}
	r.load.start()
	err := poll(ctx, wholeLimit, r.load.progress())
	if err == nil {
		err = poll(ctx, wholeLimit, r.whole)
	}
	if err != nil {
		r.load.end(workload.ErrAbandoned)
	}
	return err
}

// setFeatures turns eligible leader replicas off if the modes say so.
func (r *run) setFeatures(ctx context.Context) error {
	if !r.modes.WithoutELR {
		return nil
	}
	_, err := r.tool(ctx, "features", "--bootstrap-server", r.view.Bootstrap(), "disable", "--feature", "eligible.leader.replicas.version")
	return err
}

// errNotRecovered ends a run early, because the fault budget assumes a whole cluster.
var errNotRecovered = errors.New("the cluster has not recovered")

// progressEach says after which rounds the run waits for the clients. They need their own
// timeouts to recover, so in the other rounds faults meet them while they do.
const progressEach = 4

func (r *run) play(ctx context.Context, o Options, rounds iter.Seq[round]) error {
	end := time.Now().Add(o.Duration)
	recovery := context.WithoutCancel(ctx)
	for rd := range rounds {
		overdue := o.Script == "" && time.Now().After(end)
		if ctx.Err() != nil || (overdue && !rd.owed) {
			break
		}
		if overdue && !rd.isLasting() {
			continue
		}
		r.overBudget = r.overBudget || checkBudget(rd.faults, o.Flush) != nil
		r.report.Rounds++
		r.report.logf("round %d: %s", r.report.Rounds, rd)
		repaired, err := r.inject(ctx, rd)
		if err == nil {
			err = r.awaitRecovery(recovery, rd, repaired)
		}
		r.requireLossReports(recovery)
		if err == nil {
			err = r.checkUnclean(recovery, rd.has(losesSynced) || (rd.has(losesUnsynced) && !o.Flush))
		}
		for _, n := range r.nodes {
			n.impaired = time.Time{}
		}
		if err == nil && r.report.Rounds%progressEach == 0 {
			err = r.require(recovery, "the clients make no progress", wholeLimit, r.load.progress())
		}
		if err == nil {
			err = r.checkTiered(recovery)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// injection is a fault while it runs.
type injection struct {
	fault
	*run
	ctx   context.Context
	rng   *rand.Rand
	node  *node // its target
	order []int // all node ids

	networkFaults *sync.WaitGroup // those of its round
	partition     partition       // the one that it destroys, if it has chosen one
	survivor      *node           // keeps running while the target becomes the last leader; nil for other kinds

	missed   bool         // it has had no effect, and is not counted
	repaired func() error // may be nil; fails until the damage that it leaves is repaired
}

func (in *injection) logf(format string, args ...any) {
	in.report.logf("  %s: %s", in.name, fmt.Sprintf(format, args...))
}

// wait lets the fault last.
func (in *injection) wait() { workload.Sleep(in.ctx, in.hold) }

// awaitNetwork waits until the network faults of the round have healed.
func (in *injection) awaitNetwork() { in.networkFaults.Wait() }

// expect waits for a check to pass while the fault lasts. Otherwise it reports a finding.
func (in *injection) expect(problem string, limit time.Duration, check func(context.Context) error) bool {
	return in.require(context.WithoutCancel(in.ctx), problem, limit, check) == nil
}

// plan gives each fault of a round its target, and prepares it.
func (r *run) plan(ctx context.Context, rd round) (injections []*injection, err error) {
	order := slices.Clone(rd.order)
	if i := slices.Index(order, int(r.before.LeaderID)); rd.atController && i >= 0 {
		order[0], order[i] = order[i], order[0]
	}
	r.repairing = false
	free := order
	networkFaults := new(sync.WaitGroup)
	for _, f := range rd.faults {
		in := &injection{fault: f, run: r, ctx: ctx, rng: rand.New(rand.NewPCG(f.seed, 0)), order: order, networkFaults: networkFaults}
		if f.network {
			in.node = r.nodes[order[in.rng.IntN(2)]-1]
			networkFaults.Add(1)
		} else {
			in.node = r.nodes[free[0]-1]
			free = free[1:]
		}
		injections = append(injections, in)
		if f.prepare == nil {
			continue
		}
		if err := f.prepare(in); err != nil && ctx.Err() == nil {
			return nil, fmt.Errorf("preparing %s: %w", f.name, err)
		}
		if err := r.require(context.WithoutCancel(ctx), "the cluster is not whole", wholeLimit, r.whole); err != nil {
			return nil, err
		}
	}
	return injections, nil
}

// inject runs the faults of a round and the operations beside them, until all have healed.
func (r *run) inject(ctx context.Context, rd round) (repaired func() error, err error) {
	injections, err := r.plan(ctx, rd)
	if err != nil {
		return nil, err
	}
	r.repairing = rd.has(losesSynced)
	r.report.logf("  the active controller is node %d", r.before.LeaderID)
	var faults, operations sync.WaitGroup
	operating, cancel := context.WithCancel(ctx)
	if !rd.isLasting() { // its checks count leader changes, and need to know where the replicas are
		operations.Go(func() { r.operate(operating, rd) })
	}
	errs := make([]error, len(injections))
	for i, in := range injections {
		faults.Go(func() {
			workload.Sleep(ctx, in.after)
			errs[i] = in.fault.inject(in)
			in.logf("healed")
			if in.network {
				in.networkFaults.Done()
			}
		})
	}
	faults.Wait()
	cancel()
	operations.Wait()
	for i, in := range injections {
		if errs[i] != nil {
			return nil, fmt.Errorf("%s: %w", in.name, errs[i])
		}
		if !in.missed {
			r.report.count(r.report.Faults, in.name)
		}
		if in.repaired != nil {
			repaired = in.repaired
		}
	}
	return repaired, nil
}

// awaitRecovery measures how long the cluster takes to become writable and whole. If it has
// needed an operator, the times count from that operator's last step.
func (r *run) awaitRecovery(ctx context.Context, rd round, repaired func() error) error {
	healed := time.Now()
	operator := &operator{run: r}
	supervised := r.supervised
	if slices.ContainsFunc(rd.faults, func(f fault) bool { return f.manual }) {
		supervised = operator.attend
	}
	late := time.AfterFunc(r.writableLimit, r.saveState)
	err := r.require(ctx, "the cluster is not writable", wholeLimit, supervised(r.writable))
	late.Stop()
	if err != nil {
		return err
	}
	if r.acted.After(healed) {
		healed = r.acted
	}
	writable := time.Since(healed)
	r.report.Writable = append(r.report.Writable, writable)
	if writable > r.writableLimit {
		r.report.find("round %d: the cluster was writable only after %v", r.report.Rounds, writable.Round(time.Millisecond))
	}
	err = r.require(ctx, "the cluster is not whole", wholeLimit-time.Since(healed), supervised(func(ctx context.Context) error {
		if repaired != nil {
			if err := repaired(); err != nil {
				return err
			}
		}
		return r.whole(ctx)
	}))
	if err != nil {
		return err
	}
	r.report.Whole = append(r.report.Whole, time.Since(healed))
	r.report.logf("  writable after %.1fs, whole after %.1fs", writable.Seconds(), time.Since(healed).Seconds())
	for _, n := range r.nodes {
		n.mayExit.Store(false)
		n.mayRefuse = false
	}
	err = r.noteConflicts()
	clear(r.conflicts)
	return err
}

// supervised starts the nodes that a disk error has stopped before each check, as systemd
// would. It also restarts those that run on without the directory that had the error, and attends
// to conflicting logs. A node that has exited without a reason stays down.
func (r *run) supervised(check func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, n := range r.nodes {
			if err := r.attendRefusal(ctx, n); err != nil {
				return err
			}
			if len(n.disks) > 1 && n.running() && n.mayExit.Load() && n.hasOfflineDirectory(ctx) {
				r.report.logf("  node %d has an offline directory and is stopped", n.id)
				if err := n.stop(syscall.SIGTERM); err != nil {
					return err
				}
			}
			if !n.running() && n.mayExit.Load() {
				r.report.logf("  node %d has exited after a disk error and is started", n.id)
				if err := n.start(); err != nil {
					return err
				}
			}
		}
		if err := r.attendConflicts(ctx); err != nil {
			return err
		}
		return check(ctx)
	}
}

// require waits for a check to pass. Otherwise it reports a finding and ends the run.
func (r *run) require(ctx context.Context, problem string, limit time.Duration, check func(context.Context) error) error {
	if err := poll(ctx, limit, check); err != nil {
		r.report.find("round %d: %s: %v", r.report.Rounds, problem, err)
		r.saveState()
		return errNotRecovered
	}
	return nil
}

func (r *run) saveState() {
	for _, n := range r.nodes {
		n.saveState(time.Now().Format("150405"))
	}
}

// conclude stops the clients and checks their histories and the replicas.
func (r *run) conclude(ctx context.Context, dir string) {
	if r.require(ctx, "the clients make no progress", wholeLimit, r.load.progress()) != nil {
		r.load.end(workload.ErrAbandoned)
	} else {
		r.load.end(nil)
	}
	if r.store != nil {
		_ = r.auditExpiring(ctx) // it has reported its finding
		r.checkMostlyRemote(ctx)
		defer r.concludeTiered(ctx)
	}
	r.load.audit(ctx, dir)
	if u := r.unclean; u != nil && r.checkUnclean(ctx, false) == nil {
		r.report.checked("%s: %d elections that can lose records; %d acknowledged records kept, %d lost through them", ledgerTopic, len(u.elections), u.kept, u.lost)
	}
	_ = r.require(ctx, "the replicas differ", time.Minute, func(context.Context) error {
		equal, err := r.compareReplicas()
		if err == nil {
			r.report.checked("equal replicas: %d partitions with %d batches; %d compacted ones compared by offsets", equal.Partitions, equal.Batches, equal.Compacted)
		}
		return err
	}) // it has reported its finding
}
