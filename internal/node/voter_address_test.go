package node

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/checkup"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/node/datadirs"
)

// awaitDoctor waits until barnabas doctor fails and prints the text.
func (f *fixture) awaitDoctor(text string) {
	f.t.Helper()
	var out bytes.Buffer
	defer func() {
		if f.t.Failed() {
			f.t.Log(&out)
		}
	}()
	eventually(f.t, "doctor prints "+text, func() bool {
		out.Reset()
		code := checkup.Doctor(nil)([]string{"--bootstrap-server", f.address(), "--json"}, tool.IO{Context: f.context(), Stdout: &out, Stderr: &out})
		return code != 0 && strings.Contains(out.String(), text)
	})
}

func TestStaticVotersWithWrongAdvertisedAddressesAreReportedAndNotUpgraded(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, "controller")
	voters := fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", p.controllers[1], p.controllers[2], p.controllers[3])
	nodes := map[int]*fixture{}
	closed := map[int]string{}
	for id := 1; id <= 3; id++ {
		closed[id] = reservePort(t)
		advertised := "advertised.listeners=CONTROLLER://" + closed[id]
		if p.roles[id] == combined {
			advertised += ",PLAINTEXT://" + p.clients[id]
		}
		nodes[id] = p.launchAs(id, datadirs.Cluster{ID: p.cluster.ID}, voters, advertised)
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	for id := range nodes {
		nodes[1].awaitDoctor(fmt.Sprintf("Voter %d advertises CONTROLLER://%s, which refuses connections, but controller.quorum.voters has %s.", id, closed[id], p.controllers[id]))
	}
	eventually(t, "the upgrade is refused because of an address", func() bool {
		var out bytes.Buffer
		args := []string{"--bootstrap-server", nodes[1].address(), "upgrade", "--feature", "kraft.version=1"}
		if features.Features(args, tool.IO{Context: nodes[1].context(), Stdout: &out, Stderr: &out}) == 0 {
			t.Fatal(&out)
		}
		return strings.Contains(out.String(), "advertised.listeners")
	})
}

func TestADynamicVoterWithAWrongAdvertisedAddressIsReported(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2, 3)
	nodes[3].stop()
	nodes[1].create("written-without-node-3", 1, nil) // so that it cannot be elected
	closed := reservePort(t)
	p.launchAs(3, p.cluster, "advertised.listeners=PLAINTEXT://"+p.clients[3]+",CONTROLLER://"+closed).awaitServing()
	nodes[1].awaitDoctor(fmt.Sprintf("Voter 3 advertises CONTROLLER://%s, which refuses connections, but the voter set has %s.", closed, p.controllers[3]))
}
