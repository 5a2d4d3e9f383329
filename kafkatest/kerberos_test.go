package kafkatest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/kerberos/kerberostest"
	"barnabas/kafkatest"
)

const kerberosUser = "alice@" + kerberostest.Realm

func kerberosModule(t *testing.T, principal string, keys ...kerberostest.Key) string {
	return fmt.Sprintf("%s required useKeyTab=true storeKey=true keyTab=%q principal=%q;", jaas.KerberosModule, kerberostest.File(t, kerberostest.Keytab(keys...)), principal)
}

// The mechanisms are left at Kafka's default everywhere.
func TestKerberosBetweenNodesAndFromClients(t *testing.T) {
	kerberostest.EachDialect(t, testKerberosBetweenNodesAndFromClients)
}

func testKerberosBetweenNodesAndFromClients(t *testing.T, d kerberostest.Dialect) {
	const node = "kafka/127.0.0.1@" + kerberostest.Realm
	kdc := kerberostest.StartKDC(t, time.Now, node, kerberosUser)
	kdc.SetDialect(d)
	cache := kerberostest.File(t, kerberostest.TicketCache(kerberosUser, time.Now(), 0))
	file := kerberostest.File(t, fmt.Appendf(nil, "KafkaClient { %s required useTicketCache=true ticketCache=%q; };", jaas.KerberosModule, cache))
	t.Setenv("KAFKA_OPTS", "-Djava.security.krb5.conf="+kerberostest.Conf(t, kdc.Realms())+" -Djava.security.auth.login.config="+file)
	module := kerberosModule(t, node, kerberostest.KeyOf(node))
	cluster := kafkatest.StartCluster(t, 2, kafkatest.Topic("t", 1, "min.insync.replicas=2"),
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"), kafkatest.Config("sasl.kerberos.service.name", "kafka"),
		kafkatest.Config("listener.name.plaintext.gssapi.sasl.jaas.config", module), kafkatest.Config("listener.name.controller.gssapi.sasl.jaas.config", module))
	ctx := testwait.Context(t)
	user := map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka"}
	noError(t, securedClient(t, cluster.Addrs(), user).ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	user["sasl.jaas.config"] = kerberosModule(t, kerberosUser, kerberostest.KeyOf(kerberosUser))
	noError(t, securedClient(t, cluster.Addrs(), user).ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	user["sasl.jaas.config"] = kerberosModule(t, kerberosUser, kerberostest.Key{Principal: kerberosUser, Version: 2, Type: kerberostest.AES256})
	if err := securedClient(t, cluster.Addrs(), user).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) || !strings.Contains(err.Error(), "keytab may be out of date") {
		t.Errorf("with a wrong key: %v", err)
	}
}

// A KDC that is down is like a broker that is down: records wait for their delivery timeout.
func TestProducerWaitsForTheKDC(t *testing.T) {
	const node = "kafka/127.0.0.1@" + kerberostest.Realm
	kdc := kerberostest.StartKDC(t, time.Now, node, kerberosUser)
	t.Setenv("KAFKA_OPTS", "-Djava.security.krb5.conf="+kerberostest.Conf(t, kdc.Realms()))
	n := kafkatest.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.kerberos.service.name", "kafka"), kafkatest.Config("sasl.jaas.config", kerberosModule(t, node, kerberostest.KeyOf(node))))
	user := client.Properties{"bootstrap.servers": n.Addr(), "security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka",
		"sasl.jaas.config": kerberosModule(t, kerberosUser, kerberostest.KeyOf(kerberosUser))}
	ctx := testwait.Context(t)
	// The tickets expire at once, so each connection needs the KDC.
	var down atomic.Bool
	kdc.Change(func(r *kerberostest.Reply) []byte {
		if down.Load() {
			return kerberostest.Refusal(errorcode.KDC_ERR_SVC_UNAVAILABLE)
		}
		r.EndTime = r.AuthTime
		return nil
	})
	producer, err := client.NewProducer(user)
	noError(t, err)
	_, err = producer.PartitionsFor(ctx, "t")
	noError(t, err)

	down.Store(true)
	if err := securedClient(t, []string{n.Addr()}, user).Ping(ctx); !client.IsRetriable(err) || !strings.Contains(err.Error(), "no KDC of the realm") {
		t.Errorf("got %v, want a retriable error that names the KDC", err)
	}
	kdc.Requests()
	sent := make(chan error, 1)
	producer.Send(ctx, client.ProducerRecord{Topic: "t"}, func(_ client.RecordMetadata, err error) { sent <- err })
	attempts := 0
	testwait.Until(t, "two requests to the KDC", func() bool {
		attempts += len(kdc.Requests())
		return attempts >= 2 || len(sent) > 0
	})
	down.Store(false)
	noError(t, errors.Join(<-sent, producer.Close()))
}

// recordedLogin sends the same messages on each connection.
type recordedLogin struct{ token, choice []byte }

func (recordedLogin) Name() string { return "GSSAPI" }

func (r recordedLogin) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return r, r.token, nil
}

func (r recordedLogin) Challenge([]byte) (bool, []byte, error) { return true, r.choice, nil }

func TestLargestKerberosTokenPassesOnce(t *testing.T) {
	t.Setenv("KAFKA_OPTS", "-Djava.security.krb5.conf="+kerberostest.Conf(t, ""))
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		options, user := secured(catest.New(t), protocol)
		n := kafkatest.Start(t, append(options, kafkatest.Config("listener.name.plaintext.sasl.enabled.mechanisms", "PLAIN,GSSAPI"),
			kafkatest.Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
			kafkatest.Config("listener.name.plaintext.gssapi.sasl.jaas.config", kerberosModule(t, kerberostest.Service, kerberostest.KeyOf(kerberostest.Service))))...)
		l := kerberostest.NewLogin(kerberosUser, time.Now())
		l.AddPAC(48_000)
		login := recordedLogin{token: l.Token(), choice: l.Choice(1, "")}
		if protocol == "SASL_SSL" {
			user["security.protocol"] = "SSL"
		} else {
			user["security.protocol"] = "PLAINTEXT"
		}
		for _, want := range []error{nil, kerr.SaslAuthenticationFailed} {
			if err := securedClient(t, []string{n.Addr()}, user, kgo.SASL(login)).Ping(t.Context()); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", protocol, err, want)
			}
		}
	}
}
