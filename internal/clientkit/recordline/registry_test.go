package recordline

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/registryclient"
	"barnabas/kafkatest/registrytest"
)

// Avro schemas. Each version of Order can read the one before.
const (
	orderV1     = `{"type":"record","name":"Order","fields":[{"name":"n","type":"int"}]}`
	orderV2     = `{"type":"record","name":"Order","fields":[{"name":"n","type":"long"}]}`
	orderV3     = `{"type":"record","name":"Order","fields":[{"name":"n","type":"long"},{"name":"m","type":"int","default":0}]}`
	textSchema  = `"string"`
	nullableInt = `["null","int"]`
)

// framed returns a payload behind a schema id.
func framed(id int32, payload string) string {
	return string(registryclient.AppendHeader(nil, id)) + payload
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// registry is a schema registry that can deny requests.
type registry struct {
	*registryclient.Client
	t      *testing.T
	denied atomic.Pointer[regexp.Regexp]
}

// newRegistry registers some pairs of a subject and a schema, which get the ids from 1.
func newRegistry(t *testing.T, pairs ...string) *registry {
	address, err := url.Parse(registrytest.Start(t))
	check(t, err)
	r := &registry{t: t}
	proxy := httputil.NewSingleHostReverseProxy(address)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if denied := r.denied.Load(); denied != nil && denied.MatchString(request.Method+" "+request.URL.Path) {
			http.Error(w, `{"error_code":40301,"message":"denied"}`, http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(server.Close)
	r.Client = registryclient.New(registryclient.Config{URLs: []string{server.URL}})
	t.Cleanup(r.Close)
	for pair := range slices.Chunk(pairs, 2) {
		_, _, err := r.Add(t.Context(), pair[0], registryclient.Definition{Text: pair[1]}, false)
		check(t, err)
	}
	return r
}

// deny refuses the requests whose method and path match a pattern. The empty one matches none.
func (r *registry) deny(pattern string) {
	if pattern != "" {
		r.denied.Store(regexp.MustCompile(pattern))
	}
}

// lineOf returns the line of a record of the topic "source" that was written with this registry.
func (r *registry) lineOf(record client.Record) string {
	decoder, err := recordtext.NewDecoder(NewFinder(r.Client), recordtext.Part{}, recordtext.Part{})
	check(r.t, err)
	record.Topic = "source"
	record.Timestamp = order().Timestamp
	return string(new(Writer).Append(nil, new(decoder.Candidate(r.t.Context(), &record))))
}

// contents lists each subject with the ids of its versions.
func (r *registry) contents() string {
	r.denied.Store(nil)
	subjects, err := r.Subjects(r.t.Context())
	check(r.t, err)
	var texts []string
	for _, subject := range subjects {
		versions, err := r.Versions(r.t.Context(), subject)
		check(r.t, err)
		for _, version := range versions {
			described, err := r.Describe(r.t.Context(), subject, version)
			check(r.t, err)
			texts = append(texts, fmt.Sprint(subject, ":", described.ID))
		}
	}
	return strings.Join(texts, " ")
}

// outcome is the value that a line becomes, or a part of its error, and a part of each warning.
type outcome struct {
	value, err string
	warnings   []string
}

func (want outcome) check(t *testing.T, r *Reader, line string) client.ProducerRecord {
	t.Helper()
	var warnings []string
	r.Warn = func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	got, err := r.Record(t.Context(), []byte(line))
	switch {
	case want.err != "" && !strings.Contains(fmt.Sprint(err), want.err):
		t.Errorf("%s: the error is %v, want %s", line, err, want.err)
	case want.err == "" && (err != nil || string(got.Value) != want.value):
		t.Errorf("%s: got %q and %v, want %q", line, got.Value, err, want.value)
	}
	if !slices.EqualFunc(warnings, want.warnings, strings.Contains) {
		t.Errorf("%s: the warnings are %q, want %q", line, warnings, want.warnings)
	}
	return got
}

func TestALinesSchemaIDIsUsedOnlyIfItHasThatSchemaHere(t *testing.T) {
	line := newRegistry(t, "source-value", orderV1).lineOf(client.Record{Value: []byte(framed(1, "\x02"))})
	withoutHash := regexp.MustCompile(`,"valueSchemaHash":"\w+"`).ReplaceAllString(line, "")
	guessed := strings.Replace(line, `,"headers"`, `,"valueGuessed":true,"headers"`, 1)
	elsewhere := []string{"a", textSchema, "b", orderV1, "c", nullableInt}
	for name, c := range map[string]struct {
		line, deny string
		schemas    []string
		want       outcome
	}{
		"the same id":                       {line: line, schemas: []string{"a", orderV1}, deny: "/subjects", want: outcome{value: framed(1, "\x02")}},
		"another id in the topic's subject": {line: line, schemas: []string{"a", textSchema, "t-value", orderV1}, deny: "GET /subjects$", want: outcome{value: framed(2, "\x02")}},
		"another id in another subject":     {line: line, schemas: elsewhere, want: outcome{value: framed(2, "\x02")}},
		"only another schema":               {line: line, schemas: []string{"t-value", orderV2}, want: outcome{err: "was not found in this registry"}},
		"no schema":                         {line: line, want: outcome{err: "was not found in this registry"}},
		"a line without a hash":             {line: withoutHash, schemas: []string{"a", orderV2}, want: outcome{value: framed(1, "\x02")}},
		"the same, with an unknown id":      {line: withoutHash, want: outcome{err: "cannot read the schema"}},
		"the same, with another format":     {line: strings.Replace(withoutHash, "avro", "protobuf", 1), schemas: []string{"a", orderV1}, want: outcome{err: "has another schema in this registry"}},
		"an id that may be an integer":      {line: guessed, schemas: elsewhere, want: outcome{err: "may be an integer"}},
		"the id is denied":                  {line: line, schemas: elsewhere, deny: "/schemas/ids/1", want: outcome{err: "cannot read the schema"}},
		"the topic's subject is denied":     {line: line, schemas: elsewhere, deny: "/t-value/", want: outcome{err: "cannot read the subject t-value"}},
		"the list of subjects is denied":    {line: line, schemas: elsewhere, deny: "/subjects$", want: outcome{err: "cannot search the schema"}},
		"a version is denied":               {line: line, schemas: elsewhere, deny: "/a/versions/1", want: outcome{err: "cannot read the subject a"}},
		"a GUID that is too short":          {line: `{"value":1,"valueSchemaGuid":"00"}`, want: outcome{err: "32 hex digits"}},
		"a GUID with an odd digit":          {line: `{"value":1,"valueSchemaGuid":"` + strings.Repeat("0", 33) + `"}`, want: outcome{err: "32 hex digits"}},
	} {
		t.Run(name, func(t *testing.T) {
			target := newRegistry(t, c.schemas...)
			target.deny(c.deny)
			r := newReader()
			r.Registry = target.Client
			c.want.check(t, r, c.line)
		})
	}
}

func TestStoredBytesGetTheIDOfThisRegistry(t *testing.T) {
	const padded = "\x82\x00" // 1 with a needless second byte
	source := newRegistry(t, "source-value", orderV1, "nullable", nullableInt)
	target := newRegistry(t, "a", textSchema, "t-value", orderV1, "t-value", orderV2, "nullable", nullableInt)
	line := source.lineOf(client.Record{Value: []byte(framed(1, padded))})
	null := source.lineOf(client.Record{Value: []byte(framed(2, "\x00"))})
	encodedAgain := []string{"A value is encoded again"}
	for name, c := range map[string]struct {
		line, schema string
		want         outcome
	}{
		"as it was":            {line: line, schema: Auto, want: outcome{value: framed(2, padded)}},
		"edited":               {line: strings.Replace(line, `"n":1`, `"n":2`, 1), schema: Auto, want: outcome{value: framed(2, "\x04"), warnings: encodedAgain}},
		"with another schema":  {line: line, schema: Latest, want: outcome{value: framed(3, "\x02"), warnings: encodedAgain}},
		"without a schema":     {line: line, schema: None, want: outcome{value: `{"n":1}`, warnings: encodedAgain}},
		"made a tombstone":     {line: strings.Replace(line, `{"n":1}`, "null", 1), schema: Auto},
		"the null of a schema": {line: null, schema: Auto, want: outcome{value: framed(4, "\x00")}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.check(t, &Reader{Topic: "t", Registry: target.Client, Value: Choice{Schema: c.schema}}, c.line)
		})
	}

	r := newReader()
	r.Registry = target.Client
	inHeader := source.lineOf(client.Record{Value: []byte(padded), Headers: []client.Header{{Key: "__value_schema_id", Value: []byte(framed(1, ""))}}})
	if got := (outcome{value: padded}).check(t, r, inHeader); string(got.Headers[0].Value) != framed(2, "") {
		t.Errorf("the header is %q", got.Headers[0].Value)
	}
	for header, want := range map[string]bool{framed(1, ""): false, framed(1, "more"): true} {
		line := source.lineOf(client.Record{Value: []byte("\x02"), Headers: []client.Header{{Key: "__value_schema_id", Value: []byte(header)}}})
		if strings.Contains(line, "valueRaw") != want {
			t.Errorf("the line is %s", line)
		}
	}
	key := client.Record{Key: []byte(framed(1, "\x02"))}
	outcome{}.check(t, r, target.lineOf(client.Record{Key: []byte(framed(2, "\x02"))}))
	if got := (outcome{warnings: []string{"their bytes change"}}).check(t, r, source.lineOf(key)); string(got.Key) != framed(2, "\x02") {
		t.Errorf("the key is %q", got.Key)
	}
}

func TestSchemasAreCopiedInTheOrderOfTheirVersions(t *testing.T) {
	versions := []string{"source-value", orderV1, "source-value", orderV2, "source-value", orderV3}
	for name, c := range map[string]struct {
		source, target         []string
		denySource, denyTarget string
		want                   outcome
		contents               string
	}{
		"into an empty registry": {source: versions, want: outcome{value: framed(1, "\x02")}, contents: "t-value:1 t-value:2 t-value:3"},
		"if the subject has it":  {source: versions, target: []string{"t-value", orderV1}, want: outcome{value: framed(1, "\x02")}, contents: "t-value:1"},
		"after a later version": {source: versions[:4], target: []string{"t-value", orderV2}, contents: "t-value:1",
			want: outcome{err: "refuses a version that the source has"}},
		"after a schema of its own": {source: versions, target: []string{"t-value", strings.Replace(orderV3, "long", "int", 1)}, contents: "t-value:1 t-value:2",
			want: outcome{value: framed(2, "\x02"), warnings: []string{"is now 2, which is not the source's latest"}}},
		"named after its record":       {source: []string{"Order", orderV1}, want: outcome{value: framed(1, "\x02")}, contents: "Order:1"},
		"the source denies the id":     {source: versions, denySource: "/schemas/ids/1$", want: outcome{err: "cannot read schema 1"}},
		"the source denies its uses":   {source: versions, denySource: "/schemas/ids/1/versions", want: outcome{err: "cannot read schema 1"}},
		"the source denies a subject":  {source: versions, denySource: "/source-value/versions$", want: outcome{err: "cannot read the subject source-value"}},
		"the source denies a version":  {source: versions, denySource: "/source-value/versions/2", want: outcome{err: "cannot read the subject source-value"}},
		"the target denies a subject":  {source: versions, denyTarget: "GET /subjects/t-value/versions$", want: outcome{err: "cannot read the subject t-value"}},
		"the target denies a lookup":   {source: versions, denyTarget: "POST /subjects/t-value$", want: outcome{err: "cannot read the subject t-value"}},
		"the target denies the latest": {source: versions, denyTarget: "/versions/-1", want: outcome{err: "cannot read the subject t-value"}},
		"the target denies a version":  {source: versions, denyTarget: "POST .*/versions", want: outcome{err: "cannot register"}},
		"from another registry":        {source: []string{"source-value", orderV2}, want: outcome{err: "comes from another registry"}},
	} {
		t.Run(name, func(t *testing.T) {
			line := newRegistry(t, "source-value", orderV1).lineOf(client.Record{Value: []byte(framed(1, "\x02"))})
			source := newRegistry(t, c.source...)
			source.deny(c.denySource)
			target := newRegistry(t, c.target...)
			target.deny(c.denyTarget)
			c.want.check(t, &Reader{Topic: "t", Source: source.Client, Registry: target.Client, Value: Choice{Schema: Auto}}, line)
			if got := target.contents(); got != c.contents {
				t.Errorf("the target has %q, want %q", got, c.contents)
			}
		})
	}
}

func TestASubjectThatIsBehindTheSourceIsBroughtUpToDate(t *testing.T) {
	source := newRegistry(t, "source-value", orderV1, "source-value", orderV2, "source-value", orderV3)
	target := newRegistry(t, "t-value", orderV1)
	r := &Reader{Topic: "t", Source: source.Client, Registry: target.Client, Value: Choice{Schema: Auto}}
	line := source.lineOf(client.Record{Value: []byte(framed(2, "\x02"))})
	outcome{err: "may be an integer"}.check(t, r, strings.Replace(line, `,"headers"`, `,"valueGuessed":true,"headers"`, 1))
	outcome{value: framed(2, "\x02"), warnings: []string{"The latest version of t-value was 1"}}.check(t, r, line)
	if got := target.contents(); got != "t-value:1 t-value:2 t-value:3" {
		t.Errorf("the target has %q", got)
	}
}

func TestASchemaIsCopiedAfterThoseThatItRefersTo(t *testing.T) {
	source := newRegistry(t, "orders", orderV1)
	wrapper := registryclient.Definition{Text: `{"type":"record","name":"Wrapper","fields":[{"name":"order","type":"Order"}]}`,
		References: []registryclient.Reference{{Name: "Order", Subject: "orders", Version: 1}}}
	_, _, err := source.Add(t.Context(), "source-value", wrapper, false)
	check(t, err)
	target := newRegistry(t, "orders", strings.Replace(orderV3, "long", "int", 1))
	r := &Reader{Topic: "t", Source: source.Client, Registry: target.Client, Value: Choice{Schema: Auto}}
	outcome{value: framed(3, "\x02"), warnings: []string{"The latest version of orders was 1"}}.check(t, r, `{"topic":"source","value":{"order":{"n":1}},"valueSchemaId":2}`)
	if got := target.contents(); got != "orders:1 orders:2 t-value:3" {
		t.Errorf("the target has %q", got)
	}
}

func TestNoSchemaIsCopiedIfTheUserHasChosenAnother(t *testing.T) {
	source := newRegistry(t, "source-value", orderV1)
	target := newRegistry(t)
	r := &Reader{Topic: "t", Source: source.Client, Registry: target.Client, Value: Choice{Schema: None}}
	outcome{value: `{"n":1}`}.check(t, r, source.lineOf(client.Record{Value: []byte(framed(1, "\x82\x00"))}))
	if got := target.contents(); got != "" {
		t.Errorf("the target has %q", got)
	}
}
