package s3store_test

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3store"
	"barnabas/internal/objectstore/s3test"
)

// countingKeys has the number of invalidations as its session token.
type countingKeys struct{ atomic.Int64 }

func (k *countingKeys) Invalidate() { k.Add(1) }

func (k *countingKeys) Keys(context.Context) (objectstore.Keys, error) {
	return objectstore.Keys{AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey, SessionToken: strconv.FormatInt(k.Load(), 10)}, nil
}

func TestRefusedKeysOfASourceAreRenewedWithinAnUpload(t *testing.T) {
	for code, status := range map[string]int{"ExpiredToken": 400, "InvalidToken": 400, "InvalidTokenId": 400, "InvalidAccessKeyId": 403, "AccessDenied": 403} {
		var valid atomic.Int64
		server := s3test.Start(t)
		server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			if r.Header.Get("X-Amz-Security-Token") != strconv.FormatInt(valid.Load(), 10) {
				s3test.Fail(w, status, code)
				return
			}
			serve(w, r)
		})
		keys := &countingKeys{}
		config := server.Config()
		config.KeySource = keys
		store, err := s3store.New(config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(store.Close)
		upload, err := store.Begin(t.Context(), "a", objectstore.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		valid.Add(1)
		appendErr := upload.Append(t.Context(), objectstore.Body{[]byte("x")})
		valid.Add(1)
		if err := errors.Join(appendErr, upload.Complete(t.Context())); err != nil || string(server.Objects()["a"].Data) != "x" {
			t.Fatalf("%s: %v", code, err)
		}
		valid.Store(-1)
		err = store.Delete(t.Context(), "a")
		if err == nil || objectstore.Permanent(err) == (code == "ExpiredToken") || keys.Load() != 3 {
			t.Errorf("%s for the new keys too: %v after %d renewals", code, err, keys.Load())
		}
	}
}

func TestExpiredKeysOfASourceAreNotSentAgain(t *testing.T) {
	var refusals atomic.Int64
	server := s3test.Start(t)
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if r.Header.Get("X-Amz-Security-Token") == "0" {
			refusals.Add(1)
			s3test.Fail(w, http.StatusBadRequest, "ExpiredToken")
			return
		}
		serve(w, r)
	})
	config := server.Config()
	config.KeySource = &countingKeys{}
	config.Attempts = 5
	store, err := s3store.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	err = store.Put(t.Context(), "a", objectstore.Body{[]byte("x")}, objectstore.PutOptions{})
	if err != nil || refusals.Load() != 1 {
		t.Errorf("%d requests had the expired keys: %v", refusals.Load(), err)
	}
}
