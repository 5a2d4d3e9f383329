package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/node/datadirs"
)

func expectRefusedFormat(t *testing.T, o Options, want string) {
	t.Helper()
	n, err := Start(o)
	if err == nil {
		t.Fatalf("the node started; stopping it: %v", n.Kill())
	}
	if !strings.Contains(err.Error(), want) {
		t.Errorf("error %q lacks %q", err, want)
	}
	if _, err := os.Stat(filepath.Join(o.Config.Node.MetadataLogDir, "meta.properties")); err == nil {
		t.Error("the directory was formatted")
	}
}

func TestAutoFormatNeverFoundsASecondCluster(t *testing.T) {
	p := newPlan(t, 1, combined, combined, "broker")
	for _, id := range []int{2, 3} {
		o, _ := p.options(id)
		o.Cluster = datadirs.Cluster{}
		expectRefusedFormat(t, o, "would found a second cluster")
	}
	o, _ := p.options(2, "controller.quorum.voters=1@"+p.controllers[1]+",2@"+p.controllers[2])
	expectRefusedFormat(t, o, "cannot be combined with controller.quorum.voters")
	o.Cluster = datadirs.Cluster{}
	expectRefusedFormat(t, o, "would found a second cluster")
}

func TestInitialControllersOfAnotherClusterAreRefused(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	p.start(1, 2)
	o, _ := p.options(3)
	o.Cluster.ID = "another"
	expectRefusedFormat(t, o, "belongs to cluster")
}

func TestAWipedInitialControllerGetsANewIdentity(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2)
	late := p.start(3)[3]
	voter, _ := p.cluster.InitialControllers.ByID(3)
	if got := late.dirs.Metadata().ID(); got != voter.Directory {
		t.Fatalf("a controller that starts late has directory id %v, not that of its voter, %v", got, voter.Directory)
	}
	testwait.Until(t, "controller 3 is registered", func() bool {
		_, ok := immut.Get(nodes[1].controller.image.Load().Cluster.Controllers, 3)
		return ok
	})
	late.stop()
	p.dirs[3] = t.TempDir()
	wiped := p.start(3)[3]
	if wiped.dirs.Metadata().ID() == voter.Directory {
		t.Error("the wiped controller took its old directory id")
	}
	wiped.log.Await(t, "joins as an observer")
}
