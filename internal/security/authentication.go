package security

import "time"

// Anonymous is the principal of a connection that has not authenticated.
const Anonymous = "User:ANONYMOUS"

// Identity is the outcome of an authentication.
type Identity struct {
	Principal string // "User:alice"
	// Token is set if the client used a delegation token.
	Token bool
	// Expires is when the credential stops being valid; zero means never.
	Expires time.Time
	// Credential is nil unless what the client has proved can change while the node runs.
	Credential Credential
}

// Mechanism is a SASL mechanism that a listener offers.
type Mechanism struct {
	Name string
	// Start begins the server's side of one authentication.
	Start func() Exchange
	// MaxSession is connections.max.reauth.ms; zero means no limit.
	MaxSession time.Duration
}

// Exchange is one authentication in progress.
type Exchange interface {
	// Step takes a message of the client and returns the reply, with the identity once the
	// client has proved it. It runs on the connection's goroutine and may block briefly. An error
	// ends the connection. It is logged, so it must hold no secret, and the client sees none of
	// it unless it is a *Refusal.
	Step(message []byte) (reply []byte, proved *Identity, err error)
}

// Challenger is an Exchange that refuses credentials in a reply, and fails only at the client's
// next message, which many clients never send.
type Challenger interface {
	// Refused returns why the last step has refused the credentials, or nil.
	Refused() error
}

// Refusal is a failed authentication with a message for the client.
type Refusal struct {
	// Message must not tell an unknown user from a wrong password.
	Message string
	// Cause is for the server's log.
	Cause error
}

func (r *Refusal) Error() string { return r.Cause.Error() }
func (r *Refusal) Unwrap() error { return r.Cause }
