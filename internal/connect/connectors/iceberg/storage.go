package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/s3conn"
	"barnabas/internal/objectstore"
)

const (
	maxManifestSize = 256 << 20
	// maxStores bounds the S3 clients of a task. A catalog may issue new keys each time a table is loaded.
	maxStores = 32
)

// stores holds S3 clients by their configuration.
type stores map[string]objectstore.Store

func (s stores) close() {
	for _, store := range s {
		store.Close()
	}
	clear(s)
}

// storageError marks the errors that need an operator as fatal.
func storageError(err error) error {
	if objectstore.Permanent(err) {
		return connect.Fatal(err)
	}
	return err
}

// locate returns the store and the key of a location in the table.
func (t *table) locate(location string) (objectstore.Store, string, error) {
	if path := strings.TrimPrefix(location, "file:"); strings.HasPrefix(path, "///") || (strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//")) {
		allowed, err := t.sink.limits.Path(catalogPrefix+"warehouse", path)
		if err != nil {
			return nil, "", connect.Fatal(err)
		}
		if limits := t.sink.limits; limits != nil { // The store would create it with a wider mode.
			if err := limits.Files.MakeHome(); err != nil {
				return nil, "", err
			}
		}
		return objectstore.Files("/"), strings.TrimLeft(allowed, "/"), nil
	}
	scheme, rest, _ := strings.Cut(location, "://")
	if scheme != "s3" && scheme != "s3a" && scheme != "s3n" {
		return nil, "", connect.Fatal(fmt.Errorf("the location %q is neither on S3 nor a local path", location))
	}
	bucket, key, _ := strings.Cut(rest, "/")
	config, err := s3Config(bucket, t.storageProperties(location))
	if err != nil {
		return nil, "", connect.Fatal(err)
	}
	config = t.sink.withRole(config)
	cache := t.sink.stores
	identity := jsonText(config)
	issued, prefix := t.loaded.storageConfig(location)
	renewable := issued[accessKeyProperty] != ""
	if renewable { // Equal keys of two tables or prefixes may differ after a renewal.
		identity += t.loaded.Metadata.UUID + prefix
	}
	if cache[identity] == nil {
		if renewable {
			keys := &tableKeys{catalog: t.sink.catalog, id: t.id, uuid: t.loaded.Metadata.UUID, location: location}
			keys.take(t.loaded)
			config.KeySource = keys
		}
		store, err := s3conn.Open(t.sink.limits, config, catalogPrefix+accessKeyProperty)
		if err != nil {
			return nil, "", storageError(err)
		}
		if len(cache) == maxStores {
			cache.close() // Files that are open can go on using their clients.
		}
		cache[identity] = store
	}
	return cache[identity], key, nil
}

// storageProperties adds what the catalog has sent with the table, such as temporary keys.
func (t *table) storageProperties(location string) map[string]string {
	properties := maps.Clone(t.sink.catalog.properties)
	issued, _ := t.loaded.storageConfig(location)
	overlay(properties, issued)
	return properties
}

func s3Config(bucket string, p map[string]string) (objectstore.S3Config, error) {
	c := objectstore.S3Config{Bucket: bucket, Endpoint: p["s3.endpoint"], Region: cmp.Or(p["client.region"], p["s3.region"]),
		PathStyle: strings.EqualFold(p["s3.path-style-access"], "true"), ACL: p["s3.acl"], StorageClass: p["s3.write.storage-class"],
		AccessKey: p["s3.access-key-id"], SecretKey: p["s3.secret-access-key"], SessionToken: p["s3.session-token"], Tags: map[string]string{}}
	switch encryption := strings.ToLower(p["s3.sse.type"]); encryption {
	case "", "none":
	case "s3":
		c.Encryption = "AES256"
	case "kms":
		c.Encryption = "aws:kms"
		c.KMSKeyID = p["s3.sse.key"]
	case "dsse-kms":
		c.Encryption = "aws:kms:dsse"
		c.KMSKeyID = p["s3.sse.key"]
	default:
		c.CustomerKey = p["s3.sse.key"]
		if encryption != "custom" || c.CustomerKey == "" {
			return c, fmt.Errorf("s3.sse.type=%s is unknown or lacks s3.sse.key", encryption)
		}
	}
	for name, value := range p {
		if name, ok := strings.CutPrefix(name, "s3.write.tags."); ok {
			c.Tags[name] = value
		}
	}
	return c, nil
}

func (t *table) get(ctx context.Context, location string) ([]byte, error) {
	store, key, err := t.locate(location)
	if err != nil {
		return nil, err
	}
	data, err := store.Get(ctx, key, maxManifestSize)
	return data, storageError(err)
}

// putAvro stores a new file in the table's metadata directory and returns its location.
func (t *table) putAvro(ctx context.Context, prefix string, w *avroWriter) (string, error) {
	location := t.layout.metadataPath + "/" + prefix + newName() + ".avro"
	store, key, err := t.locate(location)
	if err == nil {
		err = w.flush()
	}
	if err == nil {
		err = t.sink.confirm(ctx)
	}
	if err != nil {
		return "", err
	}
	t.pending.stored = append(t.pending.stored, location)
	return location, storageError(store.Put(ctx, key, objectstore.Body{w.file}, objectstore.PutOptions{}))
}

// remove deletes files that no snapshot names (invariant 4). What it leaves costs only space.
func (t *table) remove(ctx context.Context, locations ...string) {
	for _, location := range locations {
		store, key, err := t.locate(location)
		if err == nil {
			err = store.Delete(ctx, key)
		}
		if err != nil {
			t.sink.task.Log().Warn("uncommitted files remain in the table's location", "table", t.id.String(), "error", err)
			return
		}
	}
}
