package scram

import (
	"testing"

	"barnabas/internal/security"
)

type fixedStanding security.Standing

func (s fixedStanding) Standing() security.Standing { return security.Standing(s) }

// A replaced password may be the same one with a new salt, and clients do not retry a refused login.
func TestALoginFailsIfItsCredentialIsRevokedBeforeTheProof(t *testing.T) {
	for standing, want := range map[security.Standing]bool{security.Valid: true, security.Replaced: true, security.Revoked: false} {
		s := users{"user"}.store(SHA256)
		s.credential.Identity.Credential = fixedStanding(standing)
		if _, _, id, err := (attempt{first: "n,,n=user,r=x", password: "pencil"}).run(SHA256, s); (id != nil) != want {
			t.Errorf("standing %v: %v, %v", standing, id, err)
		}
	}
}
