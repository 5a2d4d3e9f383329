package node

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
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
	testwait.Until(f.t, "doctor prints "+text, func() bool {
		out.Reset()
		code := checkup.Doctor(nil)([]string{"--bootstrap-server", f.address(), "--json"}, tool.IO{Context: testwait.Context(f.t), Stdout: &out, Stderr: &out})
		return code != 0 && strings.Contains(out.String(), text)
	})
}

func (f *fixture) awaitCaughtUp() {
	f.t.Helper()
	testwait.Until(f.t, "the node has caught up", func() bool { return f.readiness().Ready && f.catchingUp() == "" })
}

// expectUnreached waits for the error about a voter's address, and checks what a rolling restart then sees.
func (f *fixture) expectUnreached(key, address string) {
	f.t.Helper()
	line := regexp.MustCompile(`level=ERROR .* key=` + regexp.QuoteMeta(key+" address="+address))
	testwait.Until(f.t, "the node logs its mistake", func() bool {
		if f.catchingUp() == "" {
			f.t.Fatal("the node has caught up")
		}
		return line.MatchString(f.log.String())
	})
	for _, path := range []string{"/readyz?caught-up=true", "/readyz?in-sync=true"} {
		if code, body := f.get(path); code != http.StatusServiceUnavailable || !strings.Contains(body, address+", its address in "+key) {
			f.t.Errorf("%s: %d %s", path, code, body)
		}
	}
	if code, body := f.get("/readyz"); code != http.StatusOK {
		f.t.Errorf("the broker serves its clients, but /readyz gives %d %s", code, body)
	}
}

func TestAStaticVoterThatListensOnAnotherPortIsReported(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	voters := fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", p.controllers[1], p.controllers[2], p.controllers[3])
	nodes := map[int]*fixture{}
	for id := 1; id <= 3; id++ {
		nodes[id] = p.launchAs(id, datadirs.Cluster{ID: p.cluster.ID}, voters)
	}
	for _, n := range nodes {
		n.awaitCaughtUp()
	}
	nodes[3].stop()
	nodes[1].create("written-without-node-3", 1, nil) // so that it cannot be elected
	listed := p.controllers[3]
	p.controllers[3] = reservePort(t)
	wrong := p.launchAs(3, datadirs.Cluster{ID: p.cluster.ID}, voters)
	wrong.awaitServing()
	wrong.expectUnreached("controller.quorum.voters", listed)
	nodes[1].awaitDoctor(fmt.Sprintf("Voter 3 advertises CONTROLLER://%s, but controller.quorum.voters has %s, which refuses connections.", p.controllers[3], listed))
}

func TestADynamicVoterThatListensOnAnotherPortIsReported(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2, 3)
	nodes[3].awaitCaughtUp()
	nodes[3].stop()
	nodes[1].create("written-without-node-3", 1, nil) // so that it cannot be elected
	listed := p.controllers[3]
	p.controllers[3] = reservePort(t)
	wrong := p.launchAs(3, p.cluster, "advertised.listeners=PLAINTEXT://"+p.clients[3]+",CONTROLLER://"+listed)
	wrong.awaitServing()
	wrong.expectUnreached("advertised.listeners", listed)
	nodes[1].awaitDoctor(fmt.Sprintf("Voter 3 listens on CONTROLLER://%s, but the quorum dials %s, which refuses connections.", p.controllers[3], listed))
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
	for id, n := range nodes {
		n.awaitCaughtUp() // static voters do not dial the advertised address
		nodes[1].awaitDoctor(fmt.Sprintf("Voter %d advertises CONTROLLER://%s, which refuses connections, but controller.quorum.voters has %s.", id, closed[id], p.controllers[id]))
	}
	testwait.Until(t, "the upgrade is refused because of an address", func() bool {
		var out bytes.Buffer
		args := []string{"--bootstrap-server", nodes[1].address(), "upgrade", "--feature", "kraft.version=1"}
		if features.Features(args, tool.IO{Context: testwait.Context(t), Stdout: &out, Stderr: &out}) == 0 {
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
	wrong := p.launchAs(3, p.cluster, "advertised.listeners=PLAINTEXT://"+p.clients[3]+",CONTROLLER://"+closed)
	wrong.awaitServing()
	wrong.expectUnreached("advertised.listeners", closed)
	nodes[1].awaitCaughtUp()
	nodes[1].awaitDoctor(fmt.Sprintf("Voter 3 advertises CONTROLLER://%s, which refuses connections, but the voter set has %s.", closed, p.controllers[3]))
}
