package s3store_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

func TestWriteWithoutAResultIsNoSuccess(t *testing.T) {
	const declaration = `<?xml version="1.0" encoding="UTF-8"?>` + "\n   "
	for _, body := range []string{"", declaration, declaration + "<CompleteMultipartUploadResult><Key>k</Key>", "<html><body>OK</body></html>"} {
		server := s3test.Start(t)
		store := open(t, server.Config())
		content := objectstore.Body{[]byte("data")}
		u, err := store.Begin(t.Context(), "k", options{})
		want(t, err, nil)
		want(t, u.Append(t.Context(), content), nil)
		server.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) { _, _ = fmt.Fprint(w, body) })
		_, beginErr := store.Begin(t.Context(), "k", options{})
		for name, err := range map[string]error{
			"Begin": beginErr, "Complete": u.Complete(t.Context()), "Append": u.Append(t.Context(), content), "Put": store.Put(t.Context(), "k", content, options{}),
		} {
			if err == nil || objectstore.Permanent(err) {
				t.Errorf("%s with the response %q: %v", name, body, err)
			}
		}
	}
}

func TestPutWithoutAnETagSucceedsOnlyIfTheObjectIsThere(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, server.Config())
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		switch {
		case r.Method != http.MethodPut:
			serve(w, r)
		case r.ContentLength == int64(len("stored")):
			serve(httptest.NewRecorder(), r)
		}
	})
	want(t, store.Put(t.Context(), "k", objectstore.Body{[]byte("stored")}, options{}), nil)
	for _, key := range []string{"k", "other"} {
		err := store.Put(t.Context(), key, objectstore.Body{[]byte("dropped")}, options{})
		if err == nil || objectstore.Permanent(err) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestPutWithoutAnETagIsNotConfirmedByAnotherObjectOfItsSize(t *testing.T) {
	server := s3test.Start(t)
	store := open(t, server.Config())
	put := func(metadata map[string]string) error {
		return store.Put(t.Context(), "k", objectstore.Body{[]byte("data")}, options{Metadata: metadata})
	}
	want(t, put(map[string]string{"offsets": "0-9"}), nil)
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if r.Method != http.MethodPut {
			serve(w, r)
		}
	})
	want(t, put(map[string]string{"offsets": "0-9"}), nil)
	for _, metadata := range []map[string]string{{"offsets": "0-8"}, {"offsets": "0-9", "topic": "new"}} {
		if err := put(metadata); err == nil || objectstore.Permanent(err) || !strings.Contains(err.Error(), "metadata") {
			t.Errorf("%v: %v", metadata, err)
		}
	}
	server.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
		w.Header().Set("Content-Length", "4")
		if _, err := w.Write([]byte("else")); err != nil {
			t.Error(err)
		}
	})
	if put(map[string]string{"offsets": "0-9"}) == nil {
		t.Error("an object without metadata has confirmed the upload")
	}
}

func TestUnconfirmedPutNamesTheFailureOfHeadWithoutItsClass(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound} {
		server := s3test.Start(t)
		server.Intercept(func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
			if r.Method == http.MethodHead {
				w.WriteHeader(status)
			}
		})
		err := open(t, server.Config()).Put(t.Context(), "k", nil, options{})
		if err == nil || objectstore.Permanent(err) || errors.Is(err, objectstore.ErrNotFound) || !strings.Contains(err.Error(), fmt.Sprint(status)) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestRequestsSuitOtherStores(t *testing.T) {
	server := s3test.Start(t)
	server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		headers := strings.ToLower(fmt.Sprint(r.Header))
		for _, extra := range []string{"checksum", "trailer", "aws-chunked", "streaming-", "accept-encoding"} {
			if strings.Contains(headers, extra) {
				t.Errorf("%s %s has %s: %s", r.Method, r.URL, extra, headers)
			}
		}
		if r.URL.Query().Has("x-id") || r.ContentLength < 0 || !strings.Contains(headers, "/my_region/s3/aws4_request") ||
			(r.ContentLength > 1<<20 && r.Header.Get("Expect") == "") ||
			(r.Method != http.MethodDelete && r.Header.Get("X-Amz-Server-Side-Encryption-Customer-Key") == "") {
			t.Errorf("%s %s with %d bytes: %s", r.Method, r.URL, r.ContentLength, headers)
		}
		serve(w, r)
	})
	c := server.Config()
	c.Region = "my_region"
	c.PartSize = objectstore.MinPartSize
	c.CustomerKey = base64.StdEncoding.EncodeToString(make([]byte, 32))
	store := open(t, c)
	for _, size := range []int{0, 1, objectstore.MinPartSize + 1} {
		want(t, store.Put(t.Context(), "k", objectstore.Body{make([]byte, size)}, options{}), nil)
		_, err := store.Get(t.Context(), "k", int64(size))
		want(t, err, nil)
		_, err = store.Head(t.Context(), "k")
		want(t, err, nil)
		want(t, store.Delete(t.Context(), "k"), nil)
	}
}

func TestEndlessErrorResponseIsCutAndClassedByStatus(t *testing.T) {
	server := s3test.Start(t)
	server.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
		w.WriteHeader(http.StatusForbidden)
		for page := make([]byte, 64<<10); ; {
			if _, err := w.Write(page); err != nil {
				return
			}
		}
	})
	_, err := open(t, server.Config()).Get(t.Context(), "k", 1<<40)
	want(t, err, objectstore.ErrDenied)
}

// A server checks the signature against its own encoding of the path, which escapes all but the unreserved characters.
func TestWholePathIsEscaped(t *testing.T) {
	server := s3test.Start(t)
	seen := make(chan string, 1)
	server.Intercept(func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
		w.Header().Set("Etag", `"1"`)
		w.Header().Set("X-Amz-Request-Id", "1")
		seen <- r.RequestURI
	})
	for _, step := range []struct{ path, bucket, want string }{
		{path: "/", bucket: "bucket", want: "/bucket"},
		{path: "", bucket: "tenant:bucket", want: "/tenant%3Abucket"},
		{path: "/my%20store/a=b/", bucket: "bucket", want: "/my%20store/a%3Db/bucket"},
	} {
		c := server.Config()
		c.Endpoint += step.path
		c.Bucket = step.bucket
		want(t, open(t, c).Put(t.Context(), "partition=0/t+0 %2F", nil, options{}), nil)
		if got := <-seen; got != step.want+"/partition%3D0/t%2B0%20%252F" {
			t.Errorf("%+v: got %s", step, got)
		}
	}
}
