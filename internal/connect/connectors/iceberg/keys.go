package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"barnabas/internal/objectstore"
)

const (
	accessKeyProperty    = "s3.access-key-id"
	secretKeyProperty    = "s3.secret-access-key"
	sessionTokenProperty = "s3.session-token"
	keyExpiryProperty    = "s3.session-token-expires-at-ms"
)

// overlay copies storage properties. A layer with an access key replaces the whole set of keys.
func overlay(properties, layer map[string]string) {
	if layer[accessKeyProperty] != "" {
		delete(properties, sessionTokenProperty)
		delete(properties, keyExpiryProperty)
	}
	maps.Copy(properties, layer)
}

// storageConfig returns the properties that the catalog has sent with the table for a location, and
// the prefix of the storage credentials among them. The longest prefix applies.
func (l *loaded) storageConfig(location string) (properties map[string]string, prefix string) {
	var longest map[string]string
	for _, c := range l.Credentials {
		if strings.HasPrefix(location, c.Prefix) && (longest == nil || len(c.Prefix) > len(prefix)) {
			longest = c.Config
			prefix = c.Prefix
		}
	}
	properties = map[string]string{}
	overlay(properties, l.Config)
	overlay(properties, longest)
	return properties, prefix
}

// tableKeys is an objectstore.KeySource for the keys that come with a table. It renews them by loading
// the table, which every catalog supports. Uploads call it, so it does not touch the task's table.
type tableKeys struct {
	catalog  *catalog
	id       identifier
	uuid     string
	location string // any location for which the keys were issued

	refused atomic.Bool
	// These are owned by the holder of catalog.renewal. The times are zero if they are unknown.
	keys             objectstore.Keys
	renewAt, expires time.Time
}

// take adopts the keys of l, and reports whether it has any.
func (k *tableKeys) take(l *loaded) bool {
	p, _ := l.storageConfig(k.location)
	if p[accessKeyProperty] == "" {
		return false
	}
	k.keys = objectstore.Keys{AccessKey: p[accessKeyProperty], SecretKey: p[secretKeyProperty], SessionToken: p[sessionTokenProperty]}
	k.expires = time.Time{}
	if ms, err := strconv.ParseInt(p[keyExpiryProperty], 10, 64); err == nil {
		k.expires = time.UnixMilli(ms)
	}
	k.schedule(l.received)
	return true
}

// schedule sets the renewal to four fifths of the remaining time. If none remains, the clocks may
// disagree, and only a refusal renews the keys.
func (k *tableKeys) schedule(now time.Time) {
	k.renewAt = time.Time{}
	if k.expires.After(now) {
		k.renewAt = now.Add(k.expires.Sub(now) / 5 * 4)
	}
}

func (k *tableKeys) Invalidate() { k.refused.Store(true) }

func (k *tableKeys) Keys(ctx context.Context) (objectstore.Keys, error) {
	select {
	case k.catalog.renewal <- struct{}{}:
		defer func() { <-k.catalog.renewal }()
	case <-ctx.Done():
		return objectstore.Keys{}, ctx.Err()
	}
	refused := k.refused.Swap(false)
	if !refused && (k.renewAt.IsZero() || k.catalog.now().Before(k.renewAt)) {
		return k.keys, nil
	}
	err := k.renew(ctx)
	switch now := k.catalog.now(); {
	case err == nil:
	case !refused && now.Before(k.expires): // The old keys still serve.
		k.schedule(now)
	default:
		k.refused.Store(true)
		return objectstore.Keys{}, fmt.Errorf("renew the keys of the table's storage: %w", err)
	}
	return k.keys, nil
}

func (k *tableKeys) renew(ctx context.Context) error {
	l, err := k.catalog.load(ctx, k.id)
	if err != nil {
		return err // It is not fatal: the reopened task loads the table and judges the response.
	}
	if l.Metadata.UUID != k.uuid {
		return errReplaced
	}
	found := k.take(l)
	if !found {
		return errors.New("the catalog has sent none")
	}
	return nil
}

// warnOfUnsupportedAccess reports what the catalog asks for and the sink does not implement. It is no
// error, because the connector's or the worker's own keys may be sufficient.
func (t *table) warnOfUnsupportedAccess() {
	properties := t.storageProperties(t.loaded.Metadata.Location)
	for _, unsupported := range [][2]string{
		{"s3.remote-signing-enabled", "requests to S3 are signed locally, so they need keys"},
		{"s3.cross-region-access-enabled", "client.region must be the region of the bucket"},
	} {
		if strings.EqualFold(properties[unsupported[0]], "true") {
			t.sink.task.Log().Warn("a storage property is not implemented", "table", t.id.String(), "property", unsupported[0], "effect", unsupported[1])
		}
	}
}
