package catalog

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/limits"
)

const (
	// MaxSchemaBytes bounds the text of a schema, as the topic's default message size does.
	MaxSchemaBytes = 1 << 20
	// maxReferences and maxReferencedBytes bound all that a schema refers to, also indirectly.
	maxReferences      = limits.References
	maxReferencedBytes = limits.SchemaBytes
	// maxCachedBytes bounds the text of the schemas that are kept parsed, and each counts as at
	// least minCachedBytes.
	maxCachedBytes = 2 << 20
	minCachedBytes = 1 << 10
	// maxParsing bounds the operations that hold parsed schemas at a time. A parsed schema can take
	// a hundred times the memory of its text.
	maxParsing = 2
	// largeSchemaBytes is the size of text, with its references, from which schemas are parsed one
	// at a time. The parser's own memory exceeds that of its result.
	largeSchemaBytes = 128 << 10
)

// parseCache keeps parsed schemas by a hash of all their text.
type parseCache struct {
	turns     chan struct{} // has maxParsing slots
	largeTurn chan struct{} // has one slot

	mu      sync.Mutex
	entries bounded.Map[string, schemas.Schema] // guarded by mu
}

func newParseCache() *parseCache {
	return &parseCache{turns: make(chan struct{}, maxParsing), largeTurn: make(chan struct{}, 1)}
}

// enter waits until fewer than maxParsing operations are running. Calls must not be nested.
func (c *parseCache) enter() (leave func()) {
	c.turns <- struct{}{}
	return func() { <-c.turns }
}

func (c *parseCache) parse(t schemas.Type, text string, sources []schemas.Source, stored bool) (schemas.Schema, error) {
	h := sha256.New()
	bytes := 0
	for _, source := range append([]schemas.Source{{Name: string(t), Text: text}}, sources...) {
		h.Write(fmt.Appendf(nil, "%q%d:%s", source.Name, len(source.Text), source.Text))
		bytes += len(source.Text)
	}
	key := string(strconv.AppendBool(h.Sum(nil), stored))
	c.mu.Lock()
	schema, found := bounded.Get(&c.entries, key)
	c.mu.Unlock()
	if found {
		return schema, nil
	}
	if bytes >= largeSchemaBytes {
		c.largeTurn <- struct{}{}
		defer func() { <-c.largeTurn }()
	}
	parse := schemas.Parse
	if stored {
		parse = schemas.ParseStored
	}
	schema, err := parse(t, text, sources)
	if err == nil && bytes <= maxCachedBytes {
		c.mu.Lock()
		bounded.PutSized(&c.entries, key, schema, max(bytes, minCachedBytes), bounded.Limit{Bytes: maxCachedBytes})
		c.mu.Unlock()
	}
	return schema, err
}

// resolver collects what a schema refers to, dependencies first.
type resolver struct {
	snapshot *Snapshot
	sources  []schemas.Source
	bytes    int
	// done has the version behind each name; nil while its own references are being resolved.
	done map[string]*Version
}

func (r *resolver) resolve(context string, references []Reference) error {
	for _, reference := range references {
		subject := reference.target(context)
		v, err := r.snapshot.Version(subject, reference.Version, All)
		if err != nil {
			return fmt.Errorf("the reference %q names version %d of subject %q, which does not exist", reference.Name, reference.Version, subject)
		}
		if earlier, seen := r.done[reference.Name]; seen && earlier == nil {
			return fmt.Errorf("the reference %q refers to itself", reference.Name)
		} else if seen {
			continue
		}
		r.done[reference.Name] = nil
		r.bytes += len(v.Schema)
		if len(r.done) > maxReferences || r.bytes > maxReferencedBytes {
			return errors.New("it refers to too many schemas, or to too large ones")
		}
		if err := r.resolve(ContextOf(v.Subject), v.References); err != nil {
			return err
		}
		r.done[reference.Name] = v
		r.sources = append(r.sources, schemas.Source{Name: reference.Name, Text: v.Schema})
	}
	return nil
}

// parseVersion parses a registered schema.
func (s *Snapshot) parseVersion(v *Version) (schemas.Schema, error) {
	return s.parse(ContextOf(v.Subject), &v.Definition, true)
}

// parse parses a definition whose references are relative to a context. If it has been stored
// by some registry, faults that older ones accepted are tolerated.
func (s *Snapshot) parse(context string, d *Definition, stored bool) (schemas.Schema, error) {
	r := &resolver{snapshot: s, done: map[string]*Version{}}
	if err := r.resolve(context, d.References); err != nil {
		return nil, invalidSchema("%v", err)
	}
	schema, err := s.parsed.parse(d.schemaType(), d.Schema, r.sources, stored)
	if err != nil {
		return nil, invalidSchema("%v", err)
	}
	return schema, nil
}

// Formatted returns the text of a version in a format of schemas.Schema.
func (s *Snapshot) Formatted(v *Version, format string) (string, error) {
	if format == "" {
		return v.Served().Schema, nil
	}
	defer s.parsed.enter()()
	schema, err := s.parseVersion(v)
	if err != nil {
		return "", err
	}
	text, err := schema.Formatted(format)
	if err != nil {
		return "", invalidSchema("%v", err)
	}
	return text, nil
}
