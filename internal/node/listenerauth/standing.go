package listenerauth

import (
	"bytes"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security"
)

// usedPassword is the SCRAM credential with which a client has logged in, as a security.Credential.
type usedPassword struct {
	source *credentials
	key    image.SCRAMKey
	record *metarec.UserScramCredentialRecord
	origin *metarec.UserScramCredentialRecord // see image.Image.SCRAMOrigin
}

// Standing reports a password that differs after a snapshot as revoked, because a snapshot does not
// show whether the user was deleted in between. A client that has the new password logs in again.
func (p *usedPassword) Standing() security.Standing {
	img := p.source.Newest()
	current, exists := immut.Get(img.SCRAM, p.key)
	switch {
	case !exists:
		return security.Revoked
	case bytes.Equal(current.StoredKey, p.record.StoredKey): // It follows from the password, the salt and the iterations.
		return security.Valid
	case img.SCRAMOrigin(p.key) != p.origin:
		return security.Revoked
	}
	return security.Replaced
}

// usedToken is the delegation token with which a client has logged in, as a security.Credential.
type usedToken struct {
	source *credentials
	id     string
}

func (t *usedToken) Standing() security.Standing {
	r, exists := immut.Get(t.source.Newest().Tokens, t.id)
	if !exists || t.source.now().After(expiryOf(r)) {
		return security.Revoked
	}
	return security.Valid
}

func expiryOf(r *metarec.DelegationTokenRecord) time.Time {
	return time.UnixMilli(min(r.ExpirationTimestamp, r.MaxTimestamp))
}
