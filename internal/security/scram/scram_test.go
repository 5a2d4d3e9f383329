package scram

import (
	"bytes"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/security"
)

// users have the password "pencil".
type users []string

// RFC 7677 has this salt and the messages of TestExchangeOfRFC7677.
const exampleSalt = "W22ZaJ0SNY7soEsUEjb6gQ=="

func salted(h Hash, password string) (salt, key []byte) {
	salt, _ = base64.StdEncoding.DecodeString(exampleSalt)
	key, _ = h.SaltPassword(password, salt, MinIterations)
	return salt, key
}

type store struct {
	names      users
	credential Credential
}

func (u users) store(h Hash) *store {
	salt, key := salted(h, "pencil")
	s := &store{names: u, credential: Credential{Salt: salt, Iterations: MinIterations}}
	s.credential.StoredKey, s.credential.ServerKey = h.Keys(key)
	return s
}

func (s *store) User(_ Hash, name string) *Credential {
	if slices.Contains(s.names, name) {
		c := s.credential
		c.Identity.Principal = "User:" + name
		return &c
	}
	return nil
}

func (s *store) Token(_ Hash, id string) *Credential {
	if id != "id" {
		return nil
	}
	c := s.credential
	c.Identity = security.Identity{Principal: "User:owner", Token: true}
	return &c
}

func (s *store) Decoys(Hash) Decoys {
	return Decoys{Secret: []byte("secret"), Forms: []Form{FormOf(s.credential.Salt, s.credential.Iterations)}}
}

// attempt is a client whose proof is right for its password and for the nonce that it sends.
type attempt struct {
	first, password string
	nonce           func(combined string) string
}

func (a attempt) run(h Hash, s *store) (challenge, final string, id *security.Identity, err error) {
	e := Mechanism(h, s).Start()
	reply, _, err := e.Step([]byte(a.first))
	if err != nil {
		return "", "", nil, err
	}
	challenge = string(reply)
	nonce := strings.TrimPrefix(strings.Split(challenge, ",")[0], "r=")
	if a.nonce != nil {
		nonce = a.nonce(nonce)
	}
	_, key := salted(h, a.password)
	proof := h.mac(key, "Client Key")
	final = "c=biws,r=" + nonce
	subtle.XORBytes(proof, proof, h.mac(h.sum(proof), strings.SplitN(a.first, ",", 3)[2]+","+challenge+","+final))
	final += ",p=" + base64.StdEncoding.EncodeToString(proof)
	_, id, err = e.Step([]byte(final))
	return challenge, final, id, err
}

func TestExchangeOfRFC7677(t *testing.T) {
	e := &exchange{hash: SHA256, credentials: users{"user"}.store(SHA256), serverNonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"}
	const nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	if reply, id, err := e.Step([]byte("n,,n=user,r=rOprNGfwEbeRWgbNEkqO")); string(reply) != nonce+",s="+exampleSalt+",i=4096" || id != nil || err != nil {
		t.Fatalf("%s, %v, %v", reply, id, err)
	}
	final := []byte("c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
	if reply, id, err := e.Step(final); string(reply) != "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" || err != nil || id.Principal != "User:user" {
		t.Fatalf("%s, %v, %v", reply, id, err)
	}
	if _, id, err := e.Step(final); id != nil || err == nil {
		t.Error("a third message is accepted")
	}
}

func TestFirstMessages(t *testing.T) {
	for _, h := range []Hash{SHA256, SHA512} {
		s := users{"u", "a,b=c", "=2C", "zoë"}.store(h)
		for first, want := range map[string]string{
			"n,,n=u,r=x": "User:u", "n,a=u,n=u,r=x": "User:u", "n,,n=a=2Cb=3Dc,r=x": "User:a,b=c", "n,,n==3D2C,r=x": "User:=2C", "n,,n=zoë,r=x": "User:zoë",
			"n,,n=u,r=x,other=a=b,tokenauth=false": "User:u", "n,,n=id,r=x,tokenauth=TRUE": "User:owner",
			"n,,n=id,r=x": "", "n,,n=u,r=x,tokenauth=true": "", "y,,n=u,r=x": "", "p=tls-unique,,n=u,r=x": "", "n,,m=x,n=u,r=x": "", "n,,n=u=,r=x": "",
			"n,,n=,r=x": "", "n,,n=u,r=": "", "n,,n=u,r=a b": "", "n,,n=u,r=x,": "", "n,,n=u,r=x,1=2": "", "n,u,n=u,r=x": "", "n,,n=u,r=" + strings.Repeat("x", maxMessage): "",
		} {
			got := ""
			_, _, id, err := attempt{first: first, password: "pencil"}.run(h, s)
			if err == nil {
				got = id.Principal
			}
			if got != want {
				t.Errorf("%v %.40q: %q, %v; want %q", h, first, got, err, want)
			}
		}
	}
}

func TestCVE_2024_56128_NonceOfTheFinalMessageIsChecked(t *testing.T) {
	s := users{"u"}.store(SHA512)
	challenge, recorded, _, err := attempt{first: "n,,n=u,r=abc", password: "pencil"}.run(SHA512, s)
	if err != nil {
		t.Fatal(err)
	}
	for name, nonce := range map[string]func(string) string{
		"earlier":   func(string) string { return strings.Split(challenge, ",")[0][2:] },
		"client's":  func(n string) string { return n[:3] },
		"server's":  func(n string) string { return n[3:] },
		"shortened": func(n string) string { return n[:len(n)-1] },
		"extended":  func(n string) string { return n + "x" },
		"prefixed":  func(n string) string { return "x" + n },
	} {
		if _, _, id, err := (attempt{first: "n,,n=u,r=abc", password: "pencil", nonce: nonce}).run(SHA512, s); id != nil || err == nil {
			t.Errorf("the %s nonce is accepted", name)
		}
	}
	replay := Mechanism(SHA512, s).Start()
	if _, _, err := replay.Step([]byte("n,,n=u,r=abc")); err != nil {
		t.Fatal(err)
	}
	if _, id, err := replay.Step([]byte(recorded)); id != nil || err == nil {
		t.Error("a recorded exchange is accepted")
	}
	if _, _, _, err := (attempt{
		first:    "n,,n=u,r=abc",
		password: "pencil",
		nonce:    func(n string) string { return "abc" + n },
	}).run(SHA512, s); err != nil {
		t.Errorf("the nonce of old librdkafka: %v", err)
	}
}

func TestCVE_2017_12610_SCRAMAuthorizationIDMustBeTheUser(t *testing.T) {
	s := users{"u", "admin"}.store(SHA256)
	for _, first := range []string{"n,a=admin,n=u,r=x", "n,a=admin,n=nobody,r=x", "n,a=owner,n=id,r=x,tokenauth=true"} {
		_, _, id, err := attempt{first: first, password: "pencil"}.run(SHA256, s)
		if refusal, ok := errors.AsType[*security.Refusal](err); id != nil || !ok || !strings.Contains(refusal.Message, "authorization id") {
			t.Errorf("%s: %v, %v", first, id, err)
		}
	}
}

func TestCVE_2021_38153_UnknownSCRAMUserLooksLikeAWrongPassword(t *testing.T) {
	s := users{"u"}.store(SHA256)
	salts := map[string]string{}
	for _, name := range []string{"u", "hunter2", "other", "hunter2"} {
		challenge, _, id, err := attempt{first: "n,,n=" + name + ",r=x", password: "wrong"}.run(SHA256, s)
		fields := strings.Split(challenge, ",")
		if _, public := errors.AsType[*security.Refusal](err); id != nil || err == nil || public || strings.Contains(err.Error(), "hunter2") {
			t.Fatalf("%s: %v, %v", name, id, err)
		}
		if len(fields) != 3 || len(fields[1]) != len("s="+exampleSalt) || fields[2] != "i=4096" {
			t.Fatalf("%s: challenge %q", name, challenge)
		}
		salts[fields[1]] = name
	}
	if len(salts) != 3 {
		t.Errorf("each name must have one salt of its own: %v", salts)
	}
	// Timing cannot be measured reliably in a test, so the comparison is checked in the source.
	source, err := os.ReadFile("exchange.go")
	if err != nil || !bytes.Contains(source, []byte("subtle.ConstantTimeCompare(e.hash.sum(clientKey), c.StoredKey)")) {
		t.Errorf("the proof is not compared in constant time (%v)", err)
	}
}

func TestDecoyResemblesTheModelAndDependsOnItsSecret(t *testing.T) {
	forms := []Form{FormOf([]byte("1abcdefghijklmnopqrstuvwxy"), 8192)}
	one, err := Decoys{Secret: []byte("one"), Forms: forms}.user(SHA512, "n")
	two, err2 := Decoys{Secret: []byte("two"), Forms: forms}.user(SHA512, "n")
	err = errors.Join(err, err2)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(one.Salt); one.Iterations != 8192 || len(text) < 20 || strings.Trim(text, "0123456789abcdefghijklmnopqrstuvwxyz") != "" || text == string(two.Salt) {
		t.Errorf("salts %q and %q, %d iterations", one.Salt, two.Salt, one.Iterations)
	}
	if _, err := (Decoys{Secret: []byte("one")}).user(SHA256, "n"); err != nil {
		t.Error(err)
	}
}

func FuzzExchange(f *testing.F) {
	f.Add([]byte("n,a=u,n=u,r=x,tokenauth=true"), []byte("c=biws,r=xS,e=1,p="+base64.StdEncoding.EncodeToString(make([]byte, 32))))
	f.Add([]byte("n,,n=a=2Cb,r=x"), []byte("c=,r=xxS,p="))
	s := users{"u"}.store(SHA256)
	f.Fuzz(func(t *testing.T, first, final []byte) {
		e := &exchange{hash: SHA256, credentials: s, serverNonce: "S"}
		for _, message := range [][]byte{first, final} {
			reply, id, err := e.Step(message)
			if id != nil || len(reply) > maxMessage+100 || len(fmt.Sprint(err)) > 100 {
				t.Fatalf("%q: reply %q, identity %v, error %v", message, reply, id, err)
			}
		}
	})
}
