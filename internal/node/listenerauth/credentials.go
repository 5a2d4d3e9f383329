package listenerauth

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/scram"
	"barnabas/internal/security/token"
)

// scramMechanism returns SCRAM with the credentials of the role that serves the listener.
func (s *Set) scramMechanism(l *securedListener, h scram.Hash) security.Mechanism {
	o := s.opts
	return scram.Mechanism(h, &credentials{Metadata: o.Credentials(l.Name), now: o.Now, tokens: token.Cache{Key: o.Config.Tokens.SecretKey}, log: l.log, incarnation: o.Incarnation})
}

// Metadata is the source of SCRAM users and delegation tokens. Any goroutine may call its functions.
type Metadata struct {
	// Published returns the image for logins. The ACLs that precede a user are in force by then.
	Published func() *image.Image
	// Newest returns the image for revocations, which must not wait for a slow disk. It is not older.
	Newest func() *image.Image
}

// credentials are the users and delegation tokens of the metadata, as scram.Credentials.
type credentials struct {
	Metadata
	now    func() time.Time
	tokens token.Cache
	log    *slog.Logger
	// incarnation is that of this process. It is the secret while the metadata offers none.
	incarnation kafka.UUID
	decoys      atomic.Pointer[cachedDecoys]
}

// cachedDecoys keeps a login from reading all users. It holds for the image at an offset.
type cachedDecoys struct {
	hash   scram.Hash
	offset kafka.Offset
	decoys scram.Decoys
}

func (c *credentials) User(h scram.Hash, name string) *scram.Credential {
	img := c.Published()
	key := image.SCRAMKey{Mechanism: int8(h), User: name}
	r, ok := immut.Get(img.SCRAM, key)
	if !ok {
		return nil
	}
	used := &usedPassword{source: c, key: key, record: r, origin: img.SCRAMOrigin(key)}
	return &scram.Credential{
		Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations,
		Identity: security.Identity{Principal: "User:" + r.Name, Credential: used},
	}
}

// Decoys returns the cluster's secret and the forms of its users' credentials.
func (c *credentials) Decoys(h scram.Hash) scram.Decoys {
	img := c.Published()
	cached := c.decoys.Load()
	if cached == nil || cached.hash != h || cached.offset != img.Position.Offset {
		cached = &cachedDecoys{hash: h, offset: img.Position.Offset, decoys: scram.Decoys{Secret: c.secret(img), Forms: credentialForms(img, h)}}
		c.decoys.Store(cached)
	}
	return cached.decoys
}

// secret returns the secret of the cluster. Until a controller of this release has written one,
// the incarnation id of the first broker stands in: it is random, all nodes know it and no
// response contains it, but it changes when that broker restarts.
func (c *credentials) secret(img *image.Image) []byte {
	if secret, ok := img.SCRAMSecret(); ok {
		return []byte(secret)
	}
	for b := range immut.Values(img.Cluster.Brokers) {
		return b.Incarnation[:]
	}
	return c.incarnation[:]
}

// maxCredentialForms bounds the work for a decoy.
const maxCredentialForms = 64

func credentialForms(img *image.Image, h scram.Hash) (forms []scram.Form) {
	for key, r := range immut.From(img.SCRAM, image.SCRAMKey{Mechanism: int8(h)}) {
		if key.Mechanism != int8(h) || len(forms) == maxCredentialForms {
			break
		}
		form := scram.FormOf(r.Salt, r.Iterations)
		if r.Iterations >= scram.MinIterations && !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	return forms
}

func (c *credentials) Token(h scram.Hash, id string) *scram.Credential {
	r, ok := immut.Get(c.Published().Tokens, id)
	if !ok || c.tokens.Key == "" {
		return nil
	}
	// The controller removes expired tokens only once in a while.
	expires := expiryOf(r)
	if c.now().After(expires) {
		return nil
	}
	credential, err := c.tokens.Credential(h, r.TokenID)
	if err != nil {
		c.log.Error("the credential of a delegation token cannot be derived", "token_id", r.TokenID, "error", err)
		return nil
	}
	credential.Identity = security.Identity{Principal: r.Owner, Token: true, Expires: expires, Credential: &usedToken{source: c, id: r.TokenID}}
	return &credential
}
