// Package registryclient reads and registers schemas in any registry with Confluent's interface,
// and knows the wire format of records that refer to them.
//
// Files:
//
//	client.go     Client: schemas by id, GUID, version and text
//	cache.go      the bounded cache
//	changes.go    deletions and compatibility levels
//	config.go     URLs, credentials and TLS
//	history.go    all versions of a subject, for a schema that continues them
//	inheritance.go  what a converter takes from its worker's connection
//	imports.go    schemas with given ids, modes and whole configurations
//	probe.go      whether a registry is at an address
//	selection.go  how a producer chooses its schema id
//	subjects.go   listing, describing and checking, without the cache
//	throttle.go   waiting for a registry that limits the rate of requests
//	transport.go  requests, retries and errors
//	wire.go       the header of a record; subject name strategies
package registryclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/limits"
)

// Latest is the version number that stands for a subject's last version.
const Latest = -1

// latestTTL is how long a subject's last version is cached. A registration is cached for
// registrationTTL, because its subject can be deleted.
const (
	latestTTL       = time.Second
	registrationTTL = time.Minute
)

// Reference names a version that a schema imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Definition is a schema's text.
type Definition struct {
	Type       schemas.Type `json:"schemaType,omitempty"`
	Text       string       `json:"schema"`
	References []Reference  `json:"references,omitempty"`
}

// Schema is a registered schema. It is immutable.
type Schema struct {
	schemas.Schema
	// ID is 0 for a schema that was found by its GUID, and Version if the registry did not say.
	ID, Version int32
	// Sources are all the schemas that it refers to, dependencies first.
	Sources []schemas.Source
}

// stored is a schema in a response of the registry.
type stored struct {
	Definition
	Subject string          `json:"subject"`
	ID      int32           `json:"id"`
	Version int32           `json:"version"`
	RuleSet json.RawMessage `json:"ruleSet"`
}

// Client is a caching client of a registry. It is safe for concurrent use.
type Client struct {
	config    Config
	http      *http.Client
	authorize func(*http.Request) error // may be nil
	preferred atomic.Int32              // the index of the URL that last responded
	maxWait   time.Duration             // see WaitWhenThrottled
	cache     cache
	offer     offer
	parsing   chan struct{} // holds a token for each schema that is being parsed
	// otherLogin is a second Authorization, or "". prefersOther is set if the registry has accepted it last.
	otherLogin   string
	prefersOther atomic.Bool
	// workersAddress has the URLs of a worker's registry, if this is the client of a converter that names another.
	workersAddress string
}

// maxParsing bounds the schemas that are parsed at a time. One can take tens of megabytes.
const maxParsing = 2

// New returns a Client. It opens no connection yet.
func New(c Config) *Client { return newClient(c, httpclient.New) }

func newClient(c Config, newHTTP func(httpclient.Options) *http.Client) *Client {
	return &Client{config: c, parsing: make(chan struct{}, maxParsing), http: newHTTP(httpclient.Options{
		Timeout: requestTimeout, TLS: c.TLS, HTTP2: c.TLS == nil, IdleConnections: 8, IdleTimeout: 20 * time.Second,
	})}
}

// AuthorizeWith makes authorize add credentials that change over time to each request. Call it before
// the first request.
func (c *Client) AuthorizeWith(authorize func(*http.Request) error) { c.authorize = authorize }

// Address returns the registry's URLs for a message, separated by commas. They hold no credentials.
func (c *Client) Address() string { return strings.Join(c.config.URLs, ",") }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

func subjectPath(subject string) string { return "/subjects/" + escapeSubject(subject) }

func escapeSubject(subject string) string {
	// A subject of dots would otherwise be a relative path.
	if strings.Trim(subject, ".") == "" {
		return strings.Repeat("%2E", len(subject))
	}
	return url.PathEscape(subject)
}

// ByID returns the schema of an id. subject, which may be empty, selects the context.
func (c *Client) ByID(ctx context.Context, id int32, subject string) (*Schema, error) {
	return c.cache.get(cacheKey{kind: byID, subject: subject, number: id}, 0, func() (*Schema, error) {
		return c.fetchID(ctx, id, subject)
	})
}

func (c *Client) fetchID(ctx context.Context, id int32, subject string) (*Schema, error) {
	path := "/schemas/ids/" + strconv.Itoa(int(id))
	if subject != "" {
		path += "?subject=" + url.QueryEscape(subject)
	}
	return c.fetch(ctx, path, stored{ID: id, Subject: subject})
}

// ByGUID returns the schema of a GUID.
func (c *Client) ByGUID(ctx context.Context, guid [16]byte) (*Schema, error) {
	return c.cache.get(cacheKey{kind: byGUID, guid: guid}, 0, func() (*Schema, error) {
		return c.fetch(ctx, "/schemas/guids/"+uuid.UUID(guid).String(), stored{})
	})
}

// ByVersion returns a version of a subject, or its Latest.
func (c *Client) ByVersion(ctx context.Context, subject string, version int32) (*Schema, error) {
	ttl := registrationTTL
	if version == Latest {
		ttl = latestTTL
	}
	return c.cache.get(cacheKey{kind: byVersion, subject: subject, number: version}, ttl, func() (*Schema, error) {
		return c.fetch(ctx, subjectPath(subject)+"/versions/"+strconv.Itoa(int(version)), stored{})
	})
}

// VersionOf returns the version of a subject that has the schema of an id, or 0. It is not cached.
func (c *Client) VersionOf(ctx context.Context, id int32, subject string) (int32, error) {
	var versions []stored
	path := "/schemas/ids/" + strconv.Itoa(int(id)) + "/versions?deleted=true&subject=" + url.QueryEscape(subject)
	if err := c.call(ctx, http.MethodGet, path, nil, &versions); err != nil {
		return 0, err
	}
	var version int32
	for _, v := range versions {
		if v.Subject == subject {
			version = max(version, v.Version)
		}
	}
	return version, nil
}

func (c *Client) fetch(ctx context.Context, path string, s stored) (*Schema, error) {
	if err := c.call(ctx, http.MethodGet, path, nil, &s); err != nil {
		return nil, err
	}
	return c.parse(ctx, &s, schemas.ParseStored)
}

// Register registers a schema under a subject, unless it is there already.
func (c *Client) Register(ctx context.Context, subject string, d Definition, normalize bool) (*Schema, error) {
	return c.submit(ctx, registered, subject, "/versions", d, normalize)
}

// Lookup returns the version of a subject that has a schema.
func (c *Client) Lookup(ctx context.Context, subject string, d Definition, normalize bool) (*Schema, error) {
	return c.submit(ctx, lookedUp, subject, "", d, normalize)
}

func (c *Client) submit(ctx context.Context, kind cacheKind, subject, suffix string, d Definition, normalize bool) (*Schema, error) {
	key := cacheKey{kind: kind, subject: subject, schemaType: d.Type, text: d.Text, normalize: normalize}
	if len(d.References) > 0 {
		key.references = fmt.Sprintf("%#v", d.References)
	}
	return c.cache.get(key, registrationTTL, func() (*Schema, error) {
		d = d.forRequest()
		s := stored{Subject: subject}
		if err := c.call(ctx, http.MethodPost, subjectPath(subject)+suffix+"?normalize="+strconv.FormatBool(normalize), d, &s); err != nil {
			return nil, err
		}
		s.Definition = d
		return c.parse(ctx, &s, schemas.ParseStored)
	})
}

// Parse parses a schema that need not be registered. It fetches only its references.
func (c *Client) Parse(ctx context.Context, d Definition) (*Schema, error) {
	key := cacheKey{kind: parsed, schemaType: d.Type, text: d.Text, references: fmt.Sprintf("%#v", d.References)}
	return c.cache.get(key, 0, func() (*Schema, error) { return c.parse(ctx, &stored{Definition: d}, schemas.Parse) })
}

func (c *Client) parse(ctx context.Context, s *stored, parse func(schemas.Type, string, []schemas.Source) (schemas.Schema, error)) (*Schema, error) {
	var rules map[string]json.RawMessage
	if json.Unmarshal(s.RuleSet, &rules) == nil {
		for name, list := range rules {
			if strings.HasSuffix(name, "Rules") && len(list) > len("null") {
				return nil, fmt.Errorf("schema %d has %s, and data contract rules are not supported", s.ID, name)
			}
		}
	}
	r := &resolver{client: c, seen: map[string]bool{}}
	if err := r.resolve(ctx, s); err != nil {
		return nil, err
	}
	select {
	case c.parsing <- struct{}{}:
		defer func() { <-c.parsing }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	schema, err := parse(cmp.Or(s.Type, schemas.Avro), s.Text, r.sources)
	if err != nil {
		return nil, fmt.Errorf("invalid schema: %w", err)
	}
	return &Schema{Schema: schema, ID: s.ID, Version: s.Version, Sources: r.sources}, nil
}

// resolver collects what a schema refers to, dependencies first.
type resolver struct {
	client  *Client
	seen    map[string]bool
	bytes   int
	sources []schemas.Source
}

func (r *resolver) resolve(ctx context.Context, referrer *stored) error {
	for _, reference := range referrer.References {
		if r.seen[reference.Name] {
			continue
		}
		r.seen[reference.Name] = true
		if len(r.seen) > limits.References || r.bytes > limits.SchemaBytes {
			return errors.New("the schema refers to too many schemas, or to too large ones")
		}
		s := &stored{Subject: reference.Subject}
		// A reference without a context is in that of its referrer.
		if rest, qualified := strings.CutPrefix(referrer.Subject, ":."); qualified && !strings.HasPrefix(s.Subject, ":.") {
			context, _, _ := strings.Cut(rest, ":")
			s.Subject = ":." + context + ":" + s.Subject
		}
		err := r.client.call(ctx, http.MethodGet, subjectPath(s.Subject)+"/versions/"+strconv.Itoa(int(reference.Version))+"?deleted=true", nil, s)
		r.bytes += len(s.Text)
		if err != nil {
			return fmt.Errorf("reference %q: %w", reference.Name, err)
		}
		if err := r.resolve(ctx, s); err != nil {
			return err
		}
		r.sources = append(r.sources, schemas.Source{Name: reference.Name, Text: s.Text})
	}
	return nil
}
