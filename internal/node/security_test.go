package node

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/clock"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/node/datadirs"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/tlsconfig"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func securedConfig(t *testing.T, authority *catest.Authority, overrides ...string) *config.Broker {
	t.Helper()
	for key, value := range authority.Properties("node") {
		overrides = append(overrides, key+"="+value)
	}
	c, _, err := config.Load(config.Options{Overrides: append(slices.Concat(testrun.NodeSettings(), overrides), "log.dirs=/d", "barnabas.admin.listener=none", "sasl.enabled.mechanisms=PLAIN",
		"sasl.jaas.config="+jaas.PlainModule+" required username=n password=p user_n=p;")})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// No listener is bound here.
func TestListenersWithoutAuthenticationAreNamedOnce(t *testing.T) {
	var log bytes.Buffer
	n := &Node{shared: &shared{clock: clock.System{}, log: slog.New(slog.NewTextHandler(&log, nil)), config: securedConfig(t, catest.New(t),
		"listeners=A://:1,B://127.0.0.1:2,C://:3,D://:4,E://:5,CONTROLLER://localhost:6", "listener.name.d.ssl.client.auth=required",
		"listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:SSL,D:SSL,E:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")}}
	if err := n.openSecurity(); err != nil {
		t.Fatal(err)
	}
	n.auth.WarnOfOpenListeners()
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `"[A://:1 C://:3]"`) {
		t.Error(got)
	}
}

func startSecured(t *testing.T, cluster datadirs.Cluster, c *config.Broker) *Node {
	t.Helper()
	memory := vfs.NewVolatile(time.Now)
	n, err := Start(Options{AutoFormat: true, Cluster: cluster, Log: slog.New(slog.DiscardHandler), NewFS: func() vfs.FS { return memory }, Config: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-n.Serving():
	case <-time.After(testwait.Limit):
		t.Fatalf("not ready: %s", n.readiness().WaitingFor)
	}
	return n
}

func TestBrokerSecuresAControllerListenerThatItDoesNotServe(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	const protocols, certificates = "listener.security.protocol.map=IN:PLAINTEXT,CONTROLLER:SASL_SSL", "listener.name.controller.ssl.client.auth=required"
	first := startSecured(t, datadirs.Cluster{}, securedConfig(t, authority, protocols, certificates, "listeners=IN://127.0.0.1:0,CONTROLLER://"+reservePort(t)))
	cluster, err := datadirs.ParseCluster(first.ClusterID(), "")
	if err != nil {
		t.Fatal(err)
	}
	startSecured(t, cluster, securedConfig(t, authority, protocols, "listeners=IN://127.0.0.1:0", "node.id=2", "process.roles=broker",
		"controller.quorum.bootstrap.servers="+first.Address("CONTROLLER").String()))
	testwait.Until(t, "the broker's login is counted", func() bool { return first.controller.server.Stats().Listeners[0].Authenticated.Load() > 0 })
}

func TestPeerAuthentication(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	n := startSecured(t, datadirs.Cluster{}, securedConfig(t, authority,
		"listeners=IN://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "listener.security.protocol.map=IN:SSL,CONTROLLER:SASL_SSL",
		"listener.name.controller.ssl.client.auth=required", "connections.max.reauth.ms=2000"))
	connect := func(properties map[string]string, password string) (func() error, *testwait.Log) {
		stores, err := tlsconfig.Load(properties)
		if err != nil {
			t.Fatal(err)
		}
		log := &testwait.Log{}
		c := peer.NewClient(n.Address("CONTROLLER").String(), peer.Options{Security: &peer.Security{
			TLS: stores.Client, SASL: plain.Auth{User: "n", Pass: password}.AsMechanism(), Log: slog.New(slog.NewTextHandler(log, nil)),
		}})
		t.Cleanup(c.Close)
		return func() error { _, err := c.Do(t.Context(), kmsg.NewPtrDescribeClusterRequest()); return err }, log
	}
	stats := n.controller.server.Stats().Listeners[0]
	for want, c := range map[string]struct {
		properties map[string]string
		password   string
	}{
		"Invalid username or password": {authority.Properties("peer"), "hunter2"},
		"unknown authority":            {catest.New(t).Properties("peer"), "p"},
		"certificate required":         {map[string]string{"ssl.truststore.location": authority.TrustStore}, "p"},
	} {
		do, log := connect(c.properties, c.password)
		for range 20 {
			if err := do(); !errors.Is(err, peer.ErrAuthentication) {
				t.Fatalf("%s: %v", want, err)
			}
		}
		if got := log.Await(t, want); strings.Count(got, "\n") != 1 || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s", want, got)
		}
	}
	if accepted := stats.Accepted.Load(); accepted > 20 {
		t.Errorf("%d connections for 60 attempts", accepted)
	}
	do, _ := connect(authority.Properties("peer"), "p")
	testwait.Until(t, "requests beyond the end of the first session", func() bool {
		if err := do(); err != nil {
			t.Fatal(err)
		}
		return stats.Authenticated.Load() >= 3
	})
}
