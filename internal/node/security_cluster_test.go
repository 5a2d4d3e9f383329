package node

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/node/datadirs"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/security/credentials/tlsconfig"
	"barnabas/internal/security/scram"

	"github.com/go-jose/go-jose/v4"
	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"software.sslmate.com/src/go-pkcs12"
)

// javaStores returns the settings of a key store and a trust store of type JKS or PKCS12.
func javaStores(t *testing.T, authority *catest.Authority, kind string) []string {
	const password = "changeit"
	pem := authority.Loopback("node").KeyStore()
	pair, err := tls.X509KeyPair(pem, pem)
	noError(t, err)
	keys, err := pkcs12.Modern.Encode(pair.PrivateKey, pair.Leaf, nil, password)
	noError(t, err)
	trusted, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{authority.Certificate}, password)
	noError(t, err)
	if kind == "JKS" {
		key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		noError(t, err)
		keyStore := jks.New()
		trustStore := jks.New()
		noError(t, keyStore.SetPrivateKeyEntry("node", jks.PrivateKeyEntry{PrivateKey: key, CertificateChain: []jks.Certificate{{Type: "X.509", Content: pair.Leaf.Raw}}}, []byte(password)))
		noError(t, trustStore.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{Certificate: jks.Certificate{Type: "X.509", Content: authority.Certificate.Raw}}))
		var a, b bytes.Buffer
		noError(t, keyStore.Store(&a, []byte(password)))
		noError(t, trustStore.Store(&b, []byte(password)))
		keys = a.Bytes()
		trusted = b.Bytes()
	}
	return []string{
		"ssl.keystore.type=" + kind, "ssl.keystore.location=" + catest.File(t, keys), "ssl.keystore.password=" + password,
		"ssl.truststore.type=" + kind, "ssl.truststore.location=" + catest.File(t, trusted), "ssl.truststore.password=" + password,
	}
}

// bearerFiles returns the URLs of a key set and of a token for the user "node".
func bearerFiles(t *testing.T) (keySet, token string) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	noError(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
	noError(t, err)
	signed, err := signer.Sign(fmt.Appendf(nil, `{"sub":"node","iss":"i","aud":"a","iat":1,"exp":%d}`, time.Now().Add(time.Hour).Unix()))
	noError(t, err)
	text, err := signed.CompactSerialize()
	noError(t, err)
	return "file://" + catest.File(t, set), "file://" + catest.File(t, []byte(text))
}

// A node with only the controller role and two brokers, all with ACLs, replicate a record.
func TestNodesOfSeparateRolesAuthenticateEachOther(t *testing.T) {
	t.Parallel()
	user := &metarec.UserScramCredentialRecord{Name: "node", Mechanism: int8(scram.SHA512), Salt: []byte("salt"), Iterations: scram.MinIterations}
	salted, err := scram.SHA512.SaltPassword("secret", user.Salt, user.Iterations)
	noError(t, err)
	user.StoredKey, user.ServerKey = scram.SHA512.Keys(salted)
	keySet, token := bearerFiles(t)
	for mechanism, c := range map[string]struct{ stores, module string }{
		"SCRAM-SHA-512": {"JKS", "org.apache.kafka.common.security.scram.ScramLoginModule required username=node password=secret;"},
		"OAUTHBEARER":   {"PKCS12", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"},
	} {
		t.Run(mechanism, func(t *testing.T) {
			authority := catest.New(t)
			p := newPlan(t, 1, "controller", "broker", "broker")
			settings := slices.Concat(javaStores(t, authority, c.stores), []string{
				"listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL", "inter.broker.listener.name=PLAINTEXT", "listener.name.controller.ssl.client.auth=required",
				"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
				"sasl.enabled.mechanisms=" + mechanism, "sasl.jaas.config=" + c.module,
				"sasl.oauthbearer.jwks.endpoint.url=" + keySet, "sasl.oauthbearer.token.endpoint.url=" + token, "barnabas.oauthbearer.allowed.urls=" + keySet + "," + token,
				"sasl.oauthbearer.expected.issuer=i", "sasl.oauthbearer.expected.audience=a",
			})
			var nodes []*fixture
			for id := 1; id <= 3; id++ {
				o, log := p.options(id, settings...)
				o.Cluster.Credentials = []metarec.Versioned{{Message: user}}
				n := launch(t, o, log)
				t.Cleanup(func() { noError(t, n.Kill()) })
				nodes = append(nodes, n)
			}
			for _, n := range nodes {
				n.awaitServing()
			}
			module, err := jaas.Parse(c.module)
			noError(t, err)
			credentials, err := login.New(mechanism, props.Map{"sasl.oauthbearer.token.endpoint.url": token}, module.Options)
			noError(t, err)
			trust, err := tlsconfig.Load(props.Map{"ssl.truststore.location": authority.TrustStore})
			noError(t, err)
			client, err := kgo.NewClient(kgo.SeedBrokers(p.clients[2]), kgo.DialTLSConfig(trust.Client("127.0.0.1")), kgo.SASL(credentials), kgo.MetadataMinAge(10*time.Millisecond))
			noError(t, err)
			defer client.Close()
			ctx := testwait.Context(t)
			_, err = kadm.NewClient(client).CreateTopic(ctx, 1, 2, map[string]*string{"min.insync.replicas": new("2")}, "t")
			noError(t, err)
			noError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
			stats := nodes[0].controller.server.Stats().Listeners[0]
			testwait.Until(t, "the controller counts two logins", func() bool { return stats.Authenticated.Load() >= 2 })
			if refused := stats.AuthenticationFailed.Load(); refused > 0 {
				t.Errorf("the controller refused %d logins", refused)
			}
		})
	}
}

// Anyone can send ApiVersions with any client id, and the number of meters is bounded.
func TestRequestsBeforeAuthenticationAreNotMetered(t *testing.T) {
	n := startSecured(t, datadirs.Cluster{}, securedConfig(t, catest.New(t),
		"listeners=IN://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "listener.security.protocol.map=IN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"))
	connect := func(id string) *peer.Client {
		c := peer.NewClient(n.Address("IN").String(), peer.Options{ClientID: id, Security: &peer.Security{SASL: plain.Auth{User: "n", Pass: "p"}.AsMechanism(), Log: n.log}})
		t.Cleanup(c.Close)
		return c
	}
	_, err := connect("admin").Do(t.Context(), &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("shared")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "request_percentage", Value: 1e-12}},
	}}})
	noError(t, err)
	testwait.Until(t, "the quota", func() bool { return immut.Len(n.Image().Quotas) == 1 })
	// The first request after the login is over the quota only if ApiVersions was charged.
	resp, err := connect("shared").Do(t.Context(), kmsg.NewPtrMetadataRequest())
	noError(t, err)
	if millis := resp.(*kmsg.MetadataResponse).ThrottleMillis; millis != 0 {
		t.Errorf("throttled for %d ms", millis)
	}
}
