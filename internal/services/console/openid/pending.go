package openid

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"sync"
	"time"

	"barnabas/internal/httpd"
)

// PendingLifetime is how long a user may take at the provider.
const PendingLifetime = 15 * time.Minute

// maxSpent bounds the states that are remembered as used. Beyond it the oldest is forgotten, and
// no sign-in is refused. To repeat a forgotten one takes the browser's cookie and an unused code.
const maxSpent = 1 << 15

// pendingSignIn is what Finish needs to know from Begin.
type pendingSignIn struct {
	State, Nonce, Verifier string
	Page                   string
	Expires                time.Time
}

// pendingCodec encrypts pending sign-ins with a key that only this process has.
type pendingCodec struct {
	aead cipher.AEAD

	mu    sync.Mutex
	spent map[string]bool // guarded by mu
	order []string        // the keys of spent, oldest first; guarded by mu
}

func newPendingCodec() (*pendingCodec, error) {
	key := make([]byte, 32)
	if _, err := rand.Read(key); err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &pendingCodec{aead: aead, spent: map[string]bool{}}, err
}

func (c *pendingCodec) seal(p pendingSignIn) (string, error) {
	plain, err := httpd.EncodeJSON(p) // json.Marshal would make each & of the page six bytes
	return base64.RawURLEncoding.EncodeToString(c.aead.Seal(nil, nil, plain, nil)), err
}

func (c *pendingCodec) open(sealed string) (p pendingSignIn, ok bool) {
	data, err := base64.RawURLEncoding.DecodeString(sealed)
	if err == nil {
		data, err = c.aead.Open(nil, nil, data, nil)
	}
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	return p, err == nil
}

// spend marks a state as used, and reports whether this is its first use.
func (c *pendingCodec) spend(state string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spent[state] {
		return false
	}
	if len(c.order) == maxSpent {
		delete(c.spent, c.order[0])
		c.order = c.order[1:]
	}
	c.spent[state] = true
	c.order = append(c.order, state)
	return true
}
