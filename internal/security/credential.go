package security

// Standing is what has become of a credential since a client has logged in with it.
type Standing int

// The standings, from the best to the worst.
const (
	// Valid means that the same login would succeed again.
	Valid Standing = iota
	// Replaced means that the user has been given a new password, or the same one with a new salt.
	Replaced
	// Revoked means that the credential has been deleted or has expired, even if its name is in use again.
	Revoked
)

// Credential is a stored credential that can change while the node runs.
type Credential interface {
	// Standing may be called from any goroutine, and does not block.
	Standing() Standing
}

// Standing returns that of the identity's credential. It is Valid if that cannot change.
func (id *Identity) Standing() Standing {
	if id.Credential == nil {
		return Valid
	}
	return id.Credential.Standing()
}
