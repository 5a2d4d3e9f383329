package oauthbearer

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security"
	"barnabas/internal/security/credentials/props"
)

const testNow = 1_800_000_000

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newKey(id string) jose.JSONWebKey {
	return jose.JSONWebKey{KeyID: id, Key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
}

func keySetOf(keys ...jose.JSONWebKey) []byte {
	set := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{}}
	for _, k := range keys {
		if _, symmetric := k.Key.([]byte); !symmetric {
			k = k.Public()
		}
		set.Keys = append(set.Keys, k)
	}
	return must(json.Marshal(set))
}

type claims = map[string]any

// payload is that of a valid token with changes; nil removes a claim.
func payload(changes claims) []byte {
	all := claims{"sub": "alice", "iss": "issuer", "aud": "kafka", "iat": testNow - 10, "exp": testNow + 60}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	return must(json.Marshal(all))
}

func sign(algorithm jose.SignatureAlgorithm, key jose.JSONWebKey, changes claims) string {
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key.Key}, new(jose.SignerOptions).WithHeader("kid", key.KeyID)))
	return must(must(signer.Sign(payload(changes))).CompactSerialize())
}

func fileURL(t testing.TB, content []byte) string {
	path := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return "file://" + path
}

func testOptions(url string, settings ...string) Options {
	o := Options{
		Settings:    props.Map{JWKSKey: url, prefix + "expected.issuer": "issuer", prefix + "expected.audience": "other one, kafka", prefix + "jwks.endpoint.retry.backoff.max.ms": "0"},
		AllowedURLs: []string{url}, Now: func() time.Time { return time.Unix(testNow, 0) }, Log: slog.New(slog.DiscardHandler),
	}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		o.Settings[prefix+key] = value
	}
	return o
}

func open(t testing.TB, o Options) *Validator {
	t.Helper()
	v, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

func expectNoStart(t *testing.T, o Options, want string) {
	t.Helper()
	v, err := New(o)
	if err == nil {
		v.Close()
	}
	if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
		t.Errorf("%s; want an error with %q", text, want)
	}
}

func TestCVE_2026_110985_SignatureIsAlwaysChecked(t *testing.T) {
	expectNoStart(t, testOptions(""), JWKSKey+" must be set")
	expectNoStart(t, testOptions(fileURL(t, keySetOf())), "no public key")
	expectNoStart(t, testOptions("file:x", "jwt.validator.class=org.apache.kafka.common.security.oauthbearer.ClientJwtValidator"), "Java classes")
	private := must(rsa.GenerateKey(rand.Reader, 2048))
	rs := jose.JSONWebKey{KeyID: "rs", Key: private}
	ec := newKey("ec")
	ed := jose.JSONWebKey{KeyID: "ed", Key: ed25519.NewKeyFromSeed(make([]byte, 32))}
	weak := jose.JSONWebKey{KeyID: "weak", Key: must(rsa.GenerateKey(rand.Reader, 1024))}
	shared := jose.JSONWebKey{KeyID: "shared", Key: make([]byte, 32)}
	bound := jose.JSONWebKey{KeyID: "bound", Key: private, Algorithm: "RS512"}
	encrypting := jose.JSONWebKey{KeyID: "enc", Key: private, Use: "enc"}
	v := open(t, testOptions(fileURL(t, keySetOf(rs, ec, ed, weak, shared, bound, encrypting))))
	for i, token := range []string{sign(jose.RS256, rs, nil), sign(jose.PS384, rs, nil), sign(jose.ES256, ec, nil), sign(jose.EdDSA, ed, nil),
		sign(jose.RS512, bound, nil), sign(jose.ES256, jose.JSONWebKey{Key: ec.Key}, nil)} {
		if _, err := v.Validate(token); err != nil {
			t.Errorf("valid token %d: %v", i, err)
		}
	}
	text := base64.RawURLEncoding.EncodeToString
	good := strings.Split(sign(jose.RS256, rs, nil), ".")
	public := must(x509.MarshalPKIXPublicKey(&private.PublicKey))
	embedding := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: newKey("").Key}, &jose.SignerOptions{EmbedJWK: true}))
	for name, token := range map[string]string{
		"no signature":              good[0] + "." + good[1] + ".",
		"alg none":                  text([]byte(`{"alg":"none","kid":"rs"}`)) + "." + good[1] + ".",
		"changed claims":            good[0] + "." + text(payload(claims{"sub": "admin"})) + "." + good[2],
		"another key":               sign(jose.ES256, newKey("ec"), nil),
		"a key in its header":       must(must(embedding.Sign(payload(nil))).CompactSerialize()),
		"HS256 with the public key": sign(jose.HS256, jose.JSONWebKey{KeyID: "rs", Key: public}, nil),
		"HS256 with the PEM":        sign(jose.HS256, jose.JSONWebKey{KeyID: "rs", Key: pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})}, nil),
		"a symmetric key":           sign(jose.HS256, shared, nil),
		"a weak key":                sign(jose.RS256, weak, nil),
		"another algorithm":         sign(jose.RS256, bound, nil),
		"a key for encryption":      sign(jose.RS256, encrypting, nil),
		"too many bytes":            sign(jose.ES256, ec, claims{"padding": strings.Repeat("x", maxToken)}),
	} {
		if id, err := v.Validate(token); id != nil || err == nil || strings.Contains(err.Error(), good[1]) {
			t.Errorf("a token with %s: %v, %v", name, id, err)
		}
	}
}

func TestCVE_2026_33557_ClaimsAreChecked(t *testing.T) {
	key := newKey("k")
	url := fileURL(t, keySetOf(key))
	expectNoStart(t, testOptions(url, "expected.issuer="), "expected.issuer must be set")
	expectNoStart(t, testOptions(url, "expected.audience="), "expected.audience must be set")
	v := open(t, testOptions(url))
	for _, c := range []claims{{"aud": []string{"x", "other one"}}, {"exp": testNow - 29}, {"nbf": testNow + 30}, {"scope": []string{"a"}}, {"scope": "a b"}, {"sub": " alice "}, {"exp": 1e300}} {
		if id, err := v.Validate(sign(jose.ES256, key, c)); err != nil || id.Principal != "User:alice" {
			t.Errorf("%v: %v, %v", c, id, err)
		}
	}
	for _, c := range []claims{{"iss": "Issuer"}, {"iss": nil}, {"aud": "other"}, {"aud": nil}, {"aud": []any{"kafka", 1}}, {"exp": testNow - 30}, {"exp": nil}, {"exp": "never"},
		{"exp": nil, "EXP": testNow + 60}, {"iat": nil}, {"nbf": testNow + 31}, {"nbf": "now"}, {"sub": nil}, {"sub": " "}, {"sub": 7}, {"scope": 7}} {
		if id, err := v.Validate(sign(jose.ES256, key, c)); id != nil || err == nil {
			t.Errorf("%v is accepted", c)
		}
	}
	lax := open(t, testOptions(url, "expected.issuer=", "expected.audience=", "allow.unverified.issuer=true", "allow.unverified.audience=true",
		"sub.claim.name=azp", "scope.claim.name=scp", "clock.skew.seconds=100"))
	id, err := lax.Validate(sign(jose.ES256, key, claims{"iss": nil, "aud": "x", "azp": "app", "scope": 7, "exp": testNow - 99}))
	if err != nil || id.Principal != "User:app" || id.Expires.Unix() != testNow-99 {
		t.Errorf("%v, %v", id, err)
	}
}

func TestCVE_2025_27817_OnlyAllowedKeySetURLsAreRead(t *testing.T) {
	var requests, redirected atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/target", http.StatusFound)
		case "/target":
			redirected.Add(1)
		case "/error":
			http.Error(w, "hunter2", http.StatusForbidden)
		case "/large":
			_, _ = w.Write(bytes.Repeat([]byte(" "), maxKeySetBytes+1))
		default:
			_, _ = w.Write([]byte("hunter2"))
		}
	}))
	defer server.Close()
	for _, url := range []string{server.URL + "/keys/../x", server.URL + "/keys?hunter2", fileURL(t, keySetOf(newKey("k")))} {
		o := testOptions(url)
		o.AllowedURLs = []string{server.URL + "/keys"}
		expectNoStart(t, o, AllowedURLsKey)
	}
	if requests.Load() != 0 {
		t.Error("a URL that is not allowed was requested")
	}
	for path, want := range map[string]string{"/redirect": "status 302", "/error": "status 403", "/large": "larger than", "/text": "not a JSON Web Key Set"} {
		expectNoStart(t, testOptions(server.URL+path), want)
	}
	expectNoStart(t, testOptions(fileURL(t, []byte("hunter2"))), "not a JSON Web Key Set")
	if redirected.Load() != 0 {
		t.Error("a redirect was followed")
	}
}

// keyServer serves a key set over TLS, or fails while it has none.
type keyServer struct {
	content  atomic.Pointer[[]byte]
	requests atomic.Int32
}

func (s *keyServer) options(t *testing.T, settings ...string) Options {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		content := s.content.Load()
		s.requests.Add(1)
		if content == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write(*content)
	}))
	t.Cleanup(server.Close)
	o := testOptions(server.URL, settings...)
	o.JAAS = props.Map{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
	return o
}

func accepts(v *Validator, key jose.JSONWebKey) bool {
	_, err := v.Validate(sign(jose.ES256, key, nil))
	return err == nil
}

func TestUnknownKeyIDReadsTheSetAgainAtALimitedRate(t *testing.T) {
	var s keyServer
	var elapsed atomic.Int64
	first := newKey("1")
	second := newKey("2")
	third := newKey("3")
	s.content.Store(new(keySetOf(first)))
	o := s.options(t)
	o.Now = func() time.Time { return time.Unix(testNow, elapsed.Load()) }
	v := open(t, o)
	s.content.Store(new(keySetOf(second)))
	testwait.Until(t, "the second key", func() bool { return accepts(v, second) })
	s.content.Store(new(keySetOf(third)))
	if accepts(v, first) || accepts(v, third) || s.requests.Load() != 2 {
		t.Errorf("%d requests", s.requests.Load())
	}
	elapsed.Store(int64(minRefetch))
	testwait.Until(t, "the third key", func() bool { return accepts(v, third) })
}

func TestKeysOutlastAnOutageButNotTheirWithdrawal(t *testing.T) {
	var s keyServer
	key := newKey("k")
	started := make(chan struct{})
	go func() {
		defer close(started)
		err := testwait.Poll(t.Context(), func() error {
			if n := s.requests.Load(); n < 2 {
				return fmt.Errorf("%d requests", n)
			}
			return nil
		})
		if err != nil {
			t.Errorf("waiting for a retry at the start: %v", err)
		}
		s.content.Store(new(keySetOf(key)))
	}()
	v := open(t, s.options(t, "jwks.endpoint.refresh.ms=100", "jwks.endpoint.retry.backoff.ms=1", "jwks.endpoint.retry.backoff.max.ms=60000"))
	<-started
	s.content.Store(nil)
	before := s.requests.Load()
	testwait.Until(t, "a failed refresh", func() bool { return s.requests.Load() >= before+3 })
	if !accepts(v, key) {
		t.Error("an outage has removed the key")
	}
	s.content.Store(new(keySetOf()))
	testwait.Until(t, "the key to be withdrawn", func() bool { return !accepts(v, key) })
}

func TestMessages(t *testing.T) {
	for message, want := range map[string]string{
		"n,,^auth=Bearer a.b-_=^^": " a.b-_=", "n,a=x=2Cy,^host=h^auth=bearer  t^port=1^^": "x,y t",
		"": "", "n,,^^": "", "n,,^auth=Bearer t^": "", "y,,^auth=Bearer t^^": "", "n,^auth=Bearer t^^": "", "n,a=,^auth=Bearer t^^": "", "n,,^auth=Basic t^^": "",
		"n,,^auth=Bearer ^^": "", "n,,^auth=Bearer a b^^": "", "n,,^auth=Bearer a^auth=Bearer b^^": "", "n,,^auth=Bearer t^k1=v^^": "", "n,,^auth=Bearer t^^^": "",
	} {
		got := ""
		if actAs, token, err := parseMessage(strings.ReplaceAll(message, "^", "\x01")); err == nil {
			got = actAs + " " + token
		}
		if got != want {
			t.Errorf("%q: %q, want %q", message, got, want)
		}
	}
}

func TestRefusedTokenEndsTheExchangeAtTheNextMessage(t *testing.T) {
	key := newKey("k")
	e := open(t, testOptions(fileURL(t, keySetOf(key)))).Mechanism().Start()
	if reply, id, err := e.Step([]byte("n,,\x01auth=Bearer x\x01\x01")); string(reply) != invalidToken || id != nil || err != nil {
		t.Fatalf("%s, %v, %v", reply, id, err)
	}
	if e.(security.Challenger).Refused() == nil {
		t.Error("the refusal is not reported before the next message")
	}
	_, id, err := e.Step([]byte("n,,\x01auth=Bearer " + sign(jose.ES256, key, nil) + "\x01\x01"))
	if refusal, ok := errors.AsType[*security.Refusal](err); id != nil || !ok || refusal.Message != invalidToken {
		t.Errorf("%v, %v", id, err)
	}
}

func TestCVE_2017_12610_OAuthAuthorizationIDMustBeTheSubject(t *testing.T) {
	key := newKey("k")
	m := open(t, testOptions(fileURL(t, keySetOf(key)))).Mechanism()
	for actAs, want := range map[string]bool{"alice": true, "admin": false} {
		if _, id, err := m.Start().Step([]byte("n,a=" + actAs + ",\x01auth=Bearer " + sign(jose.ES256, key, nil) + "\x01\x01")); (id != nil) != want || (err == nil) != want {
			t.Errorf("%s: %v, %v", actAs, id, err)
		}
	}
}

func FuzzExchange(f *testing.F) {
	f.Add([]byte("n,a=x=3D,\x01k=v\x01auth=Bearer " + sign(jose.ES256, newKey("k"), nil) + "\x01\x01"))
	m := open(f, testOptions(fileURL(f, keySetOf(newKey("k"))))).Mechanism()
	f.Fuzz(func(t *testing.T, message []byte) {
		if _, id, _ := m.Start().Step(message); id != nil {
			t.Fatalf("%q is accepted", message)
		}
	})
}

func FuzzKeySetAndClaims(f *testing.F) {
	f.Add(keySetOf(newKey("k")))
	f.Add(payload(claims{"aud": []string{"a"}, "nbf": 1}))
	v := &Validator{now: func() time.Time { return time.Unix(testNow, 0) }, subjectClaim: "sub", scopeClaim: "scope"}
	f.Fuzz(func(t *testing.T, data []byte) {
		keys, _ := parseKeys(data)
		for _, key := range keys {
			if !key.IsPublic() {
				t.Fatalf("a key of type %T", key.Key)
			}
		}
		if id, err := v.checkClaims(data); err == nil && (id.Principal == "User:" || !id.Expires.After(v.now())) {
			t.Fatalf("identity %v", id)
		}
	})
}

func TestAKeySetMayStartWithAByteOrderMark(t *testing.T) {
	if keys, err := parseKeys(fmt.Appendf(nil, "\uFEFF%s", keySetOf(newKey("k")))); len(keys) != 1 || err != nil {
		t.Errorf("got %d keys and %v", len(keys), err)
	}
}
