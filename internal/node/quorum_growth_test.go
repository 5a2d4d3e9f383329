package node

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/node/datadirs"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// launchAs launches a node of the plan that formats for the given cluster, and kills it
// when the test ends.
func (p *plan) launchAs(id int, cluster datadirs.Cluster, overrides ...string) *fixture {
	p.t.Helper()
	o, log := p.options(id, overrides...)
	o.Cluster = cluster
	n := launch(p.t, o, log)
	p.t.Cleanup(func() { _ = n.Kill() })
	return n
}

func (f *fixture) adminClient() *kadm.Client {
	c, _ := f.client()
	return kadm.NewClient(c)
}

func (f *fixture) awaitVoters(n int) {
	f.t.Helper()
	testwait.Until(f.t, fmt.Sprint(n, " voters are committed"), func() bool {
		s := f.quorum.Status()
		return len(s.Voters) == n && !s.ChangingVoters
	})
}

func (f *fixture) upgradeKRaftVersion() {
	f.t.Helper()
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: kafka.FeatureKRaftVersion, MaxVersionLevel: raft.KRaftVersion1, UpgradeType: 1}}
	c, done := f.client()
	defer done()
	if resp, err := req.RequestWith(testwait.Context(f.t), c); err != nil || resp.ErrorCode != 0 {
		f.t.Fatalf("upgrading kraft.version: %+v, %v", resp, err)
	}
}

func TestASingleNodeGrowsToThreeVotersAndIsLost(t *testing.T) {
	t.Parallel()
	for _, voters := range []string{"dynamic", "static"} {
		t.Run(voters, func(t *testing.T) {
			p := newPlan(t, 1, combined, combined, combined)
			var own []string
			if voters == "static" {
				own = []string{"controller.quorum.voters=1@" + p.controllers[1]}
			}
			first := p.launchAs(1, datadirs.Cluster{}, own...)
			first.awaitServing()
			first.create("a", 1, nil)
			first.produce("a", 0, 10)
			first.stop()

			first = p.launchAs(1, datadirs.Cluster{}, own...)
			first.awaitServing()
			if voters == "static" {
				first.upgradeKRaftVersion()
			}
			join := datadirs.Cluster{ID: first.ClusterID()}
			second := p.launchAs(2, join, "controller.quorum.auto.join.enable=true")
			third := p.launchAs(3, join, "controller.quorum.auto.join.enable=true")
			for _, n := range []*fixture{second, third} {
				n.awaitServing()
				n.awaitVoters(3)
			}
			var move kadm.AlterPartitionAssignmentsReq
			move.Assign("a", 0, []int32{1, 2, 3})
			if resp, err := second.adminClient().AlterPartitionAssignments(testwait.Context(t), move); err != nil || resp.Error() != nil {
				t.Fatalf("%+v, %v", resp, err)
			}
			testwait.Until(t, "three replicas are in sync", func() bool { return len(second.partition("a").ISR) == 3 })

			if err := first.Kill(); err != nil {
				t.Fatal(err)
			}
			second.awaitFenced(1)
			third.awaitFenced(1)
			second.create("b", 1, nil)
			second.produce("a", 10, 10)
			third.consume("a", 20)

			first = p.launchAs(1, datadirs.Cluster{}, own...)
			first.awaitServing()
			if first.Image().Topics.ByName("b") == nil || !first.quorum.Status().IsVoter {
				t.Error("the first node is back without the new topic, or not as a voter")
			}
		})
	}
}

func TestTheWipedFounderOfAGrownClusterDoesNotFoundItAgain(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "controller", "controller")
	settings := []string{
		"controller.quorum.auto.join.enable=true",
		"controller.quorum.bootstrap.servers=" + strings.Join([]string{p.controllers[1], p.controllers[2], p.controllers[3]}, ","),
	}
	founder := p.launchAs(1, p.cluster, settings...)
	others := []*fixture{p.launchAs(2, p.cluster, settings...), p.launchAs(3, p.cluster, settings...)}
	for _, n := range others {
		n.awaitServing()
		n.awaitVoters(3)
	}
	founder.stop()

	p.dirs[1] = t.TempDir()
	wiped := p.launchAs(1, p.cluster, settings...)
	if wiped.soleVoter() {
		t.Fatal("the node has founded a second cluster with the same id")
	}
	testwait.Until(t, "the node is a voter with its new directory id", func() bool { return wiped.quorum.Status().IsVoter })
	wiped.awaitVoters(3)
}
