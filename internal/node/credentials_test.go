package node

import (
	"errors"
	"fmt"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	clientscram "github.com/twmb/franz-go/pkg/sasl/scram"
)

func TestControllersLogInWithSCRAMBeforeTheyHaveALeader(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	first := &metarec.UserScramCredentialRecord{Name: "node", Mechanism: int8(scram.SHA256), Salt: []byte("salt"), Iterations: scram.MinIterations}
	salted, err := scram.SHA256.SaltPassword("old", first.Salt, first.Iterations)
	noError(t, err)
	first.StoredKey, first.ServerKey = scram.SHA256.Keys(salted)
	run := func(id int, password string) *fixture {
		o, log := p.options(id, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256", "connection.failed.authentication.delay.ms=0",
			fmt.Sprintf("listener.name.controller.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=node password=%s;", password))
		o.Cluster.Credentials = []metarec.Versioned{{Message: first}}
		return launch(t, o, log)
	}
	nodes := []*fixture{run(1, "old"), run(2, "old"), run(3, "old")}
	for _, n := range nodes {
		n.awaitServing()
	}
	// The response may not arrive, because the change locks out new connections between the nodes.
	go func(admin *kadm.Client) {
		_, _ = admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "node", Mechanism: kadm.ScramSha256, Iterations: 5000, Password: "new"}})
	}(nodes[0].adminClient())
	for _, n := range nodes {
		testwait.Until(t, "the new password is replicated", func() bool {
			r, _ := immut.Get(n.Image().SCRAM, image.SCRAMKey{Mechanism: first.Mechanism, User: "node"})
			return r.Iterations == 5000
		})
	}
	for _, n := range nodes {
		noError(t, n.Kill())
	}

	alone := run(1, "new")
	for password, want := range map[string]error{"old": kerr.SaslAuthenticationFailed, "new": nil} {
		c, err := kgo.NewClient(kgo.SeedBrokers(p.controllers[1]), kgo.SASL(clientscram.Auth{User: "node", Pass: password}.AsSha256Mechanism()))
		noError(t, err)
		if _, err := c.SeedBrokers()[0].Request(testwait.Context(t), kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()); !errors.Is(err, want) {
			t.Errorf("the %s password, without a quorum: %v", password, err)
		}
		c.Close()
	}
	second := run(2, "new")
	testwait.Until(t, "the restarted controllers have loaded the log", func() bool {
		return immut.Len(alone.controller.image.Load().SCRAM) == 1 && immut.Len(second.controller.image.Load().SCRAM) == 1
	})
	noError(t, errors.Join(alone.Kill(), second.Kill()))
}
