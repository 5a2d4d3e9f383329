package s3store_test

import (
	"bytes"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

func TestUploadThatIsDamagedOnItsWayIsRepeated(t *testing.T) {
	ctx := t.Context()
	source := s3test.Start(t)
	var downloads atomic.Int32
	source.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		downloads.Add(1)
		serve(w, r)
	})
	server := s3test.Start(t)
	store := open(t, smallParts(server))
	uploads := map[string]func(key string, data []byte) error{
		"Put": func(key string, data []byte) error {
			return store.Put(ctx, key, objectstore.Body{data[:7], nil, data[7:]}, options{})
		},
		"PutFrom": func(key string, data []byte) error { return putFrom(ctx, store, key, data) },
		"Copy": func(key string, data []byte) error {
			source.Set(key, data)
			return store.Copy(ctx, key, objectstore.Source{Store: open(t, source.Config()), Key: key, Size: int64(len(data))})
		},
	}
	// The last request of each upload is damaged.
	for requests, size := range map[int]int{1: 100_000, 2: objectstore.MinPartSize + 100} {
		data := randomBytes(size)
		for name, upload := range uploads {
			damage := &s3test.Damage{First: requests, Last: requests}
			server.Intercept(damage.Intercept)
			want(t, upload(name, data), nil)
			if intact := bytes.Equal(server.Objects()[name].Data, data); !intact || damage.Uploads() != requests+1 {
				t.Errorf("%s of %d bytes: intact is %t after %d requests", name, size, intact, damage.Uploads())
			}
		}
	}
	if downloads.Load() != 2 {
		t.Errorf("two copies took %d downloads", downloads.Load())
	}
	for name, upload := range uploads {
		server.Intercept((&s3test.Damage{First: 1, Last: 100}).Intercept)
		err := upload("always", randomBytes(100))
		if _, exists := server.Objects()["always"]; exists || err == nil || objectstore.Permanent(err) || !strings.Contains(err.Error(), "BadDigest") {
			t.Errorf("%s with damage in every try: %v", name, err)
		}
	}
}
