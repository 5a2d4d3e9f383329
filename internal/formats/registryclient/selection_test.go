package registryclient

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas"
)

// recording returns a client whose registry responds to everything with the schema "long", and the last request.
func recording(t *testing.T) (c *Client, last *atomic.Value) {
	last = new(atomic.Value)
	return open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		last.Store(r.Method + " " + r.RequestURI)
		_, _ = io.WriteString(w, `{"id":1,"schema":"\"long\""}`)
	})), last
}

func TestDifferentLookupsShareNoCacheEntry(t *testing.T) {
	c, last := recording(t)
	ctx := t.Context()
	long := Definition{Text: `"long"`}
	referring := func(version int32) Definition {
		return Definition{Text: `"long"`, References: []Reference{{Name: "r", Subject: "r", Version: version}}}
	}
	for i, lookUp := range []func() (*Schema, error){
		func() (*Schema, error) { return c.ByID(ctx, 1, "a") },
		func() (*Schema, error) { return c.ByID(ctx, 2, "a") },
		func() (*Schema, error) { return c.ByID(ctx, 1, "b") },
		func() (*Schema, error) { return c.ByGUID(ctx, [16]byte{1}) },
		func() (*Schema, error) { return c.ByGUID(ctx, [16]byte{2}) },
		func() (*Schema, error) { return c.ByVersion(ctx, "a", 1) },
		func() (*Schema, error) { return c.ByVersion(ctx, "a", 2) },
		func() (*Schema, error) { return c.ByVersion(ctx, "b", 1) },
		func() (*Schema, error) { return c.byPlace(ctx, 1, Place{Topic: "a"}) },
		func() (*Schema, error) { return c.byPlace(ctx, 2, Place{Topic: "a"}) },
		func() (*Schema, error) { return c.byPlace(ctx, 1, Place{Topic: "b"}) },
		func() (*Schema, error) { return c.byPlace(ctx, 1, Place{Topic: "a", Key: true}) },
		func() (*Schema, error) { return c.Lookup(ctx, "a", long, false) },
		func() (*Schema, error) { return c.Register(ctx, "a", long, false) },
		func() (*Schema, error) { return c.Register(ctx, "a", long, true) },
		func() (*Schema, error) { return c.Register(ctx, "b", long, false) },
		func() (*Schema, error) { return c.Register(ctx, "a", Definition{Text: `"int"`}, false) },
		func() (*Schema, error) { return c.Register(ctx, "a", referring(1), false) },
		func() (*Schema, error) { return c.Register(ctx, "a", referring(2), false) },
		func() (*Schema, error) { return c.Parse(ctx, referring(1)) },
		func() (*Schema, error) { return c.Parse(ctx, referring(2)) },
	} {
		last.Store("")
		if _, err := lookUp(); err != nil || last.Load() == "" {
			t.Errorf("lookup %d sent %q (%v)", i, last.Load(), err)
		}
	}
	if _, err := c.Register(ctx, ":.c:a", referring(1), false); err != nil || last.Load() != "GET /subjects/:.c:r/versions/1?deleted=true" {
		t.Errorf("a reference in a context is read with %s (%v)", last.Load(), err)
	}
	at := Place{Headers: []client.Header{{Key: "__value_schema_id", Value: AppendHeader(nil, 1)}}}
	if _, payload, err := c.Split(ctx, at, []byte("data")); err != nil || string(payload) != "data" {
		t.Errorf("with the id in a header, the payload is %q (%v)", payload, err)
	}
}

func TestAnExpiredEntryIsUsedOnlyWhileTheRegistryIsUnavailable(t *testing.T) {
	c, _ := recording(t)
	old, err := c.ByVersion(t.Context(), "a", Latest)
	key := cacheKey{kind: byVersion, subject: "a", number: Latest}
	if entry, _ := bounded.Get(&c.cache.entries, key); err != nil || entry.expires.IsZero() || time.Until(entry.expires) > latestTTL {
		t.Fatalf("the latest version is cached until %v (%v)", entry.expires, err)
	}
	for failure, want := range map[error]*Schema{ErrUnavailable: old, &Error{Status: 404}: nil} {
		c.cache.put(key, cacheEntry{schema: old, expires: time.Unix(1, 0)})
		if got, _ := c.cache.get(key, latestTTL, func() (*Schema, error) { return nil, failure }); got != want {
			t.Errorf("after %v: got %v", failure, got)
		}
	}
}

func TestAProducerGetsTheSchemaThatItsSettingsSelect(t *testing.T) {
	for _, test := range []struct {
		settings, own, want string
		key                 bool
	}{
		{own: `"int"`, want: "POST /subjects/t-value/versions?normalize=false"},
		{settings: "auto.register.schemas=false normalize.schemas=true", own: `"int"`, want: "POST /subjects/t-value?normalize=true"},
		{settings: "key.subject.name.strategy=RecordNameStrategy", own: `"int"`, key: true, want: "POST /subjects/R/versions?"},
		{settings: "value.subject.name.strategy=TopicRecordNameStrategy", own: `"int"`, want: "POST /subjects/t-R/versions?"},
		{settings: "use.latest.version=true", own: `"int"`, key: true, want: "GET /subjects/t-key/versions/-1"},
		{settings: "use.latest.version=true", own: `"double"`, want: "cannot read"},
		{settings: "use.latest.version=true latest.compatibility.strict=false", own: `"double"`, want: "GET /subjects/t-value/versions/-1"},
		{settings: "use.schema.id=7", own: `"int"`, want: "GET /schemas/ids/7?subject=t-value"},
		{settings: "use.schema.id=7 latest.compatibility.strict=false", own: `"double"`, want: "cannot read"},
		{settings: "use.schema.id=7", want: "type is AVRO, not JSON"},
	} {
		c, last := recording(t)
		selection, err := ReadSelection(func(name string) string {
			_, rest, _ := strings.Cut(test.settings, name+"=")
			value, _, _ := strings.Cut(rest, " ")
			return value
		})
		own := Local{Type: schemas.JSON, RecordName: "R"}
		if err == nil && test.own != "" {
			own.Definition = Definition{Type: schemas.Avro, Text: test.own}
			own.Parsed, err = schemas.Parse(own.Type, own.Text, nil)
		}
		if err == nil {
			_, err = c.Select(t.Context(), selection, Place{Topic: "t", Key: test.key}, own)
		}
		got := last.Load()
		if err != nil {
			got = err
		}
		if !strings.Contains(fmt.Sprint(got), test.want) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

// A caller may skip a record whose schema is wrong, so a fault of the registry must not look like that.
func TestFaultsOfTheRegistryAreToldFromThoseOfARecord(t *testing.T) {
	for status, want := range map[int]bool{401: true, 403: true, 408: true, 429: true, 500: true, 404: false, 422: false} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			c := open(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				_, _ = fmt.Fprintf(w, `{"error_code":%d03}`, status)
			}))
			if _, err := c.ByID(t.Context(), 1, ""); err == nil || IsRegistryFault(err) != want {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestVersionsOfOtherSubjectsAndSchemasWithRulesAreNotUsed(t *testing.T) {
	c := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		body := `{"schema":"\"int\"","ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}}`
		if strings.HasSuffix(r.URL.Path, "/versions") {
			body = `[{"subject":"a","version":2},{"subject":"b","version":5}]`
		}
		_, _ = io.WriteString(w, body)
	}))
	if version, err := c.VersionOf(t.Context(), 1, "a"); err != nil || version != 2 {
		t.Errorf("the version is %d (%v)", version, err)
	}
	if _, err := c.ByID(t.Context(), 1, ""); err == nil {
		t.Error("data would be written without its encryption rule")
	}
}
