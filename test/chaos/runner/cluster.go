package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"barnabas/test/chaos/rig"
	"barnabas/test/kit"
)

const (
	// nodeCount is one more than the replicas and the fewest voters, so that both can move.
	nodeCount = 4
	replicas  = 3
	minISR    = 2
	diskBytes = 512 << 20
)

// settings shorten the timeouts below the length of a fault, and make segments roll,
// indexes fill, the cleaner and the scrub run, and snapshots appear within seconds.
const settings = `process.roles=broker,controller
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.auto.join.enable=true
auto.create.topics.enable=false
min.insync.replicas=2
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=3000
replica.lag.time.max.ms=4000
replica.fetch.backoff.ms=200
leader.imbalance.check.interval.seconds=5
group.initial.rebalance.delay.ms=0
group.consumer.min.heartbeat.interval.ms=500
group.consumer.heartbeat.interval.ms=1000
group.consumer.min.session.timeout.ms=6000
group.consumer.session.timeout.ms=6000
transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
barnabas.scrub.interval.ms=3000
log.roll.ms=20000
log.index.interval.bytes=512
log.cleaner.backoff.ms=2000
log.cleaner.min.cleanable.ratio=0.1
log.segment.delete.delay.ms=2000
log.flush.offset.checkpoint.interval.ms=5000
metadata.log.max.record.bytes.between.snapshots=20000
metadata.log.segment.ms=60000
metadata.max.retention.bytes=200000
`

// cluster is the nodes and their network.
type cluster struct {
	router *rig.Router
	nodes  []*node // by id, from 1
	view   *kit.Cluster
}

// newCluster prepares hosts, disks and configurations. The nodes format their own disks.
func newCluster(o Options, report *Report) (*cluster, error) {
	router, err := rig.NewRouter(nodeCount, o.Seed)
	if err != nil {
		return nil, err
	}
	c := &cluster{router: router, view: &kit.Cluster{}}
	var voters []string
	for id := 1; id <= nodeCount; id++ {
		host := rig.Address(id)
		n := &kit.Node{ID: int32(id), Dir: filepath.Join(o.Dir, fmt.Sprint("node-", id)), Host: host, Port: 9092, Controller: 9093, Admin: host + ":9095"}
		c.view.Nodes = append(c.view.Nodes, n)
		voters = append(voters, fmt.Sprintf("%d@%s", id, n.ControllerAddress()))
	}
	for _, view := range c.view.Nodes {
		n := &node{Node: view, id: int(view.ID), router: router, report: report}
		n.command = []string{o.Binary, "server", n.Properties(), "--auto-format", "--cluster-id", kit.ClusterID, "--initial-controllers", strings.Join(voters, ",")}
		if n.disk, err = rig.NewDisk(filepath.Join(n.Dir, "disk"), diskBytes); err != nil {
			return nil, errors.Join(err, c.close())
		}
		c.nodes = append(c.nodes, n)
		if err := errors.Join(os.Symlink(filepath.Join("disk", "data"), n.DataDir()), os.WriteFile(n.Properties(), c.properties(n, o), 0o644)); err != nil {
			return nil, errors.Join(err, c.close())
		}
	}
	return c, nil
}

func (c *cluster) properties(n *node, o Options) []byte {
	text := fmt.Appendf(nil, "%snode.id=%d\nlisteners=PLAINTEXT://%s,CONTROLLER://%s\nbarnabas.admin.listener=%s\ncontroller.quorum.bootstrap.servers=%s\nlog.dirs=%s\n",
		settings, n.id, n.Address(), n.ControllerAddress(), n.Admin, c.view.BootstrapControllers(), filepath.Join(n.disk.Dir, "data"))
	if o.Flush {
		text = append(text, "log.flush.interval.messages=1\n"...)
	}
	return text
}

// eachNode calls do for all nodes at the same time.
func (c *cluster) eachNode(do func(*node) error) error {
	errs := make([]error, len(c.nodes))
	var all sync.WaitGroup
	for i, n := range c.nodes {
		all.Go(func() { errs[i] = do(n) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// saveData kills the nodes and copies their log directories to where they outlive the run.
func (c *cluster) saveData() error {
	return c.eachNode(func(n *node) error {
		return errors.Join(n.stop(syscall.SIGKILL), os.CopyFS(filepath.Join(n.Dir, "saved"), os.DirFS(n.DataDir())))
	})
}

func (c *cluster) close() error {
	return errors.Join(c.eachNode(func(n *node) error { return errors.Join(n.stop(syscall.SIGKILL), n.disk.Close()) }), c.router.Close())
}
