// Package lookup finds the schemas of the records of a topic, and tells a record whose
// schema is missing from binary data that only begins like a reference to a schema.
//
// Invariants:
//
//  1. Keys, values, and the doubtful data among each, have separate allowances of failed lookups, so
//     that one kind never stops another from being decoded.
//  2. A schema of the topic's subjects, or one that the session has already read, needs no allowance.
//  3. In one period, a Finder lists the topic's subjects once and looks up at most maxLookups schemas.
//
// Files:
//
//	lookup.go    Finder
//	ref.go       references in records and headers
//	subjects.go  the ids in the topic's subjects
package lookup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

const (
	maxMisses      = 32
	maxLookups     = 1000
	maxSchemaBytes = 16 << 20 // of the texts of the schemas that a Finder holds
	requestTimeout = 5 * time.Second
	// After a period, which is longer than a search, a live tail tries failed lookups again.
	period = 30 * time.Second

	// Registries count their ids from 1 or from 100,001.
	maxPlausibleID = 1<<24 - 1
	longBytes      = 8
)

var (
	errNoRegistry = errors.New("the data begins with a schema id, and no schema registry is configured")
	errNoRef      = errors.New("the data does not begin with a schema id, and no header has one")
	errBadHeader  = errors.New("the header with the schema id is malformed")
	errMisses     = fmt.Errorf("the schema was not looked up, because %d others could not be read", maxMisses)
	errLookups    = errors.New("the schema was not looked up, because the records have too many different schemas")
)

// Finder belongs to one search or command, which reads one topic. It is safe for concurrent use.
type Finder struct {
	registry *registryclient.Client
	get      Getter
	now      func() time.Time

	mu     sync.Mutex // held during a lookup
	memory            // guarded by mu
}

// memory is what a Finder has learned and spent in one period.
type memory struct {
	began      time.Time
	found      map[candidate]finding
	failed     map[candidate]error
	allowances map[class]*allowance
	lookups    int
	bytes      int
	hanging    error     // the registry did not respond in time
	subjects   *subjects // nil until they are needed
}

// Getter decodes the registry's response to a GET request.
type Getter func(ctx context.Context, path string, response any) error

// New returns a Finder. registry is nil if there is none.
func New(registry *registryclient.Client, get Getter, now func() time.Time) *Finder {
	return &Finder{registry: registry, get: get, now: now}
}

// class is a kind of data with its own allowance. Doubtful data is more likely to be an integer, a
// UUID or a hash than to have a schema.
type class struct{ key, doubtful bool }

type allowance struct {
	misses int
	stop   error // why no more lookups are made
}

type candidate struct {
	class
	ref Ref
	// long is true if the data may be a 64-bit integer. One above 2^24 begins with a plausible id.
	long bool
}

// finding is the schema that a candidate names.
type finding struct {
	*registryclient.Schema
	foreign bool // as in Match
}

// Match is a key or value with its schema.
type Match struct {
	Schema   *registryclient.Schema // nil if the data has none
	Ref      Ref
	InHeader bool
	Payload  []byte
	// Doubtful is true if a payload that does not fit the schema only shows that the data has none.
	Doubtful bool
	// Foreign is true if the data has eight bytes, and the topic's subjects suggest that the schema is not
	// for it. Even a payload that fits may then be part of an integer.
	Foreign bool
}

// Find returns an error only for data that probably has a schema, or that may have one if the registry fails.
func (f *Finder) Find(ctx context.Context, at registryclient.Place, data []byte) (Match, error) {
	return f.find(ctx, at, data, mayLackSchema)
}

// Require is Find for data that the user knows to have a schema. Without an error, the match has one.
func (f *Finder) Require(ctx context.Context, at registryclient.Place, data []byte) (Match, error) {
	match, err := f.find(ctx, at, data, hasSchema)
	if err == nil && match.Schema == nil {
		err = errNoRef
	}
	return match, err
}

type expectation int

const (
	mayLackSchema expectation = iota
	hasSchema
)

func (f *Finder) find(ctx context.Context, at registryclient.Place, data []byte, expected expectation) (Match, error) {
	prefix := data
	header := Header(at)
	if header != nil {
		prefix = header.Value
	}
	ref, payload, ok := cutRef(prefix)
	if !ok && header != nil {
		return Match{}, errBadHeader
	} else if !ok {
		return Match{}, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	guessing := header == nil && expected == mayLackSchema
	c := candidate{key: at.Key, ref: ref, long: guessing && len(data) == longBytes}
	c.doubtful = guessing && (c.long || ref.ID == 0 || ref.ID > maxPlausibleID)
	schema, err := f.schema(ctx, at, c, data)
	doubtful := c.doubtful && !f.subjects.exists(at.Key)
	switch {
	case err != nil && doubtful && !registryclient.IsRegistryFault(err) && !errors.Is(err, context.DeadlineExceeded):
		return Match{}, nil
	case err != nil:
		return Match{}, err
	case header != nil && schema.Type() == schemas.Protobuf:
		payload = slices.Concat(payload, data) // the message indexes are in the header too
	case header != nil:
		payload = data
	}
	return Match{Schema: schema.Schema, Ref: ref, InHeader: header != nil, Payload: payload, Doubtful: doubtful && c.long, Foreign: schema.foreign}, nil
}

func (f *Finder) schema(ctx context.Context, at registryclient.Place, c candidate, data []byte) (finding, error) {
	if schema, ok := f.found[c]; ok {
		return schema, nil
	}
	if f.registry == nil {
		return finding{}, errNoRegistry
	}
	if now := f.now(); f.found == nil || now.Sub(f.began) > period {
		f.memory = memory{began: now, found: map[candidate]finding{}, failed: map[candidate]error{}, allowances: map[class]*allowance{}}
	}
	if err := f.failed[c]; err != nil {
		return finding{}, err
	}
	if f.allowances[c.class] == nil {
		f.allowances[c.class] = &allowance{}
	}
	// A lookup outlives a search's deadline, so that no record is judged undecoded because of that.
	ctx = context.WithoutCancel(ctx)
	schema, err := f.lookUp(ctx, at, c, data)
	if err != nil {
		return finding{}, err
	}
	f.found[c] = schema
	f.bytes += len(schema.Text())
	for _, source := range schema.Sources {
		f.bytes += len(source.Text)
	}
	return schema, nil
}

func (f *Finder) lookUp(ctx context.Context, at registryclient.Place, c candidate, data []byte) (finding, error) {
	a := f.allowances[c.class]
	if f.subjects == nil && f.hanging == nil && (c.doubtful || a.misses >= maxMisses) {
		f.subjects = listSubjects(ctx, f.get, at.Topic)
	}
	listed := f.subjects.has(at.Key, c.ref)
	switch {
	case f.lookups >= maxLookups || f.bytes > maxSchemaBytes:
		return finding{}, errLookups
	case f.hanging != nil:
		return f.cached(ctx, at, c, data, f.hanging)
	case a.stop != nil && (!listed || !errors.Is(a.stop, errMisses)):
		return f.cached(ctx, at, c, data, a.stop)
	}
	f.lookups++
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	schema, _, err := f.registry.Split(ctx, at, data)
	foreign := false
	if err == nil && c.long && !listed {
		foreign, err = f.isForeign(ctx, at, schema)
	}
	// An integer can hit any schema of the registry, so for it a success is no better than a miss.
	if err != nil || (c.long && !listed) {
		a.misses++
	}
	if a.misses >= maxMisses {
		a.stop = errMisses
	}
	if err == nil {
		return finding{Schema: schema, foreign: foreign}, nil
	}
	f.failed[c] = err
	if errors.Is(err, context.DeadlineExceeded) {
		f.hanging = err
	} else if errors.Is(err, registryclient.ErrUnavailable) {
		a.stop = err
	}
	return finding{}, err
}

// cached returns a schema that the session's client already has, or else reason. The client sends no
// request with a context that has ended.
func (f *Finder) cached(ctx context.Context, at registryclient.Place, c candidate, data []byte, reason error) (finding, error) {
	if c.doubtful && f.subjects.listed() {
		return finding{}, reason
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	schema, _, err := f.registry.Split(ended, at, data)
	if err != nil {
		return finding{}, reason
	}
	return finding{Schema: schema}, nil
}

// isForeign reports whether eight bytes probably name a schema by chance. If the topic has a subject for its
// values and none for its keys, or the reverse, the latter usually have no schema, or one whose subject is
// its record's name.
func (f *Finder) isForeign(ctx context.Context, at registryclient.Place, schema *registryclient.Schema) (bool, error) {
	if f.subjects.exists(at.Key) || !f.subjects.exists(!at.Key) {
		return false, nil
	}
	if schema.Name() == "" {
		return true, nil
	}
	version, err := f.registry.VersionOf(ctx, schema.ID, schema.Name())
	return version <= 0, err
}
