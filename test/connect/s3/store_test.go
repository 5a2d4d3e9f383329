package s3

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3store"
	"barnabas/test/kit"
)

func TestMinIOAcceptsEveryRequestOfTheStore(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	store, err := s3store.New(objectstore.S3Config{Bucket: bucket, Endpoint: startMinIO(t).URL, Region: kit.MinIORegion,
		AccessKey: kit.MinIOAccessKey, SecretKey: kit.MinIOSecretKey, PartSize: objectstore.MinPartSize, Tags: map[string]string{"a": "b c+d"}})
	check(t, err)
	defer store.Close()
	options := objectstore.PutOptions{IfAbsent: true, Metadata: map[string]string{"first-offset": "7"}}
	for _, size := range []int{0, 1, 1 << 20, objectstore.MinPartSize + 1} {
		key := fmt.Sprint("a b/ü+%2F=&~*?/", size)
		content := bytes.Repeat([]byte("x"), size)
		check(t, store.Put(ctx, key, objectstore.Body{content}, options))
		if err := store.Put(ctx, key, objectstore.Body{content}, options); !errors.Is(err, objectstore.ErrExists) {
			t.Errorf("the second write of %d bytes: %v", size, err)
		}
		if data, err := store.Get(ctx, key, int64(size)); err != nil || !bytes.Equal(data, content) {
			t.Errorf("read %d of %d bytes: %v", len(data), size, err)
		}
		if info, err := store.Head(ctx, key); err != nil || info.Size != int64(size) || info.Metadata["first-offset"] != "7" {
			t.Errorf("%d bytes: %+v, %v", size, info, err)
		}
		check(t, store.Delete(ctx, key))
		if _, err := store.Get(ctx, key, 1); !errors.Is(err, objectstore.ErrNotFound) {
			t.Errorf("after the deletion: %v", err)
		}
	}
	empty, err := store.Begin(ctx, "empty", options)
	check(t, err)
	check(t, empty.Complete(ctx))
	aborted, err := store.Begin(ctx, "aborted", options)
	check(t, err)
	check(t, aborted.Abort(ctx))
}
