package console_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestSignInWithAnAccessToken(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	encode := base64.RawURLEncoding.EncodeToString
	keys := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(key.Public().(ed25519.PublicKey)))
	}))
	t.Cleanup(keys.Close)
	node := testnode.Start(t,
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"), kafkatest.Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=root password=root user_root=root;`),
		kafkatest.Config("sasl.oauthbearer.jwks.endpoint.url", keys.URL), kafkatest.Config("barnabas.oauthbearer.allowed.urls", keys.URL),
		kafkatest.Config("sasl.oauthbearer.expected.issuer", "idp"), kafkatest.Config("sasl.oauthbearer.expected.audience", "kafka"))
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": "OAUTHBEARER"})
	now := time.Now().Unix()
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"carol","iss":"idp","aud":"kafka","iat":%d,"exp":%d}`, now, now+3600))
	if status := c.Do("POST", "/api/session", object{"token": signed + ".AAAA"}, nil); status != 401 {
		t.Errorf("a forged token: status %d: %s", status, c.Body)
	}
	c.Must("POST", "/api/session", object{"token": signed + "." + encode(ed25519.Sign(key, []byte(signed)))}, nil)
	c.Must("GET", "/api/topics", nil, nil)
	var session struct{ User string }
	c.Must("GET", "/api/session", nil, &session)
	if session.User != "carol" {
		t.Errorf("the user is %q", session.User)
	}
}
