package scram

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"

	"barnabas/internal/security"
)

// Mechanism returns the server side of a mechanism.
func Mechanism(h Hash, credentials Credentials) security.Mechanism {
	return security.Mechanism{Name: h.String(), Start: func() security.Exchange {
		return &exchange{hash: h, credentials: credentials, serverNonce: rand.Text()}
	}}
}

type exchange struct {
	hash        Hash
	credentials Credentials
	serverNonce string
	steps       int

	// set by the first step
	first       clientFirst
	serverFirst string
	credential  *Credential
	known       bool // false if credential is a decoy
}

func (e *exchange) Step(message []byte) ([]byte, *security.Identity, error) {
	e.steps++
	switch {
	case e.steps == 1:
		reply, err := e.challenge(message)
		return reply, nil, err
	case e.steps == 2 && e.serverFirst != "":
		return e.verify(message)
	}
	return nil, nil, errors.New("a message after the end of the exchange")
}

func (e *exchange) challenge(message []byte) (_ []byte, err error) {
	e.first, err = parseFirst(message)
	if err != nil {
		return nil, err
	}
	name := e.first.name
	if e.first.actAs != "" && e.first.actAs != name {
		return nil, &security.Refusal{
			Message: "Authentication failed: Client requested an authorization id that is different from username",
			Cause:   errors.New("the authorization id differs from the user name"),
		}
	}
	// The decoy is made for every name, so that the time does not tell which names exist.
	lookup := e.credentials.User
	if e.first.token {
		lookup = e.credentials.Token
		e.credential = decoy(e.hash, TokenSalt(name), MinIterations)
	} else {
		e.credential, err = e.credentials.Decoys(e.hash).user(e.hash, name)
	}
	if err != nil {
		return nil, err
	}
	if c := lookup(e.hash, name); c != nil && c.Iterations >= MinIterations {
		e.credential = c
		e.known = true
	}
	e.serverFirst = fmt.Sprintf("r=%s%s,s=%s,i=%d", e.first.nonce, e.serverNonce, base64.StdEncoding.EncodeToString(e.credential.Salt), e.credential.Iterations)
	return []byte(e.serverFirst), nil
}

func (e *exchange) verify(message []byte) ([]byte, *security.Identity, error) {
	final, err := parseFinal(message)
	if err != nil {
		return nil, nil, err
	}
	// librdkafka before 2.6.1 puts its own nonce in front a second time.
	if nonce := e.first.nonce + e.serverNonce; final.nonce != nonce && final.nonce != e.first.nonce+nonce {
		return nil, nil, errors.New("the nonce of the final message is not that of this exchange")
	}
	c := e.credential
	transcript := e.first.bare + "," + e.serverFirst + "," + final.withoutProof
	clientKey := e.hash.mac(c.StoredKey, transcript)
	if len(final.proof) != len(clientKey) {
		return nil, nil, errFinal
	}
	subtle.XORBytes(clientKey, clientKey, final.proof)
	matches := subtle.ConstantTimeCompare(e.hash.sum(clientKey), c.StoredKey) == 1
	// An unknown name is not logged, because it may be a password in the wrong field.
	switch {
	case !e.known && e.first.token:
		return nil, nil, errors.New("unknown or expired delegation token")
	case !e.known:
		return nil, nil, errors.New("unknown user")
	case !matches:
		return nil, nil, fmt.Errorf("wrong password for %q", e.first.name)
	case c.Identity.Standing() == security.Revoked:
		return nil, nil, fmt.Errorf("the credential of %q was revoked during the login", e.first.name)
	}
	identity := c.Identity
	return []byte("v=" + base64.StdEncoding.EncodeToString(e.hash.mac(c.ServerKey, transcript))), &identity, nil
}
