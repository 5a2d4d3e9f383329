package registryclient

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

func open(t testing.TB, urls ...string) *Client {
	config, err := ReadConfig(func(name string) string {
		return map[string]string{"schema.registry.url": strings.Join(urls, ",")}[name]
	})
	if err != nil {
		t.Fatal(err)
	}
	c := New(config)
	t.Cleanup(c.Close)
	return c
}

func serve(t testing.TB, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func TestFailoverAndHeaders(t *testing.T) {
	url, stop := registrytest.Start(t, testnode.Start(t).Addr())
	var failed atomic.Int32
	c := open(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		failed.Add(1)
		w.WriteHeader(http.StatusBadGateway)
	}), url)
	if _, err := c.Register(t.Context(), "t-value", Definition{Type: schemas.Protobuf, Text: `syntax = "proto3"; message A {} message B { int32 n = 1; }`}, false); err != nil {
		t.Fatal(err)
	}
	var version struct{ GUID string }
	if err := c.call(t.Context(), http.MethodGet, "/subjects/t-value/versions/1", nil, &version); err != nil {
		t.Fatal(err)
	}
	guid, err := hex.DecodeString(strings.ReplaceAll(version.GUID, "-", ""))
	if err != nil {
		t.Fatal(err)
	}
	const id, indexes, message = "\x00\x00\x00\x00\x01", "\x02\x02", "\x08\x05"
	readAll := func() {
		for _, r := range []struct{ header, prefix, data string }{
			{"__key_schema_id", "not for values", id + indexes + message},
			{"other", "", "\x01" + string(guid) + indexes + message},
			{"__value_schema_id", id + indexes, message},
			{"__value_schema_id", "\x01" + string(guid) + indexes, message},
		} {
			schema, payload, err := c.Split(t.Context(), Place{Topic: "t", Headers: []client.Header{{Key: r.header, Value: []byte(r.prefix)}}}, []byte(r.data))
			if err != nil {
				t.Fatalf("%q: %v", r, err)
			}
			if text, err := schema.AppendJSON(nil, payload); err != nil || string(text) != `{"n":5}` {
				t.Errorf("%q: got %s, %v", r, text, err)
			}
		}
	}
	readAll()
	if _, err := c.ByID(t.Context(), 99, ""); err == nil || IsRegistryFault(err) {
		t.Errorf("an unknown id gives %v", err)
	}
	if failed.Load() != 1 {
		t.Errorf("the failing URL got %d requests", failed.Load())
	}
	stop()
	readAll() // from the cache
	data := []byte(id + indexes)
	if n := testing.AllocsPerRun(100, func() { _, _, err = c.Split(t.Context(), Place{Topic: "t"}, data) }); n > 0 || err != nil {
		t.Errorf("Split allocates %v times: %v", n, err)
	}
}

func TestCredentialsAndRefusals(t *testing.T) {
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ann" || password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if r.URL.Path != "/schemas/ids/1" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, `{"schema":"\"int\""}`)
	})
	if _, err := open(t, url).ByID(t.Context(), 1, ""); !IsRegistryFault(err) || errors.Is(err, ErrUnavailable) {
		t.Errorf("without credentials: %v", err)
	}
	c := open(t, strings.Replace(url, "//", "//ann:secret@", 1))
	if _, err := c.ByID(t.Context(), 1, ""); err != nil {
		t.Error(err)
	}
	if _, err := c.ByID(t.Context(), 2, ""); !errors.Is(err, ErrUnavailable) || strings.Contains(err.Error(), "secret") {
		t.Errorf("after status 503: %v", err)
	}
}

func TestTheCacheIsBounded(t *testing.T) {
	var c cache
	for i := range int32(100) {
		c.put(cacheKey{number: i}, cacheEntry{bytes: maxCachedBytes / 8})
	}
	if _, ok := bounded.Get(&c.entries, cacheKey{number: 99}); !ok || bounded.Len(&c.entries) != 8 {
		t.Errorf("%d entries; has the newest: %t", bounded.Len(&c.entries), ok)
	}
}

func FuzzSplit(f *testing.F) {
	c := open(f, serve(f, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/schemas/ids/1":
			_, _ = io.WriteString(w, `{"schema":"\"string\""}`)
		case "/schemas/ids/2", "/schemas/guids/00000000-0000-0000-0000-000000000000":
			_, _ = fmt.Fprintf(w, `{"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto3"; message A { A a = 1; }`)
		default:
			w.WriteHeader(http.StatusNotFound)
			if strings.HasPrefix(r.URL.Path, "/schemas/ids/") && !strings.Contains(r.URL.Path, "-") {
				_, _ = io.WriteString(w, `{"error_code":40403}`)
			}
		}
	}))
	f.Add([]byte{}, []byte("\x00\x00\x00\x00\x01\x02a"))
	f.Add([]byte{}, []byte("\x00\xff\xff\xff\xff"))
	f.Add([]byte{}, bytes.Repeat([]byte{1}, 17))
	f.Add([]byte("\x00\x00\x00\x00\x02\x00"), []byte("\x0a\x00"))
	f.Add(append([]byte{1}, make([]byte, 17)...), []byte{})
	f.Fuzz(func(t *testing.T, header, data []byte) {
		at := Place{Topic: "t", Key: true}
		if len(header) > 0 {
			at.Headers = []client.Header{{Key: "__key_schema_id", Value: header}}
		}
		schema, payload, err := c.Split(t.Context(), at, data)
		switch {
		case IsRegistryFault(err), IsLookupFailure(err):
			t.Fatalf("a record's bytes made the registry look faulty: %v", err)
		case err != nil:
		case len(header) > 0 && !bytes.HasSuffix(payload, data), len(header) == 0 && !bytes.HasSuffix(data[5:], payload):
			t.Fatalf("the %s payload is %x", schema.Type(), payload)
		}
	})
}
