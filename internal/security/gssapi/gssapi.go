// Package gssapi is the server side of SASL/GSSAPI (RFC 4752) with Kerberos 5. As in Apache Kafka,
// it offers no security layer. Package kerberos verifies the tokens.
//
// Files:
//
//	gssapi.go  the exchange
//	replay.go  the tokens that a node has accepted
//	rules.go   sasl.kerberos.principal.to.local.rules
package gssapi

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/security"
	"barnabas/internal/security/credentials/kerberos"
)

// noSecurityLayer is the bit of the only layer that is offered.
const noSecurityLayer = 1

// Options are the parts of the mechanism on one listener.
type Options struct {
	Acceptor *kerberos.Acceptor
	Rules    Rules
	// Replays is shared by all listeners of a node.
	Replays *ReplayCache
	Now     func() time.Time
}

// Mechanism returns GSSAPI. As in Apache Kafka, a session does not end with its ticket.
func Mechanism(o Options) security.Mechanism {
	return security.Mechanism{Name: "GSSAPI", Start: func() security.Exchange { return &exchange{opts: &o} }}
}

// ReplayCacheOf returns the cache of GSSAPI among the mechanisms of a listener, or nil.
func ReplayCacheOf(mechanisms []security.Mechanism) *ReplayCache {
	for _, m := range mechanisms {
		if e, ok := m.Start().(*exchange); ok {
			return e.opts.Replays
		}
	}
	return nil
}

// exchange takes the client's token, an empty message if that token got a reply, and the client's
// choice of a security layer.
type exchange struct {
	opts    *Options
	context *kerberos.Context // nil before the token
	user    string
	offered bool // the security layers have been sent
}

func (e *exchange) Step(message []byte) (reply []byte, proved *security.Identity, err error) {
	switch {
	case e.context == nil:
		reply, err = e.accept(message)
	case !e.offered && len(message) > 0:
		err = errors.New("the message after the server's token is not empty")
	case !e.offered:
		reply, err = e.offerLayers()
	default:
		return e.finish(message)
	}
	return reply, nil, err
}

func (e *exchange) accept(token []byte) ([]byte, error) {
	now := e.opts.Now()
	accepted, err := e.opts.Acceptor.Accept(token, now)
	if err != nil {
		return nil, err
	}
	// The rules come first, so that principals who cannot log in take no place in the replay cache.
	e.user, err = e.opts.Rules.Apply(accepted.Client)
	if err == nil {
		err = e.opts.Replays.add(accepted.Client.String(), accepted.Digest, accepted.Time, now)
	}
	if err != nil {
		return nil, fmt.Errorf("%.256q: %w", accepted.Client, err)
	}
	e.context = accepted.Context
	if accepted.Reply != nil {
		return accepted.Reply, nil
	}
	return e.offerLayers()
}

func (e *exchange) offerLayers() ([]byte, error) {
	e.offered = true
	return e.context.Wrap([]byte{noSecurityLayer, 0, 0, 0})
}

// finish reads the chosen layer. An authorization id may follow it. As in Apache Kafka, that has
// no effect: the user is always the ticket's.
func (e *exchange) finish(token []byte) ([]byte, *security.Identity, error) {
	choice, err := e.context.Unwrap(token)
	if err != nil {
		return nil, nil, err
	}
	if len(choice) < 4 || choice[0] != noSecurityLayer {
		return nil, nil, errors.New("the client asks for a SASL security layer, and none is offered; use SASL_SSL for encryption")
	}
	return []byte{}, &security.Identity{Principal: "User:" + e.user}, nil
}
