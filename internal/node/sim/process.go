package sim

import (
	"cmp"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"barnabas/internal/base/clock"
	"barnabas/internal/base/clock/clocktest"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/controller"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/loader"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"barnabas/internal/base/chans"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stopTimeout bounds each of the two waits of a clean stop: for the broker's controlled shutdown, and for
// the controller's handover of the quorum.
const stopTimeout = 3 * time.Second

// process is one run of a node's server, wired as in package node.
type process struct {
	*node
	log         *slog.Logger
	incarnation kafka.UUID
	steps       *clock.Steps

	quorum     *quorum.Quorum // nil until it is open
	loader     *loader.Loader
	controller *controller.Controller // nil without the role
	broker     *broker                // nil without the role
	leader     quorum.LeaderChange    // the last one that named a leader
	stepped    bool                   // the quorum has taken up its election state
	delivered  kafka.Offset           // the end of the metadata that the loader has

	quorumStep, publication, snapshot alarm
	calls                             []*call  // to this process
	lossReports                       []string // log lines that are not checked yet

	// acknowledged has the acks=1 batches that the process has acknowledged. dropped has those that its logs
	// have lost in the current event, and dropReports the log lines about that.
	acknowledged map[partitionBatch]bool
	dropped      []partitionBatch
	dropReports  []dropReport
	reportedFrom []kafka.Offset // the first offset of each partition's last WARN about that
	// refusedBy says when each broker last refused a connection of this process.
	refusedBy map[kafka.BrokerID]time.Duration
	// noControllerAt says when each broker last told this process that it has no active controller.
	noControllerAt map[kafka.BrokerID]time.Duration

	frozenSince, frozenUntil time.Duration
	longFreezeEnd            time.Duration // of the last freeze of at least longFreeze

	stopping   bool
	handedOver <-chan struct{} // not nil once the quorum is shutting down
	stopBy     time.Duration

	// dead says that nothing that the process does has an effect any more. It can become
	// true in the middle of an event, after which onDeath runs.
	dead    bool
	onDeath func()
}

func (n *node) start() *process {
	w := n.w
	p := &process{
		node: n, acknowledged: map[partitionBatch]bool{}, reportedFrom: make([]kafka.Offset, w.Partitions), refusedBy: map[kafka.BrokerID]time.Duration{},
		noControllerAt: map[kafka.BrokerID]time.Duration{},
	}
	p.log = p.logger()
	p.steps = clock.NewSteps(p.Now, func(step time.Duration) { w.note("clock step noticed", n.id, step) })
	n.process = p
	n.poweredOff = false
	n.disk.Inject(nil)
	n.keepFull()
	w.after(0, p, p.open)
	return p
}

func (p *process) open() {
	w := p.w
	c := p.config
	var err error
	p.incarnation, err = kafka.RandomUUID(w.entropy)
	w.must(err)
	p.quorum, err = quorum.Open(quorum.Options{
		FS: p.disk, Dir: dataDir, NodeID: p.id, DirectoryID: p.identity, ClusterID: clusterID, BrokerOnly: !p.isController,
		Config: c.Quorum, ListenerName: controllerListener, Endpoints: p.endpoints(), StaticVoters: quorum.StaticVoters(c.Quorum, controllerListener),
		SegmentBytes: cmp.Or(w.MetadataSegmentBytes, 1500), SegmentAge: time.Hour, MaxRetentionBytes: 2000, MaxRetention: -1, KeepReserve: w.Lasting.Fault == FullDisk,
		Clustered:      func() bool { _, other := c.OtherController(); return other },
		RenewDirectory: func() (kafka.UUID, error) { return p.renewIdentity(), nil }, ReplaceOwnEntry: w.MetadataDamage && !p.isBroker,
		Transport: quorumTransport{p}, Now: p.Now, Random: w.random.Int64N, Wake: p.wakeQuorum, Fatal: p.fatal, Logger: p.log,
	})
	if err != nil {
		p.fatal(err)
		return
	}
	o := loader.Options{
		CaughtUp: func(next kafka.Offset) bool {
			hw := p.quorum.Status().LeaderHighWatermark
			return hw != kafka.NoOffset && next >= hw
		},
		CreateSnapshot: p.createSnapshot, SnapshotBytes: int64(w.SnapshotBytes), Now: p.Now, Logger: p.log,
	}
	if p.isController {
		p.openController()
		o.ControllerPublishers = []loader.Publisher{{Name: "controller", Publish: func(d *image.Delta) { p.controller.Committed(d.New.Position.Offset, d.New) }}}
	}
	if p.isBroker {
		if err := p.openBroker(); err != nil {
			p.fatal(err)
			return
		}
		o.Publishers = []loader.Publisher{{Name: "broker", Publish: p.broker.queueDelta}}
	}
	p.loader = loader.New(o)
	p.quorum.Attach(p)
	p.wakeQuorum()
}

// fatal is given the errors that stop a server. Only a dying process has a failing disk.
func (p *process) fatal(err error) {
	if !p.dead {
		p.w.fail(NoFailure, "node %d has stopped: %v", p.id, err)
	}
}

// Now implements controller.Clock and membership.Clock.
func (p *process) Now() time.Time {
	if p.w.Lasting.Fault == ClockJump {
		return clocktest.Stepped(p.w.now(), p.clockStep)
	}
	return p.w.now()
}

// AfterFunc implements controller.Clock and membership.Clock.
func (p *process) AfterFunc(d time.Duration, f func()) func() bool { return p.w.after(d, p, f).cancel }

// alarm runs a function at the earliest of the times for which it is set.
type alarm struct{ next *event }

func (a *alarm) set(p *process, d time.Duration, do func()) {
	if a.next != nil && a.next.do != nil && a.next.at <= p.w.elapsed+max(d, 0) {
		return
	}
	a.next.cancel()
	a.next = p.w.after(d, p, do)
}

func (p *process) wakeQuorum() { p.quorumStep.set(p, p.w.delay(300*time.Microsecond), p.stepQuorum) }

func (p *process) stepQuorum() {
	next, err := p.quorum.Step()
	p.stepped = true
	p.noteSynced()
	if err == nil && !next.IsZero() {
		p.quorumStep.set(p, next.Sub(p.Now()), p.stepQuorum)
	}
}

func (p *process) noteSynced() {
	if p.dead {
		return
	}
	p.w.metadata.refresh(p)
	m := &p.metadataLog
	// A sole voter promises only what it commits.
	if end := m.entries.end(); end > p.syncedMetadata && (!p.soleVoter() || end <= p.delivered) {
		p.syncedMetadata = end
		p.checkDurable("__cluster_metadata-0", m, m.entries[len(m.entries)-1])
	}
}

type quorumTransport struct{ p *process }

func (t quorumTransport) Close() {}

func (t quorumTransport) Send(address string, req kmsg.Request, timeout time.Duration, done func(kmsg.Response, error)) {
	w := t.p.w
	t.p.noteSynced()
	if _, campaigns := req.(*kmsg.VoteRequest); campaigns {
		t.p.checkIdentity()
	}
	(&call{w: w, from: t.p, to: w.resolve(address), timeout: timeout, done: done}).send(req)
}

// LoadSnapshot implements quorum.Listener.
func (p *process) LoadSnapshot(r *metalog.SnapshotReader) error {
	id := r.ID()
	if err := p.loader.LoadSnapshot(id.EndOffset, id.Epoch, r); err != nil || p.dead {
		return err
	}
	p.w.metadata.snapshotLoaded(p)
	p.schedulePublication()
	return nil
}

// Committed implements quorum.Listener.
func (p *process) Committed(batches []record.Batch) error {
	if p.dead {
		return nil
	}
	p.w.metadata.delivered(p, batches)
	p.schedulePublication()
	return p.loader.Apply(batches)
}

// LeaderChanged implements quorum.Listener.
func (p *process) LeaderChanged(c quorum.LeaderChange) {
	switch {
	case p.dead:
		return
	case c.IsLeader:
		p.w.metadata.established(p, c)
		p.controller.BecomeLeader(p.leadership(c))
	case p.controller != nil:
		p.controller.Resign()
	}
	if c.LeaderID != kafka.NoBroker && c != p.leader && p.broker != nil {
		p.leader = c
		p.w.after(0, p, p.broker.controllerChanged)
	}
}

// CutBack implements quorum.Listener.
func (p *process) CutBack(c quorum.LeaderChange) {
	if p.capacity == 0 {
		p.fatal(syscall.ENOSPC)
		return
	}
	p.controller.CutBack(p.leadership(c))
}

func (p *process) leadership(c quorum.LeaderChange) controller.Leadership {
	return controller.Leadership{Epoch: c.Epoch, Next: c.NextOffset, Committed: p.loader.Loaded(), OpenTransaction: p.loader.InTransaction()}
}

func (p *process) schedulePublication() {
	p.publication.set(p, p.w.delay(300*time.Microsecond), func() {
		p.loader.Publish()
		p.snapshot.set(p, p.w.delay(5*time.Millisecond), func() { p.loader.WriteSnapshot() })
	})
}

func (p *process) createSnapshot(at image.Position) (loader.SnapshotWriter, error) {
	writer, err := p.quorum.CreateSnapshot(metalog.SnapshotID{EndOffset: at.Offset + 1, Epoch: at.Epoch}, at.Timestamp)
	if err == metalog.ErrSnapshotExists {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	p.w.counts["snapshot written"]++
	return writer, nil
}

// settle follows each event of the process: it does what goroutines that wait for a
// condition would do, and checks the invariants.
func (p *process) settle() {
	if !p.dead && p.broker != nil {
		p.broker.settle()
	}
	if !p.dead {
		p.calls = slices.DeleteFunc(p.calls, func(c *call) bool { return c.done == nil })
		p.refreshMirrors()
		p.w.metadata.check(p)
		p.w.records.check(p)
	}
	if !p.dead && p.stopping {
		p.continueStop()
	}
	if p.dead {
		p.exit()
	}
}

// dieAtWrite lets the process die at a write or sync, after so many more have succeeded.
func (p *process) dieAtWrite(n int) {
	p.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRead || op.Kind == vfs.OpOpen || op.Kind == vfs.OpReadDir {
			return vfs.Fault{}
		}
		n--
		if n >= 0 {
			return vfs.Fault{}
		}
		if !p.dead {
			p.w.note("crash in a disk operation", p.id, op.Kind, op.Path)
		}
		p.dead = true
		return vfs.Fault{Err: syscall.EIO}
	})
}

// exit removes the process from its node.
func (p *process) exit() {
	if p.process != p {
		return
	}
	p.dead = true
	p.process = nil
	p.disk.Inject(nil)
	p.onDeath()
	if !p.poweredOff {
		p.resetConnections()
	}
}

// beginStop starts a clean stop: the controlled shutdown of the broker, then the hand-over of
// the quorum's leadership.
func (p *process) beginStop() {
	p.stopping = true
	if b := p.broker; b != nil && b.member != nil {
		b.member.Shutdown(p.Now().Add(stopTimeout))
	}
}

func (p *process) continueStop() {
	b := p.broker
	if p.handedOver == nil {
		if b != nil && b.member != nil && !chans.IsClosed(b.member.Stopped()) {
			return
		}
		if b != nil {
			b.stopServing()
		}
		p.handedOver = p.quorum.BeginShutdown()
		p.stopBy = p.w.elapsed + stopTimeout
		p.w.after(stopTimeout, p, func() {})
	}
	if p.isController && !chans.IsClosed(p.handedOver) && p.w.elapsed < p.stopBy {
		return
	}
	if b != nil {
		b.replicas.Close(b.epoch())
	}
	if p.controller != nil {
		p.controller.Close()
	}
	if err := p.quorum.Close(); err != nil {
		p.fatal(err)
	}
	p.dead = true
}
