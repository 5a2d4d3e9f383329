package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"barnabas/internal/objectstore"
)

// The classes of errors that this package adds to those of objectstore.
var (
	// ErrBadSegment means that an upload found damage in the local segment.
	ErrBadSegment = errors.New("the local segment is damaged")
	// ErrDamaged means that an object is malformed, truncated, or not that of its segment.
	ErrDamaged = errors.New("the object is damaged")
	// ErrUnsupported means that an object is encrypted, has a newer format, or exceeds a limit.
	ErrUnsupported = errors.New("the object is not supported")
)

// objectError names the key in an error of the store, and gives an object of another size the class ErrDamaged.
func objectError(key string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, objectstore.ErrTruncated), errors.Is(err, objectstore.ErrWrongSize):
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if strings.Contains(err.Error(), key) {
		return err
	}
	return fmt.Errorf("%q: %w", key, err)
}

// Bucket is the objects of one cluster: those under a prefix of a store.
type Bucket struct {
	store  objectstore.Archive
	layout Layout
}

// Open sends no request. A program without the clouds' clients passes a nil open.
func Open(c Config, open objectstore.Opener) (*Bucket, error) {
	if c.Root != "" {
		return New(directory{Files: objectstore.Files(c.Root)}, c.Layout), nil
	}
	withSecrets, err := c.cloud()
	if err != nil {
		return nil, err
	}
	if open == nil {
		return nil, errors.New("this program has no client of S3 or Azure: set rsm.config.storage.backend.class to " + FileSystemClass)
	}
	store, err := open(withSecrets)
	if err != nil {
		return nil, fmt.Errorf("rsm.config.storage: %w", err)
	}
	return New(store, c.Layout), nil
}

// cloud returns the configuration of a client, with its secrets.
func (c Config) cloud() (objectstore.Config, error) {
	if c.accountKey != nil {
		c.azure.AccountKey = *c.accountKey
		c.azure.SASToken = *c.sasToken
		return objectstore.Config{Azure: &c.azure}, nil
	}
	if c.secretKey == nil {
		return objectstore.Config{}, errors.New("no store is configured: set rsm.config.storage.backend.class")
	}
	if file, ok := c.s3.KeySource.(keyFile); ok {
		if _, err := file.read(); err != nil {
			return objectstore.Config{}, err
		}
	}
	c.s3.SecretKey = *c.secretKey
	c.s3.SessionToken = *c.sessionToken
	return objectstore.Config{S3: &c.s3}, nil
}

// New returns the bucket in a store.
func New(store objectstore.Archive, l Layout) *Bucket {
	l.ChunkSize = cmp.Or(l.ChunkSize, defaultChunkSize)
	return &Bucket{store: store, layout: l}
}

// Close releases idle connections.
func (b *Bucket) Close() { b.store.Close() }

// Store returns the whole store. The keys of this bucket's objects begin with Prefix.
func (b *Bucket) Store() objectstore.Archive { return b.store }

// Prefix returns the text with which every new key begins.
func (b *Bucket) Prefix() string { return b.layout.Prefix }

// Check sends one request that changes nothing. It fails with objectstore.ErrCredentials, ErrDenied or
// ErrNoBucket if the configuration is wrong. It stays below _backup/, because the policy of a backup
// allows nothing else.
func (b *Bucket) Check(ctx context.Context) error {
	_, err := b.store.List(ctx, b.layout.Prefix+"_backup/_check/", "")
	return err
}

// List returns the objects whose names begin with a text, in order. A name is a key without the prefix,
// and the entries have names in place of keys. An error ends the sequence.
func (b *Bucket) List(ctx context.Context, begin string) iter.Seq2[objectstore.Entry, error] {
	return func(yield func(objectstore.Entry, error) bool) {
		for entry, err := range objectstore.All(ctx, b.store, b.layout.Prefix+begin) {
			entry.Key = strings.TrimPrefix(entry.Key, b.layout.Prefix)
			if !yield(entry, err) {
				return
			}
		}
	}
}

// PutObject writes an object that is not part of a segment, such as "_backup/index".
func (b *Bucket) PutObject(ctx context.Context, name string, data []byte) error {
	return b.put(ctx, b.layout.Prefix+name, objectstore.Body{data})
}

// GetObject reads an object of at most limit bytes.
func (b *Bucket) GetObject(ctx context.Context, name string, limit int64) ([]byte, error) {
	key := b.layout.Prefix + name
	data, err := b.store.Get(ctx, key, limit)
	return data, objectError(key, err)
}

func (b *Bucket) put(ctx context.Context, key string, body objectstore.Body) error {
	return objectError(key, b.store.Put(ctx, key, body, objectstore.PutOptions{}))
}
