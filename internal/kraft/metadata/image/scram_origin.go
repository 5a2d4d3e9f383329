package image

import (
	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
)

// SCRAMOrigin returns the record that created a credential, or nil if there is no such credential.
// Two images return the same pointer if the credential has existed throughout, whatever became of its
// password. Origins are not stored, so all credentials of a loaded snapshot have new ones.
func (m *Image) SCRAMOrigin(key SCRAMKey) *metarec.UserScramCredentialRecord {
	if origin, ok := immut.Get(m.scramOrigins, key); ok {
		return origin
	}
	current, _ := immut.Get(m.SCRAM, key)
	return current
}
