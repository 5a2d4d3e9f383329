package s3store_test

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

// cutResponses ends response number n, counted from 1, after size(n) bytes. It returns the counter.
func cutResponses(server *s3test.Server, size func(n int) int) *atomic.Int32 {
	var requests atomic.Int32
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		limit := size(int(requests.Add(1)))
		whole := httptest.NewRecorder()
		serve(whole, r)
		maps.Copy(w.Header(), whole.Header())
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(server.Objects()["key"].Data)))
		w.WriteHeader(whole.Code)
		_, _ = w.Write(whole.Body.Next(limit))
	})
	return &requests
}

// Trap: Aiven-Open/tiered-storage-for-apache-kafka issue 404, where a retry downloads everything again.
func TestCutDownloadResumesWithoutAPause(t *testing.T) {
	server := s3test.Start(t)
	config := server.Config()
	config.Attempts = 1
	config.Backoff = time.Hour
	store := open(t, config)
	data := randomBytes(2 << 20)
	server.Set("key", data)
	requests := cutResponses(server, func(int) int { return 600_000 })
	part := make([]byte, 1_500_000)
	want(t, objectstore.ReadAt(t.Context(), store, "key", part, 7), nil)
	if !bytes.HasPrefix(data[7:], part) || requests.Load() != 3 {
		t.Errorf("the range has other bytes, or took %d requests instead of 3", requests.Load())
	}
	wantObject(t, store, "key", data)
	if requests.Load() != 3+4 {
		t.Errorf("the object took %d requests instead of 4", requests.Load()-3)
	}
}

func TestResumingIsBounded(t *testing.T) {
	server := s3test.Start(t)
	config := server.Config()
	config.Attempts = 3
	config.Backoff = time.Microsecond
	store := open(t, config)
	server.Set("key", randomBytes(1000))
	for size, expected := range map[int]int32{0: 1 + 3, 1: 1 + 100} {
		requests := cutResponses(server, func(int) int { return size })
		err := objectstore.ReadAt(t.Context(), store, "key", make([]byte, 1000), 0)
		if err == nil || errors.Is(err, io.ErrUnexpectedEOF) || requests.Load() != expected {
			t.Errorf("responses of %d bytes: %v after %d requests, want an error after %d", size, err, requests.Load(), expected)
		}
	}
}

func TestDownloadNeverJoinsTwoVersions(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, server.Config())
	for _, size := range []int{3, 10, 20} {
		newer := bytes.Repeat([]byte("n"), size)
		replaceAfterCut := func(n int) int {
			if n == 1 {
				server.Set("key", []byte("0123456789"))
				return 5
			}
			server.Set("key", newer)
			return 1000
		}
		cutResponses(server, replaceAfterCut)
		err := objectstore.ReadAt(t.Context(), store, "key", make([]byte, 10), 0)
		if err == nil || !strings.Contains(err.Error(), "has changed") || errors.Is(err, objectstore.ErrTruncated) {
			t.Errorf("replaced by %d bytes: %v", size, err)
		}
		cutResponses(server, replaceAfterCut)
		if got, err := store.Get(t.Context(), "key", 100); err != nil || !bytes.Equal(got, newer) {
			t.Errorf("replaced by %d bytes: got %q, %v", size, got, err)
		}
	}
}
