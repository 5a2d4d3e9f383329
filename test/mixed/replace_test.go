package mixed

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/kit"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestRollingReplacement replaces three Apache Kafka nodes by Barnabas on the same
// directories, and back, while clients produce, consume and keep a transaction open.
func TestRollingReplacement(t *testing.T) {
	apache, err := kit.InstallApache()
	check(t, err)
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	for _, voters := range []string{"dynamic", "static"} {
		t.Run(voters, func(t *testing.T) {
			c, err := kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{Combined: 3, StaticVoters: voters == "static", Properties: []string{
				"offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6", "share.coordinator.state.topic.num.partitions=3",
				"min.insync.replicas=2", "broker.heartbeat.interval.ms=500", "transaction.max.timeout.ms=900000",
			}})
			check(t, err)
			c.EndWith(t)
			check(t, c.Start())
			r := &replacement{t: t, c: c, load: startLoad(t, c), began: time.Now()}
			r.run(apache, barnabas)
		})
	}
}

type replacement struct {
	t     *testing.T
	c     *kit.Cluster
	load  *load
	began time.Time
	steps int
}

func (r *replacement) run(apache, barnabas kit.Server) {
	r.startShareGroup()
	r.replace(1, barnabas)
	r.controlBy(apache)
	r.replace(2, barnabas)
	r.controlBy(barnabas)
	r.replace(3, barnabas)
	r.checkShareGroup()
	for id := range int32(3) {
		r.replace(id+1, apache)
	}
	r.load.finish()
	r.checkShareGroup()
	compared, err := r.c.WaitEqualReplicas()
	check(r.t, err)
	r.t.Logf("equal replicas: %+v", compared)
}

// replace restarts a node as another kind of server, with a transaction open throughout.
// Afterwards every node leads some partitions and follows the others.
func (r *replacement) replace(id int32, kind kit.Server) {
	end := r.load.openTransaction()
	n := r.c.Node(id)
	check(r.t, n.Stop())
	r.load.awaitProgress()
	check(r.t, n.Switch(kind))
	check(r.t, r.c.Start())
	r.settle()
	end()
	r.t.Logf("%5.1fs: node %d runs as %T", time.Since(r.began).Seconds(), id, kind)
}

// controlBy makes a node of the majority's kind the active controller, and sends an admin
// request through every broker.
func (r *replacement) controlBy(kind kit.Server) {
	active, err := r.c.ActiveController()
	check(r.t, err)
	for !active.Is(kind) {
		check(r.t, active.Stop())
		_, err = r.c.ActiveController()
		check(r.t, errors.Join(err, r.c.Start()))
		r.settle()
		active, err = r.c.ActiveController()
		check(r.t, err)
	}
	for _, n := range r.c.Nodes {
		r.steps++
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: fmt.Sprint("forwarded-", r.steps), NumPartitions: 1, ReplicationFactor: 3}}
		resp, err := kit.Request[*kmsg.CreateTopicsResponse](n.Address(), req)
		check(r.t, err)
		check(r.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	}
}

// settle waits for a full ISR, moves each partition to its preferred leader, and lets the
// clients work in that state.
func (r *replacement) settle() {
	check(r.t, r.c.WaitFullISR())
	check(r.t, r.c.Await("preferred leaders", func() error {
		partitions, err := r.c.Brokers()[0].Partitions()
		if err != nil {
			return err
		}
		for _, p := range partitions {
			if p.Leader != p.Replicas[0] {
				_, err := r.load.admin.ElectLeaders(r.attemptContext(), kadm.ElectPreferredReplica, nil)
				return errors.Join(err, fmt.Errorf("%s is led by %d of %v", p, p.Leader, p.Replicas))
			}
		}
		return nil
	}))
	r.load.awaitProgress()
}

// attemptContext bounds one attempt of a wait, and leaves time for others.
func (r *replacement) attemptContext() context.Context {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	r.t.Cleanup(cancel)
	return ctx
}

const (
	shareGroup  = "shared"
	shareOffset = 7
)

// startShareGroup stores a share group, which both servers must describe alike.
func (r *replacement) startShareGroup() {
	check(r.t, r.c.Await("the share group", func() error {
		offsets := kadm.Offsets{}
		offsets.AddOffset(recordsTopic, 0, shareOffset, -1)
		_, err := r.load.admin.AlterShareGroupOffsets(r.attemptContext(), shareGroup, offsets)
		return errors.Join(err, r.describeShareGroup())
	}))
}

func (r *replacement) checkShareGroup() {
	check(r.t, r.c.Await("the share group", r.describeShareGroup))
}

func (r *replacement) describeShareGroup() error {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup}}
	resp, err := req.RequestWith(r.attemptContext(), r.load.client)
	if err != nil {
		return err
	}
	if g := resp.Groups[0]; len(g.Topics) != 1 || len(g.Topics[0].Partitions) != 1 || g.Topics[0].Partitions[0].StartOffset != shareOffset {
		return fmt.Errorf("offsets of the share group: %+v", g)
	}
	return nil
}
