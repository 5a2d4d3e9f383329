package listenerauth

import (
	"testing"
	"time"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security"
	"barnabas/internal/security/scram"
	"barnabas/internal/security/token"
)

func replayed(t *testing.T, base *image.Image, records ...metarec.Message) *image.Image {
	t.Helper()
	b := image.NewBuilder(base)
	for _, r := range records {
		if err := b.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	img, _ := b.Build(image.Position{})
	return img
}

// loggedInAt returns a source whose logins stay at an image, as on a broker that waits for a disk.
func loggedInAt(published *image.Image, newest **image.Image) *credentials {
	return &credentials{
		Published: func() *image.Image { return published }, Newest: func() *image.Image { return *newest },
		now: func() time.Time { return time.UnixMilli(1000) }, tokens: token.Cache{Key: "k"},
	}
}

func TestTheStandingOfAPassword(t *testing.T) {
	type batch = []metarec.Message
	set := func(h scram.Hash, key string) metarec.Message {
		return &metarec.UserScramCredentialRecord{Name: "bob", Mechanism: int8(h), StoredKey: []byte(key)}
	}
	remove := func(h scram.Hash) metarec.Message {
		return &metarec.RemoveUserScramCredentialRecord{Name: "bob", Mechanism: int8(h)}
	}
	const used, other = scram.SHA256, scram.SHA512
	for _, history := range []batch{{set(used, "a")}, {set(used, "earlier"), set(used, "a")}} {
		atLogin := replayed(t, image.Empty(), append(history, set(other, "a"))...)
		for name, c := range map[string]struct {
			base    *image.Image
			records batch
			want    security.Standing
		}{
			"set again with its salt":     {base: atLogin, records: batch{set(used, "a")}, want: security.Valid},
			"the other mechanism deleted": {base: atLogin, records: batch{remove(other)}, want: security.Valid},
			"changed":                     {base: atLogin, records: batch{set(used, "b")}, want: security.Replaced},
			"changed twice":               {base: atLogin, records: batch{set(used, "b"), set(used, "c")}, want: security.Replaced},
			"deleted":                     {base: atLogin, records: batch{remove(used)}, want: security.Revoked},
			"created again in one batch":  {base: atLogin, records: batch{remove(used), set(used, "b")}, want: security.Revoked},
			"the same in a snapshot":      {base: image.Empty(), records: batch{set(used, "a")}, want: security.Valid},
			"another in a snapshot":       {base: image.Empty(), records: batch{set(used, "b")}, want: security.Revoked},
		} {
			newest := replayed(t, c.base, c.records...)
			if got := loggedInAt(atLogin, &newest).User(used, "bob").Identity.Standing(); got != c.want {
				t.Errorf("%s, after %d records: %v, want %v", name, len(history), got, c.want)
			}
		}
	}
}

func TestATokenStandsUntilItExpiresOrIsRemoved(t *testing.T) {
	lasting := func(expiry, most int64) metarec.Message {
		return &metarec.DelegationTokenRecord{TokenID: "id", ExpirationTimestamp: expiry, MaxTimestamp: most}
	}
	atLogin := replayed(t, image.Empty(), lasting(1001, 2000))
	newest := atLogin
	identity := loggedInAt(atLogin, &newest).Token(scram.SHA256, "id").Identity
	for change, want := range map[metarec.Message]security.Standing{
		lasting(1500, 2000): security.Valid,
		lasting(999, 2000):  security.Revoked,
		lasting(1500, 999):  security.Revoked,
		&metarec.RemoveDelegationTokenRecord{TokenID: "id"}: security.Revoked,
	} {
		newest = replayed(t, atLogin, change)
		if got := identity.Standing(); got != want {
			t.Errorf("after %+v: %v, want %v", change, got, want)
		}
	}
}
