package gssapi

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/security"
	"barnabas/internal/security/credentials/kerberos"
	"barnabas/internal/security/credentials/kerberos/kerberostest"
	"barnabas/internal/security/credentials/kerberos/krb5conf"
)

const alice = "alice@" + kerberostest.Realm

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newMechanism(t testing.TB) security.Mechanism {
	config := &krb5conf.Config{ClockSkew: time.Minute, Permitted: []int32{kerberostest.AES256}}
	keytab := kerberostest.File(t, kerberostest.Keytab(kerberostest.KeyOf(kerberostest.Service)))
	acceptor, err := kerberos.NewAcceptor(kerberos.AcceptorOptions{Config: config, Keytab: keytab})
	check(t, err)
	rules, err := ParseRules("DEFAULT", kerberostest.Realm)
	check(t, err)
	return Mechanism(Options{Acceptor: acceptor, Rules: rules, Replays: NewReplayCache(time.Minute), Now: func() time.Time { return epoch }})
}

// outcome returns the principal after the messages, or the error's text.
func outcome(m security.Mechanism, messages ...[]byte) string {
	e := m.Start()
	for _, message := range messages {
		_, proved, err := e.Step(message)
		if err != nil {
			return err.Error()
		} else if proved != nil {
			return proved.Principal
		}
	}
	return "incomplete"
}

func TestExchange(t *testing.T) {
	m := newMechanism(t)
	for _, c := range []struct {
		client string
		layer  byte
		want   string
	}{
		{alice, 1, "User:alice"},
		{alice, 4, "security layer"},
		{"alice@OTHER.TEST", 1, "no rule"},
	} {
		l := kerberostest.NewLogin(c.client, epoch)
		if got := outcome(m, l.Token(), l.Choice(c.layer, "")); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
	other := kerberostest.NewLogin(alice, epoch)
	if got := outcome(m, kerberostest.NewLogin(alice, epoch).Token(), other.Choice(1, "")); !strings.Contains(got, "integrity") {
		t.Errorf("with the choice of another login: %s", got)
	}
}

func TestCVE_2017_12610_GSSAPIAuthorizationIDHasNoEffect(t *testing.T) {
	l := kerberostest.NewLogin(alice, epoch)
	if got := outcome(newMechanism(t), l.Token(), l.Choice(1, "admin@"+kerberostest.Realm)); got != "User:alice" {
		t.Error(got)
	}
}

// All tokens have the same client and the same time, and each is sent twice at once.
func TestEachTokenPassesOnce(t *testing.T) {
	m := newMechanism(t)
	var passed, replays atomic.Int32
	var logins sync.WaitGroup
	for range 100 {
		l := kerberostest.NewLogin(alice, epoch)
		token := l.Token()
		for range 2 {
			logins.Go(func() {
				if got := outcome(m, token, l.Choice(1, "")); got == "User:alice" {
					passed.Add(1)
				} else if strings.Contains(got, errReplay.Error()) {
					replays.Add(1)
				}
			})
		}
	}
	logins.Wait()
	if passed.Load() != 100 || replays.Load() != 100 {
		t.Errorf("%d passed, and %d were replays", passed.Load(), replays.Load())
	}
}

func TestFullReplayCacheRefusesWhatItForgot(t *testing.T) {
	c := NewReplayCache(time.Minute)
	c.maxTokens = 8
	c.maxPrincipals = 2
	add := func(principal string, i int, now time.Time) error {
		return c.add(principal, [16]byte{byte(i)}, epoch.Add(time.Duration(i)*time.Millisecond), now)
	}
	for i := range 100 {
		check(t, add("busy", i, epoch))
	}
	check(t, add("quiet", 0, epoch))
	if err := add("third", 0, epoch); !errors.Is(err, errFull) || c.tokens > 8 {
		t.Errorf("%v with %d tokens", err, c.tokens)
	}
	// The last round follows a sweep and a clock that was set back.
	for _, now := range []time.Time{epoch, epoch.Add(time.Hour), epoch} {
		for i := range 100 {
			if add("busy", i, now) == nil {
				t.Fatalf("token %d passes again at %v", i, now)
			}
		}
	}
	later := epoch.Add(2 * time.Hour)
	check(t, c.add("third", [16]byte{}, later, later))
	if got := fmt.Sprint(c.tokens, len(c.principals)); got != "1 1" {
		t.Errorf("tokens and principals after the skew: %s", got)
	}
}
