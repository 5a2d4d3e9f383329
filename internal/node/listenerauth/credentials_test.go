package listenerauth

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/node/network"
	"barnabas/internal/security"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/scram"
	"barnabas/internal/security/token"
)

func TestATokenActsAsItsOwnerUntilItsFirstLimit(t *testing.T) {
	for _, c := range []struct {
		key                  string
		expiry, most, usable int64
	}{
		{key: "k", expiry: 1001, most: 2000, usable: 1001},
		{key: "k", expiry: 2000, most: 1001, usable: 1001},
		{key: "k", expiry: 999, most: 2000},
		{key: "k", expiry: 2000, most: 999},
		{expiry: 2000, most: 2000}, // anybody could compute the password
	} {
		img := image.Empty()
		immut.Set(&img.Tokens, immut.NewOwner(), "id",
			&metarec.DelegationTokenRecord{TokenID: "id", Owner: "User:owner", Requester: "User:other", ExpirationTimestamp: c.expiry, MaxTimestamp: c.most})
		source := &credentials{Published: func() *image.Image { return img }, now: func() time.Time { return time.UnixMilli(1000) }, tokens: token.Cache{Key: c.key}}
		got := source.Token(scram.SHA256, "id")
		want := security.Identity{Principal: "User:owner", Token: true, Expires: time.UnixMilli(c.usable)}
		if got != nil {
			want.Credential = got.Identity.Credential // see TestATokenStandsUntilItExpiresOrIsRemoved
		}
		if (got != nil) != (c.usable > 0) || (got != nil && got.Identity != want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestCredentialsAndDecoysFollowTheMetadataOfTheirMechanism(t *testing.T) {
	img := image.Empty()
	source := &credentials{Published: func() *image.Image { return img }}
	for i, h := range []scram.Hash{scram.SHA512, scram.SHA256} {
		source.Decoys(h)
		if source.User(h, "bob") != nil {
			t.Errorf("%v: the user exists too early", h)
		}
		iterations := int32(5000 + i)
		immut.Set(&img.SCRAM, immut.NewOwner(), image.SCRAMKey{Mechanism: int8(h), User: "bob"}, &metarec.UserScramCredentialRecord{Name: "bob", Iterations: iterations})
		img.Position.Offset++
		user := source.User(h, "bob")
		if forms := source.Decoys(h).Forms; user == nil || user.Iterations != iterations || len(forms) != 1 || forms[0].Iterations != iterations {
			t.Errorf("%v: the user is %+v, and decoys have the forms %v", h, user, forms)
		}
	}
}

func twoListeners(t *testing.T, overrides ...string) *config.Broker {
	t.Helper()
	c, _, err := config.Load(config.Options{Overrides: append([]string{
		"listeners=IN://127.0.0.1:0,OUT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "inter.broker.listener.name=IN", "log.dirs=/d",
		"listener.security.protocol.map=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"sasl.jaas.config=" + jaas.PlainModule + " required username=n password=p user_n=general;",
	}, overrides...)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestEachListenerHasItsOwnUsersAndSessionLimit(t *testing.T) {
	module := func(password string) string { return jaas.PlainModule + " required user_n=" + password + ";" }
	file := catest.File(t, fmt.Appendf(nil, "KafkaServer { %s %s }; out.KafkaServer { %s };", module("first"), module("second"), module("section")))
	own := "listener.name.out.plain.sasl.jaas.config=" + module("own")
	for _, c := range []struct{ file, setting, in, out string }{
		{setting: own, in: "general", out: "own"},
		{file: file, setting: own, in: "first", out: "own"},
		{file: file, setting: "num.partitions=1", in: "first", out: "section"},
	} {
		settings := twoListeners(t, c.setting, "connections.max.reauth.ms=5000")
		settings.Network.JAASFile = c.file
		s, err := Open(Options{Config: settings, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"IN": c.in, "OUT": c.out} {
			l := network.Listener{Name: name}
			s.Secure(&l)
			for _, password := range []string{"general", "own", "first", "second", "section"} {
				if _, id, _ := l.Mechanisms[0].Start().Step([]byte("\x00n\x00" + password)); (id != nil) != (password == want) {
					t.Errorf("%+v: on %s, the password %s gives %v", c, name, password, id)
				}
			}
			if got := l.Mechanisms[0].MaxSession; got != 5*time.Second {
				t.Errorf("sessions on %s last %v", name, got)
			}
		}
		s.Close()
	}
}
