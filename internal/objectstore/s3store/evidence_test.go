package s3store_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

func TestStaticPageWithAnETagIsNoUpload(t *testing.T) {
	for _, page := range []struct {
		body, requestID string
		chunked         bool
	}{
		{body: "<html>Down for maintenance</html>"},
		{body: "<html>Down for maintenance</html>", requestID: "the page is hosted on S3"},
		{body: "Down", requestID: "the page is hosted on S3", chunked: true},
		{},
	} {
		server := s3test.Start(t)
		store := open(t, server.Config())
		content := objectstore.Body{[]byte("records")}
		u, err := store.Begin(t.Context(), "k", options{})
		want(t, err, nil)
		server.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
			w.Header().Set("Etag", `"65a1b2c3-21"`)
			if page.requestID != "" {
				w.Header().Set("X-Amz-Request-Id", page.requestID)
			}
			if page.chunked {
				w.(http.Flusher).Flush()
			}
			_, _ = io.WriteString(w, page.body)
		})
		results := map[string]error{"Put": store.Put(t.Context(), "k", content, options{})}
		if page.body != "" {
			results["Append"] = u.Append(t.Context(), content)
		}
		results["Complete"] = u.Complete(t.Context())
		for name, err := range results {
			if err == nil || objectstore.Permanent(err) {
				t.Errorf("%s with %+v: %v", name, page, err)
			}
		}
	}
}

func TestOnlyADoubtfulUploadCostsASecondRequest(t *testing.T) {
	for header, requests := range map[string]int32{
		"": 1, "X-Amz-Request-Id": 1, "X-Amz-Server-Side-Encryption": 1, "X-Amz-Server-Side-Encryption-Customer-Algorithm": 1,
		"X-Goog-Generation": 1, "X-Amz-Cf-Id": 2, "Server": 2,
	} {
		server := s3test.Start(t)
		var count atomic.Int32
		server.Intercept(func(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			count.Add(1)
			if header == "" || r.Method != http.MethodPut {
				serve(w, r)
				return
			}
			serve(httptest.NewRecorder(), r)
			w.Header().Set("Etag", `"not the MD5"`)
			w.Header().Set("Content-Type", "text/html")
			w.Header().Set(header, "x")
		})
		want(t, open(t, server.Config()).Put(t.Context(), "k", objectstore.Body{[]byte("data")}, options{}), nil)
		if got := count.Load(); got != requests {
			t.Errorf("with the header %q: %d requests, want %d", header, got, requests)
		}
	}
}

func TestRedirectNamesItsTarget(t *testing.T) {
	server := s3test.Start(t)
	server.Intercept(func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
		http.Redirect(w, r, "/login?token=private", http.StatusTemporaryRedirect)
	})
	err := open(t, server.Config()).Put(t.Context(), "k", nil, options{})
	if err == nil || !strings.Contains(err.Error(), "/login") || strings.Contains(err.Error(), "private") {
		t.Error(err)
	}
}
