package backend

import (
	"context"
	"time"

	"barnabas/internal/base/bounded"
)

const (
	// versionWait bounds how long a record waits for the version in its report.
	versionWait = 2 * time.Second
	// versionTTL is how long a version is cached, and missingVersionTTL its absence.
	versionTTL        = time.Minute
	missingVersionTTL = 10 * time.Second
	// maxVersionBytes bounds the cache. An entry counts as its subject and versionBytes.
	maxVersionBytes = 1 << 20
	versionBytes    = 100
)

type versionKey struct {
	id      int32
	subject string
}

type cachedVersion struct {
	version int32
	expires time.Time
}

// SchemaVersion returns the version that the schema of an id has in a subject. It returns 0 if the
// subject has no such version or the registry does not report it, since a record needs only the id.
func (b *Backend) SchemaVersion(ctx context.Context, id int32, subject string) int32 {
	key := versionKey{id: id, subject: subject}
	b.mu.Lock()
	cached, _ := bounded.Get(&b.versions, key)
	b.mu.Unlock()
	if b.registry == nil || time.Now().Before(cached.expires) {
		return cached.version
	}
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), versionWait)
	defer cancel()
	if version, err := b.registry.VersionOf(limited, id, subject); err == nil {
		cached.version = version
	} else {
		b.Config.Log.Warn("cannot get the version of a schema", "id", id, "subject", subject, "error", err)
	}
	cached.expires = time.Now().Add(versionTTL)
	if cached.version == 0 {
		cached.expires = time.Now().Add(missingVersionTTL)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	bounded.PutSized(&b.versions, key, cached, versionBytes+len(subject), bounded.Limit{Bytes: maxVersionBytes})
	return cached.version
}
