package node

import (
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	goruntime "runtime"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/base/budget"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/coordinator/cluster"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/runtime"
	"barnabas/internal/broker/coordinator/shareoffsets"
	"barnabas/internal/broker/coordinator/sharestore"
	"barnabas/internal/broker/coordinator/transactions"
	"barnabas/internal/broker/membership"
	"barnabas/internal/broker/producerid"
	"barnabas/internal/broker/replica"
	"barnabas/internal/broker/replica/lease"
	"barnabas/internal/broker/share"
	"barnabas/internal/broker/share/deadletter"
	"barnabas/internal/config"
	"barnabas/internal/config/protection"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/node/api"
	"barnabas/internal/node/network"
	"barnabas/internal/node/telemetry"
	"barnabas/internal/node/watch"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"
)

const wheelTick = time.Millisecond

// broker is the broker role of a node: replicas, coordinators, and the listeners for clients
// and other brokers. It reaches the controller only through toController.
type broker struct {
	*shared
	toController *controllerClient
	effective    *liveConfig
	wheel        *wheel.Wheel
	// hasLeaderAcks is set by the first write with acks=1 to a replicated partition.
	hasLeaderAcks atomic.Bool

	replicas     *replica.Manager
	producerIDs  *producerid.Manager
	assignments  *membership.Assignments
	cluster      *cluster.View // the other brokers, as the coordinators see them
	groups       *runtime.Runtime[*group.Core]
	groupRules   group.Settings        // what the coordinators of groups go by
	resolutions  chan group.Resolution // what consumer groups ask; taken by resolve
	transactions *transactions.Coordinator
	telemetry    *telemetry.Manager
	watcher      *watch.Watcher
	tiered       *tieredStorage // nil without remote.log.storage.system.enable

	shareCoordinator *sharestore.Coordinator
	shareStates      *sharestore.Router // the sharestate.Store of this broker
	shareOffsets     *shareoffsets.Coordinator
	shares           *share.Manager
	deadLetters      *deadletter.Sender
	letterWarnings   retry.LogLimiter[string] // by group

	handler *api.Broker
	memory  *budget.Budget                 // for requests
	server  atomic.Pointer[network.Server] // nil until the listeners are bound
	member  atomic.Pointer[membership.Member]
	joined  chan struct{} // closed when join has ended
	waits   metadataWaits
	stall   stall

	// written by the publishing goroutine
	image            atomic.Pointer[image.Image] // as requests see it
	topics           atomic.Pointer[groupTopics] // as consumer groups see them
	transactionLevel atomic.Int32                // the finalized level of transaction.version
	aliases          []kafka.UUID                // further ids of the metadata log's directory; see findAliases
}

func newBroker(s *shared) *broker {
	n := &broker{
		shared: s, effective: newLiveConfig(s.config, protection.Broker, s.log),
		wheel:       wheel.NewSharded(wheelTick, s.clock.Now(), goruntime.GOMAXPROCS(0)),
		resolutions: make(chan group.Resolution, maxResolutions), joined: make(chan struct{}),
	}
	n.image.Store(image.Empty())
	return n
}

// assemble makes the parts of the broker. After an error the caller calls discard.
func (n *broker) assemble() error {
	c := n.config
	n.toController = newControllerClient(n.shared, n.hasLeaderAcks.Load)
	if err := n.openTiering(); err != nil {
		return err
	}
	if err := n.openReplicas(); err != nil {
		return err
	}
	n.producerIDs = producerid.New(producerid.Options{Allocate: n.allocateProducerIDs, Floor: n.producerIDFloor, Now: n.clock.Now, Log: n.log.With("part", "producer ids")})
	if err := n.makeGroups(); err != nil {
		return err
	}
	n.makeTransactions()
	n.makeShareCoordinator()
	n.makeShares()
	n.makeWatcher()
	n.makeShareOffsets()
	n.telemetry = telemetry.New(telemetry.Options{
		Resources: n.telemetryResources, NewID: func() (kafka.UUID, error) { return kafka.RandomUUID(rand.Reader) },
		MaxBytes: func() int { return int(n.effective.Load().Telemetry.MaxBytes) },
	})
	n.assignments = membership.NewAssignments(membership.AssignmentOptions{
		ID: c.Node.ID, Epoch: n.brokerEpoch, Controller: n.toController,
		Valid: n.validAssignment, Clock: n.clock, Log: n.log.With("part", "membership"),
	})
	n.handler = api.NewBroker(n.handlerOptions())
	n.memory = n.pool("clients", n.clientBudget(c))
	if n.bindsEarly() {
		return n.bind()
	}
	return nil
}

func (n *broker) openReplicas() error {
	c := n.config
	o := replica.Options{
		ID: c.Node.ID, Config: c, Files: n.files, Wheel: n.wheel, Now: n.clock.Now, Steps: n.steps,
		Random: rand.Reader, Log: n.log.With("part", "replicas"), BrokerEpoch: n.brokerEpoch,
		Controller: n.toController, Membership: replicaMembership{n}, Transactions: enlister{n}, Fatal: n.fatal,
		Peer: n.brokerPeers, InterBrokerListener: c.Network.InterBrokerListenerName, ClusterID: n.dirs.ClusterID(),
		Flushed: n.meters.flushes.Observe, HungDirs: n.hungDirectories, HeartbeatNow: n.heartbeatNow, FirstLeaderAck: n.reportLeaderAcks,
		Voters: func() []kafka.BrokerID { return n.quorum.Status().Voters.IDs() }, HasController: n.hasController,
	}
	if n.tiered != nil {
		o.Remote = n.tiered.remote()
	}
	if n.soleVoter() {
		o.MetadataCuts = n.quorum.Cuts() // any other node fetches the lost records again
	}
	for _, path := range c.Node.LogDirs {
		d := n.dirs.Find(path)
		o.Dirs = append(o.Dirs, replica.DirOptions{
			Path: d.Path(), ID: d.ID(), FS: d.FS(), Metadata: path == c.Node.MetadataLogDir, Failed: d.Failed(),
		})
	}
	var err error
	n.replicas, err = replica.Open(o)
	return err
}

func (n *broker) hasController() bool { return n.quorum.HasHeardLeaderWithin(lease.ControllerSilence) }

func (n *broker) handlerOptions() api.Options {
	o := n.apiOptions()
	n.acls.configure(&o, n.acls.broker)
	o.Effective = n.effective.Load
	o.Image = n.Image
	o.HasController = n.hasController
	o.StandsAside = n.stall.aside.Load
	o.Forwarding = n.toController.forwarding
	o.ControllerVersions = n.controllerVersions
	o.AwaitMetadata = n.awaitMetadata
	o.Replicas = n.replicas
	o.ProducerIDs = n.producerIDs
	o.Telemetry = n.telemetry
	o.Groups = n.groups
	o.GroupSettings = &n.groupRules
	o.Transactions = n.transactions
	o.ShareCoordinator = n.shareCoordinator
	o.ShareOffsets = n.shareOffsets
	o.Shares = n.shares
	o.Markers = localMarkers{n}
	o.Ports = func(name string) int { return int(n.address(name).Port()) }
	return o
}

// bindsEarly reports whether the listeners are bound at start. In a cluster they are bound
// only once the broker is registered and its logs are open. Until then its address refuses
// connections, which is how clients and the controller learn that the previous process is
// gone. A port that the system chooses has to be known before registration.
func (n *broker) bindsEarly() bool {
	return n.soleVoter() || slices.ContainsFunc(n.config.Network.Listeners, func(l config.Listener) bool { return !l.Controller && l.Port == 0 })
}

// bind binds the broker's listeners unless they are bound.
func (n *broker) bind() error {
	if n.server.Load() != nil {
		return nil
	}
	c := n.effective.Load()
	srv, err := n.listen(role{scope: wire.Broker, handler: n.handler, memory: n.memory, readFailed: n.replicas.ReadFailed}, c)
	if err != nil {
		return err
	}
	n.server.Store(srv)
	if now := n.effective.Load(); now != c {
		srv.SetLimits(limits(now))
	}
	return nil
}

// address is what a listener is bound to; not valid while it is not bound.
func (n *broker) address(listener string) netip.AddrPort {
	if srv := n.server.Load(); srv != nil {
		return srv.Addr(listener)
	}
	return netip.AddrPort{}
}

// Image is the metadata that requests are answered from.
func (n *broker) Image() *image.Image { return n.image.Load() }

func (n *broker) start() {
	n.tasks.Go(func() { n.wheel.Run(n.clock.Now, n.stop) })
	n.tasks.Go(n.watcher.Run)
	n.tasks.Go(n.resolve)
}

// discard closes what assemble has made of a broker that never started.
func (n *broker) discard() error {
	var err error
	if srv := n.server.Load(); srv != nil {
		err = srv.Close()
	}
	if n.shareOffsets != nil {
		n.shareOffsets.Close()
	}
	if n.shares != nil {
		n.shares.Close()
		n.deadLetters.Close()
	}
	if n.shareStates != nil {
		n.closeShareCoordinator()
	}
	if n.transactions != nil {
		n.transactions.Close()
	}
	if n.groups != nil {
		n.groups.Close()
	}
	if n.replicas != nil {
		n.replicas.Close(kafka.NoBrokerEpoch)
	}
	if n.tiered != nil {
		n.tiered.close()
	}
	return err
}

// answersTimeout bounds how long a stop waits for answers to leave.
const answersTimeout = 5 * time.Second

// stopServing fails what clients wait for, and closes the listeners once the responses are
// written or ctx ends.
func (n *broker) stopServing(ctx context.Context) error {
	n.endMembership()
	if n.tiered != nil {
		n.tiered.service.Close()
	}
	// Who waits for a rebalance or for records is answered before the answers are
	// waited for.
	n.shareOffsets.Close()
	n.shares.Close()
	n.deadLetters.Close()
	n.closeShareCoordinator()
	n.transactions.Close()
	n.groups.Close()
	n.replicas.Resign()
	n.toController.forwarding.Close()
	n.waits.close()
	return shutDown(ctx, n.server.Load())
}

// close closes the logs. The loader, which calls the replicas, has stopped.
func (n *broker) close() (err error) {
	// The first image may have arrived during the stop, and with it membership and listeners.
	n.endMembership()
	if srv := n.server.Load(); srv != nil {
		err = srv.Close()
	}
	n.assignments.Close()
	n.replicas.Close(n.brokerEpoch())
	if n.tiered != nil {
		n.tiered.close()
	}
	n.producerIDs.Close()
	n.dirs.NoteOffline(n.replicas.Dirs())
	return err
}

// shutDown closes a server, if there is one, after a bounded wait for its responses.
func shutDown(ctx context.Context, srv *network.Server) error {
	if srv == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answersTimeout)
	defer cancel()
	if err := srv.Shutdown(ctx); err != nil && !errors.Is(err, ctx.Err()) {
		return err
	}
	return nil
}
