package registryclient

import (
	"errors"
	"sync"
	"time"

	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas"
)

// maxCachedBytes bounds the text of the cached schemas. Each counts as at least minCachedBytes.
const (
	maxCachedBytes = 8 << 20
	minCachedBytes = 2 << 10
)

type cacheKind int

const (
	byID    cacheKind = iota
	byKeyID           // the subject is a topic, as for byValueID
	byValueID
	byGUID
	byVersion
	registered
	lookedUp
	parsed
)

// cacheKey has the arguments of a call.
type cacheKey struct {
	kind             cacheKind
	subject          string
	number           int32
	guid             [16]byte
	schemaType       schemas.Type
	text, references string
	normalize        bool
}

type cacheEntry struct {
	schema  *Schema
	expires time.Time // zero for never
	bytes   int
}

// cache keeps successful results.
type cache struct {
	mu      sync.RWMutex
	entries bounded.Map[cacheKey, cacheEntry] // guarded by mu
}

// get returns the cached result, or else that of load, which it keeps for ttl, or for good if that
// is 0. An expired result is used for another ttl if the registry is unavailable.
func (c *cache) get(key cacheKey, ttl time.Duration, load func() (*Schema, error)) (*Schema, error) {
	c.mu.RLock()
	entry, found := bounded.Get(&c.entries, key)
	c.mu.RUnlock()
	if found && (entry.expires.IsZero() || time.Now().Before(entry.expires)) {
		return entry.schema, nil
	}
	schema, err := load()
	if found && errors.Is(err, ErrUnavailable) {
		schema = entry.schema
		err = nil
		ttl = max(ttl, registrationTTL)
	}
	if err != nil {
		return nil, err
	}
	entry = cacheEntry{schema: schema, bytes: minCachedBytes + len(key.subject) + len(key.text) + len(schema.Text())}
	for _, source := range schema.Sources {
		entry.bytes += len(source.Text)
	}
	if ttl > 0 {
		entry.expires = time.Now().Add(ttl)
	}
	c.put(key, entry)
	return schema, nil
}

// put evicts arbitrary entries to make room.
func (c *cache) put(key cacheKey, entry cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bounded.PutSized(&c.entries, key, entry, entry.bytes, bounded.Limit{Bytes: maxCachedBytes})
}
