package s3store_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/objectstore/s3test"
	"barnabas/internal/objectstore/storetest"
)

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // It never fails.
	return data
}

func smallParts(server *s3test.Server) objectstore.S3Config {
	c := server.Config()
	c.PartSize = objectstore.MinPartSize
	c.CopyPartSize = objectstore.MinPartSize
	return c
}

func archives(t *testing.T) []objectstore.Archive {
	return []objectstore.Archive{open(t, smallParts(s3test.Start(t))), objectstore.Files(t.TempDir()), memstore.New()}
}

func putFrom(ctx context.Context, a objectstore.Archive, key string, data []byte) error {
	return a.PutFrom(ctx, key, bytes.NewReader(data), int64(len(data)))
}

func wantObject(t *testing.T, a objectstore.Archive, key string, data []byte) {
	t.Helper()
	if got, err := a.Get(t.Context(), key, int64(len(data))); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("%T: %s has %d of %d bytes, or others: %v", a, key, len(got), len(data), err)
	}
}

func TestStreamedObjectsAreCopiedAndReadInRanges(t *testing.T) {
	stores := archives(t)
	for i, a := range stores {
		storetest.StreamedObjectsAreCopiedAndReadInRanges(t, a, stores[(i+1)%len(stores)])
	}
}

func TestCopyWithinAStoreDownloadsOnlyIfItIsDenied(t *testing.T) {
	server := s3test.Start(t)
	from := open(t, server.Config())
	to := open(t, smallParts(server))
	data := randomBytes(objectstore.MinPartSize + 1)
	server.Set("a", data)
	var downloads atomic.Int32
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if r.Method == http.MethodGet {
			downloads.Add(1)
		}
		if r.Header.Get("X-Amz-Copy-Source") != "" && strings.HasSuffix(r.URL.Path, "denied") {
			s3test.Fail(w, http.StatusForbidden, "AccessDenied")
			return
		}
		serve(w, r)
	})
	for count, key := range []string{"allowed", "denied"} {
		want(t, to.Copy(t.Context(), key, objectstore.Source{Store: from, Key: "a", Size: int64(len(data))}), nil)
		if server.Dialect.CannotCopyParts {
			count++
		}
		if int(downloads.Load()) != count || !bytes.Equal(server.Objects()[key].Data, data) || server.OpenUploads() > 0 {
			t.Errorf("%s: %d downloads, %d open uploads", key, downloads.Load(), server.OpenUploads())
		}
	}
}

func TestListingIsOrderedAndCompleteAcrossPages(t *testing.T) {
	server := s3test.Start(t)
	memory := memstore.New()
	dir := t.TempDir()
	storetest.ListingIsOrderedAndComplete(t, open(t, server.Config()), server.Set)
	storetest.ListingIsOrderedAndComplete(t, memory, memory.Set)
	storetest.ListingIsOrderedAndComplete(t, objectstore.Files(dir), func(key string, data []byte) {
		path := filepath.Join(dir, key)
		want(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o644)), nil)
	})
}

func TestResponseThatIsNoCompleteListingOrCopyIsAnError(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, server.Config())
	for _, body := range []string{"", "<html>Welcome</html>", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
		"<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>p/a</Key></Contents>",
		"<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>q</Key></Contents></ListBucketResult>"} {
		server.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) { _, _ = io.WriteString(w, body) })
		if page, err := store.List(t.Context(), "p/", ""); err == nil {
			t.Errorf("%q is the listing %v", body, page)
		}
		if store.Copy(t.Context(), "b", objectstore.Source{Store: store, Key: "a", Size: 1}) == nil {
			t.Errorf("%q confirms a copy", body)
		}
		if putFrom(t.Context(), store, "b", []byte("a")) == nil {
			t.Errorf("%q confirms an upload", body)
		}
	}
}

func TestResponseWithOtherBytesThanTheRangeIsAnError(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, server.Config())
	server.Set("key", []byte("0123456789"))
	partial := func(contentRange, length, body string) s3test.Interceptor {
		return func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
			w.Header().Set("Content-Range", contentRange)
			if length != "" {
				w.Header().Set("Content-Length", length)
			}
			w.WriteHeader(http.StatusPartialContent)
			w.(http.Flusher).Flush()
			_, _ = io.WriteString(w, body)
		}
	}
	for name, respond := range map[string]s3test.Interceptor{
		"ignored": func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			r.Header.Del("Range")
			serve(w, r)
		},
		"shifted":           partial("bytes 1-4/10", "4", "1234"),
		"shorter":           partial("bytes 2-4/10", "3", "234"),
		"longer":            partial("bytes 2-5/10", "10", "0123456789"),
		"cut":               partial("bytes 2-5/10", "4", "23"),
		"cut with no error": partial("bytes 2-5/10", "", "23"),
	} {
		server.Intercept(respond)
		body, err := store.OpenRange(t.Context(), "key", objectstore.Range{Offset: 2, Length: 4})
		if err == nil {
			_, err = io.ReadAll(body)
			want(t, body.Close(), nil)
		}
		if err == nil || !strings.Contains(err.Error(), "key") || errors.Is(err, objectstore.ErrTruncated) || errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type readerAtFunc func(p []byte, offset int64) (int, error)

func (f readerAtFunc) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func TestContentThatFailsInItsLastReadLeavesNoObject(t *testing.T) {
	server := s3test.Start(t)
	for _, a := range []objectstore.Archive{open(t, smallParts(server)), objectstore.Files(t.TempDir()), memstore.New()} {
		storetest.FailedContentLeavesNoObject(t, a)
	}
	if server.OpenUploads() > 0 {
		t.Errorf("%d uploads are open", server.OpenUploads())
	}
}

func TestAbortUploadsRemovesOnlyThoseOfItsKey(t *testing.T) {
	for _, a := range archives(t)[:2] {
		ctx := t.Context()
		abandoned, err := a.Begin(ctx, "d/key", options{})
		want(t, err, nil)
		other, err := a.Begin(ctx, "d/key2", options{})
		want(t, err, nil)
		want(t, a.AbortUploads(ctx, "d/key"), nil)
		want(t, other.Complete(ctx), nil)
		if abandoned.Complete(ctx) == nil {
			t.Errorf("%T: the upload still exists", a)
		}
	}
}

func TestOnlyStreamedUploadsMayLackAChecksum(t *testing.T) {
	server := s3test.Start(t)
	server.RequireChecksums()
	config := smallParts(server)
	config.NoStreamMD5 = true
	plain := open(t, config)
	for _, size := range []int{1, objectstore.MinPartSize + 1} {
		want(t, plain.Put(t.Context(), "key", objectstore.Body{make([]byte, size)}, options{}), nil)
		want(t, putFrom(t.Context(), open(t, smallParts(server)), "key", make([]byte, size)), nil)
	}
	if putFrom(t.Context(), plain, "key", []byte("a")) == nil {
		t.Error("the server accepts an upload without a checksum")
	}
}

func withShortStallTimeout(c objectstore.S3Config) objectstore.S3Config {
	c.StallTimeout = 30 * time.Millisecond
	c.Attempts = 1
	return c
}

func TestHangingStoreEndsEveryRequest(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, withShortStallTimeout(server.Config()))
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Limit)
	defer cancel()
	server.Intercept(func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
		if strings.HasSuffix(r.URL.Path, "midway") {
			w.Header().Set("Content-Range", "bytes 0-1/2")
			w.WriteHeader(http.StatusPartialContent)
			_, _ = io.WriteString(w, "a")
			w.(http.Flusher).Flush()
		}
		<-ctx.Done()
	})
	_, listErr := store.List(ctx, "", "")
	_, getErr := store.Get(ctx, "midway", 2)
	for i, err := range []error{listErr, getErr, store.Delete(ctx, "key"), putFrom(ctx, store, "key", make([]byte, 1<<20)),
		objectstore.ReadAt(ctx, store, "key", make([]byte, 2), 0), objectstore.ReadAt(ctx, store, "midway", make([]byte, 2), 0),
		store.Copy(ctx, "key", objectstore.Source{Store: store, Key: "a", Size: 1})} {
		if err == nil || !strings.Contains(err.Error(), "no progress") {
			t.Errorf("request %d: %v", i, err)
		}
	}
}

func TestSlowCallerIsNoHangingStore(t *testing.T) {
	config := withShortStallTimeout(s3test.Start(t).Config())
	config.StallTimeout = 250 * time.Millisecond
	config.Attempts = 20 // The machine may be busy.
	store := open(t, config)
	want(t, store.PutFrom(t.Context(), "key", readerAtFunc(func(p []byte, offset int64) (int, error) {
		if offset == 0 {
			time.Sleep(config.StallTimeout + 50*time.Millisecond)
		}
		return len(p), nil
	}), 1<<20), nil)
	body, err := store.OpenRange(t.Context(), "key", objectstore.Range{Length: 1 << 20})
	want(t, err, nil)
	time.Sleep(config.StallTimeout + 50*time.Millisecond)
	_, err = io.ReadAll(body)
	want(t, errors.Join(err, body.Close()), nil)
}

func TestRequestThatWasGivenUpIsReset(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	want(t, err, nil)
	defer func() { want(t, listener.Close(), nil) }()
	store := open(t, objectstore.S3Config{Bucket: "bucket", Endpoint: "http://" + listener.Addr().String(), AccessKey: "a", SecretKey: "b"})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error)
	go func() { result <- putFrom(ctx, store, "key", []byte("late")) }()
	conn, err := listener.Accept()
	want(t, err, nil)
	defer func() { want(t, conn.Close(), nil) }()
	_, err = conn.Read(make([]byte, 1))
	want(t, err, nil)
	cancel()
	want(t, <-result, context.Canceled)
	_, err = io.ReadAll(conn)
	want(t, err, syscall.ECONNRESET)
}
