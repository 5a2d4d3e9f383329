// Package token derives the secrets of delegation tokens (KIP-48). The metadata log holds only
// a token's id; its HMAC follows from the id and delegation.token.secret.key as in Apache Kafka,
// so a token is valid on every node that has the key.
package token

import (
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"sync"

	"barnabas/internal/base/bounded"
	"barnabas/internal/security/scram"
)

// HMAC returns the secret of a token. Its base64 text is the token's SCRAM password.
func HMAC(key, id string) []byte {
	h := hmac.New(sha512.New, []byte(key))
	h.Write([]byte(id))
	return h.Sum(nil)
}

// maxCached bounds the credentials that a Cache holds.
const maxCached = 10_000

// Cache remembers the SCRAM credentials of tokens, because salting a password takes
// milliseconds. It does not know whether a token exists or has expired.
type Cache struct {
	Key string // delegation.token.secret.key

	mu     sync.Mutex
	cached bounded.Map[cacheKey, scram.Credential] // guarded by mu
}

type cacheKey struct {
	hash scram.Hash
	id   string
}

// Credential returns the SCRAM credential of a token, without an identity.
func (c *Cache) Credential(h scram.Hash, id string) (scram.Credential, error) {
	c.mu.Lock()
	credential, ok := bounded.Get(&c.cached, cacheKey{hash: h, id: id})
	c.mu.Unlock()
	if ok {
		return credential, nil
	}
	credential.Salt = scram.TokenSalt(id)
	credential.Iterations = scram.MinIterations
	salted, err := h.SaltPassword(base64.StdEncoding.EncodeToString(HMAC(c.Key, id)), credential.Salt, credential.Iterations)
	if err != nil {
		return credential, err
	}
	credential.StoredKey, credential.ServerKey = h.Keys(salted)
	c.mu.Lock()
	defer c.mu.Unlock()
	bounded.Put(&c.cached, cacheKey{hash: h, id: id}, credential, maxCached)
	return credential, nil
}
