package kafkatest_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/kafkatest"
)

func tokenLogin(t *testing.T, addr, mechanism string, token kadm.DelegationToken) *kgo.Client {
	return loginAs(t, addr, mechanism, fmt.Sprintf("username=%q password=%q tokenauth=true", token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)))
}

func expectError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", what, err, want)
	}
}

func TestDelegationTokenActsAsItsOwnerUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	log := &testwait.Log{}
	ctx := t.Context()
	n := kafkatest.Start(t, withSCRAM(logTo(log), kafkatest.Config("delegation.token.secret.key", "hunter2"), kafkatest.Config("super.users", "User:admin"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))...)
	admin := kadm.NewClient(loginAs(t, n.Addr(), "PLAIN", "username=admin password=p"))
	bob := kadm.NewClient(loginAs(t, n.Addr(), "PLAIN", "username=bob password=p"))
	_, err := bob.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Owner: &kadm.Principal{Type: "User", Name: "admin"}})
	expectError(t, "a token for another owner", err, kerr.DelegationTokenAuthorizationFailed)
	token, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	noError(t, err)
	own, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Owner: &kadm.Principal{Type: "User", Name: "bob"}})
	noError(t, errors.Join(err, n.Restart()))

	if seen, err := bob.DescribeDelegationTokens(ctx); err != nil || len(seen) != 1 || seen[0].TokenID != own.TokenID {
		t.Errorf("bob sees %v, %v", seen, err)
	}
	_, err = kadm.NewClient(tokenLogin(t, n.Addr(), "SCRAM-SHA-256", own)).CreateTopic(ctx, 1, 1, nil, "t")
	expectError(t, "bob's token, which admin requested", err, kerr.TopicAuthorizationFailed)
	delegate := kadm.NewClient(tokenLogin(t, n.Addr(), "SCRAM-SHA-512", token))
	_, err = delegate.CreateTopic(ctx, 1, 1, nil, "t")
	noError(t, err)
	_, create := delegate.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	_, renew := delegate.RenewDelegationToken(ctx, token.HMAC, time.Hour)
	_, expire := delegate.ExpireDelegationToken(ctx, token.HMAC, time.Hour)
	_, describe := delegate.DescribeDelegationTokens(ctx)
	for _, err := range []error{create, renew, expire, describe} {
		expectError(t, "a request with a token", err, kerr.DelegationTokenRequestNotAllowed)
	}

	_, err = bob.RenewDelegationToken(ctx, token.HMAC, time.Hour)
	expectError(t, "a renewal by another user", err, kerr.DelegationTokenOwnerMismatch)
	if expiry, err := admin.RenewDelegationToken(ctx, token.HMAC, time.Hour); err != nil || expiry.After(time.Now().Add(time.Hour)) || expiry.Before(token.IssueTimestamp.Add(time.Hour)) {
		t.Errorf("renewed until %v, %v", expiry, err)
	}
	expectError(t, "another token's HMAC", tryLogin(t, tokenLogin(t, n.Addr(), "SCRAM-SHA-256", kadm.DelegationToken{TokenID: token.TokenID, HMAC: own.HMAC})), kerr.SaslAuthenticationFailed)
	_, err = admin.ExpireDelegationToken(ctx, token.HMAC, -time.Millisecond)
	noError(t, err)
	expectError(t, "a removed token", tryLogin(t, tokenLogin(t, n.Addr(), "SCRAM-SHA-512", token)), kerr.SaslAuthenticationFailed)

	// The token has expired, but the controller has not removed it yet.
	expiry, err := bob.ExpireDelegationToken(ctx, own.HMAC, 0)
	noError(t, err)
	testwait.Until(t, "the expiry", func() bool { return time.Since(expiry) > 2*time.Millisecond })
	expectError(t, "an expired token", tryLogin(t, tokenLogin(t, n.Addr(), "SCRAM-SHA-256", own)), kerr.SaslAuthenticationFailed)
	_, err = bob.RenewDelegationToken(ctx, own.HMAC, time.Hour)
	expectError(t, "a late renewal", err, kerr.DelegationTokenExpired)
	if text := log.String(); strings.Contains(text, "hunter2") || strings.Contains(text, base64.StdEncoding.EncodeToString(token.HMAC)) {
		t.Error(text)
	}
}

func TestControllerRemovesExpiredTokens(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, withSCRAM(kafkatest.Config("delegation.token.secret.key", "k"), kafkatest.Config("delegation.token.expiry.check.interval.ms", "20"))...)
	admin := kadm.NewClient(loginAs(t, n.Addr(), "PLAIN", "username=admin password=p"))
	kept, err := admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	noError(t, err)
	_, err = admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{MaxLifetime: time.Millisecond})
	noError(t, err)
	testwait.Until(t, "the sweep", func() bool {
		tokens, err := admin.DescribeDelegationTokens(t.Context())
		return err == nil && len(tokens) == 1 && tokens[0].TokenID == kept.TokenID
	})
	_, err = admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{Renewers: []kadm.Principal{{Type: "User", Name: strings.Repeat("x", 9000)}}})
	expectError(t, "long renewers", err, kerr.PolicyViolation)
}

func TestTokenWithTheLongestLifetimeNeverExpires(t *testing.T) {
	t.Parallel()
	const longest = "9223372036854775807"
	n := kafkatest.Start(t, withSCRAM(kafkatest.Config("delegation.token.secret.key", "k"),
		kafkatest.Config("delegation.token.max.lifetime.ms", longest), kafkatest.Config("delegation.token.expiry.time.ms", longest))...)
	token, err := kadm.NewClient(loginAs(t, n.Addr(), "PLAIN", "username=admin password=p")).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	noError(t, err)
	if expiry := token.ExpiryTimestamp.UnixMilli(); expiry != math.MaxInt64 {
		t.Errorf("the token expires at %d", expiry)
	}
	noError(t, tryLogin(t, tokenLogin(t, n.Addr(), "SCRAM-SHA-256", token)))
}

func TestOAuthSessionEndsWithItsToken(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, 32))
	text := base64.RawURLEncoding.EncodeToString
	log := &testwait.Log{}
	jwks := "file://" + catest.File(t, fmt.Appendf(nil, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, text(key[32:])))
	n := kafkatest.Start(t, withSCRAM(logTo(log), kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"), kafkatest.Config("barnabas.oauthbearer.allowed.urls", jwks),
		kafkatest.Config("listener.name.plaintext.oauthbearer.sasl.oauthbearer.jwks.endpoint.url", jwks), kafkatest.Config("delegation.token.secret.key", "k"),
		kafkatest.Config("sasl.oauthbearer.expected.issuer", "i"), kafkatest.Config("sasl.oauthbearer.expected.audience", "kafka"))...)
	jwt := func(audience string) string {
		body := text([]byte(`{"alg":"EdDSA"}`)) + "." + text(fmt.Appendf(nil, `{"sub":"carol","iss":"i","aud":%q,"iat":1,"exp":%d}`, audience, time.Now().Unix()+3600))
		return body + "." + text(ed25519.Sign(key, []byte(body)))
	}
	login := func(token string) *kgo.Client {
		return securedClient(t, []string{n.Addr()}, map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
			"sasl.oauthbearer.token.endpoint.url": "file://" + catest.File(t, []byte(token))})
	}
	if token, err := kadm.NewClient(login(jwt("kafka"))).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{}); err != nil || token.Owner.Name != "carol" {
		t.Errorf("the principal is %v, %v", token.Owner, err)
	}
	refused := jwt("other")
	expectError(t, "another audience", tryLogin(t, login(refused)), kerr.SaslAuthenticationFailed)
	testwait.Until(t, "the reason in the log", func() bool { return strings.Contains(log.String(), "the audience of the token") })
	if strings.Contains(log.String(), strings.Split(refused, ".")[2]) {
		t.Error("the token is in the log")
	}

	c, err := kgo.NewClient(kgo.SeedBrokers(n.Addr()))
	noError(t, err)
	defer c.Close()
	_, err = c.SeedBrokers()[0].Request(t.Context(), &kmsg.SASLHandshakeRequest{Mechanism: "OAUTHBEARER"})
	noError(t, err)
	resp, err := (&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,\x01auth=Bearer " + jwt("kafka") + "\x01\x01")}).RequestWith(t.Context(), c.SeedBrokers()[0])
	noError(t, err)
	if lifetime := time.Duration(resp.SessionLifetimeMillis) * time.Millisecond; lifetime > time.Hour || lifetime < 50*time.Minute {
		t.Errorf("the session lasts %v", lifetime)
	}
}
