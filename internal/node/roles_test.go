package node

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/node/datadirs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSeparateRolesFormACluster(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, "controller", "controller", "controller", "broker", "broker")
	nodes := p.start(1, 2, 3, 4, 5)
	broker := nodes[4]
	broker.create("a", 4, nil)
	if broker.Image().Topics.ByName("a") == nil {
		t.Error("the broker responded before its own metadata had the topic")
	}
	broker.produce("a", 0, 100)
	testwait.Until(t, "all controllers are registered", func() bool { return immut.Len(broker.Image().Cluster.Controllers) == 3 })

	active := int(broker.ActiveController())
	if status, r := nodes[active].ready(); status != http.StatusOK {
		t.Errorf("a controller is not ready: %+v", r)
	}
	if status, page := nodes[active].get("/metrics"); status != http.StatusOK || !strings.Contains(page, "kafka_controller_") {
		t.Errorf("metrics of a controller: status %d", status)
	}
	if err := nodes[active].Kill(); err != nil {
		t.Fatal(err)
	}
	c, _ := broker.client()
	week := "604800000"
	altered, err := kadm.NewClient(c).AlterTopicConfigs(testwait.Context(t), []kadm.AlterConfig{{Name: "retention.ms", Value: &week}}, "a")
	if err != nil || altered[0].Err != nil {
		t.Fatalf("a forwarded request after the controller's death: %+v, %v", altered, err)
	}
	nodes[5].consume("a", 100)
}

func TestANodeWithoutAQuorumSaysSoAndRefusesClients(t *testing.T) {
	p := newPlan(t, 3, combined, combined, combined)
	alone := p.launch(1)
	status, r := alone.ready()
	if status == http.StatusOK || !strings.Contains(r.WaitingFor, "leader of the metadata quorum") || !strings.Contains(r.WaitingFor, p.controllers[3]) {
		t.Errorf("status %d, %+v", status, r)
	}
	if _, err := net.Dial("tcp", p.clients[1]); !peer.Refused(err) {
		t.Errorf("the broker's address does not refuse connections: %v", err)
	}
	alone.stop()
}

func TestABrokerIsFencedUntilItsLogsAreOpen(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	nodes := p.start(1, 2)
	nodes[2].create("held", 2, nil)
	nodes[2].produce("held", 0, 10)
	own := "held-0"
	if nodes[2].Image().Topics.ByName("held").Partition(0).Leader != 2 {
		own = "held-1"
	}
	nodes[2].stop()
	o, log := p.options(2)
	release := hold(&o, own)
	defer release()
	slow := launch(t, o, log)
	testwait.Until(t, "the broker waits for its logs", func() bool {
		_, r := slow.ready()
		return strings.HasPrefix(r.WaitingFor, "log recovery")
	})
	if b := nodes[1].Image().Cluster.Broker(kafka.BrokerID(2)); !b.Fenced {
		t.Error("the broker is unfenced")
	}
	release()
	slow.awaitServing()
	slow.consume("held", 10)
}

func TestClientsAtTheConnectionLimitDoNotShutOutTheController(t *testing.T) {
	n := start(t, t.TempDir(), "max.connections=1", "inter.broker.listener.name=INTERNAL", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"listeners=PLAINTEXT://127.0.0.1:0,INTERNAL://localhost:0,CONTROLLER://127.0.0.1:0")
	for _, listener := range []string{"PLAINTEXT", "CONTROLLER"} {
		c := peer.NewClient(n.Address(listener).String(), peer.Options{ConnectTimeout: testwait.Limit})
		defer c.Close()
		if _, err := c.Do(testwait.Context(t), kmsg.NewPtrApiVersionsRequest()); err != nil {
			t.Fatalf("%s: %v", listener, err)
		}
	}
}

func TestOneRoleWithoutAFileGetsOnlyItsOwnListeners(t *testing.T) {
	for role, want := range map[string]string{"broker": "PLAINTEXT", "controller": "CONTROLLER"} {
		c, _, err := config.Load(config.Options{Environ: []string{"HOME=" + t.TempDir()}, Overrides: []string{
			"process.roles=" + role, "controller.quorum.bootstrap.servers=127.0.0.1:9093",
		}})
		if err != nil {
			t.Errorf("%s: %v", role, err)
		} else if l := c.Network.Listeners; len(l) != 1 || l[0].Name != want {
			t.Errorf("%s: listeners %v", role, l)
		}
	}
}

func TestANodeOfAnotherClusterSaysWhyItIsNotReady(t *testing.T) {
	p := newPlan(t, 1, combined, "broker")
	member := p.start(1)[1]
	o, log := p.options(2)
	o.Cluster = datadirs.Cluster{ID: "another"}
	stranger := launch(t, o, log)
	testwait.Until(t, "/readyz names the cluster id", func() bool {
		_, r := stranger.ready()
		return strings.Contains(r.WaitingFor, "INCONSISTENT_CLUSTER_ID")
	})
	if member.Image().Cluster.Broker(2) != nil {
		t.Error("the broker of another cluster is registered")
	}
}
