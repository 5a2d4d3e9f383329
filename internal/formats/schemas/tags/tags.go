// Package tags reads and edits the tags that are written into a schema: "confluent:tags" in Avro
// and JSON Schema, and the options confluent.message_meta and confluent.field_meta in Protobuf.
//
// It works on the text of a schema that package schemas has printed, and does not validate it.
// Records and fields are named by the paths of Confluent's registry, such as these:
//
//	Format       Record                             Field
//	Avro         shop.Order                         shop.Order.card
//	Protobuf     Order.Line                         Order.Line.sku
//	JSON Schema  object, object.lines.array.object  object.card, object.definitions.Line.object.sku, oneof.1.object.card
//
// A Protobuf path leaves out the package. The branches of a JSON Schema are numbered in Confluent's
// order, which is not that of the text.
//
// Files:
//
//	tags.go        the operations
//	json.go        what Avro and JSON Schema share
//	avro.go        paths in Avro
//	jsonschema.go  paths in JSON Schema
//	protobuf.go    paths and options in Protobuf
package tags

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/limits"
)

// Kind says whether an entity is a record or a field.
type Kind string

// The kinds of entities.
const (
	Record Kind = "sr_record"
	Field  Kind = "sr_field"
)

// Entity is a record or a field of a schema.
type Entity struct {
	Path string `json:"entityPath"`
	Kind Kind   `json:"entityType"`
}

// Tagged is an entity with tags.
type Tagged struct {
	Entity Entity   `json:"schemaEntity"`
	Tags   []string `json:"tags"`
}

// maxPathBytes bounds all paths of a schema together. A path repeats the names above it.
const maxPathBytes = 8 * limits.SchemaBytes

// place is a part of a schema that can have tags.
type place struct {
	tags    []string
	changed bool
}

// outline has the places of a schema by their entities.
type outline struct {
	// listed has each place once, in the order of the text.
	listed []Entity
	// places and aliases have the places by their listed paths and by other accepted ones.
	places, aliases map[Entity]*place
	pathBytes       int
	// topLevel has the names of the fields of the outermost records.
	topLevel []string
	// print returns the text with the tags that the places have now.
	print func() string
}

func (o *outline) full() bool { return o.pathBytes > maxPathBytes }

func (o *outline) add(e Entity, p *place) {
	o.pathBytes += len(e.Path)
	if o.places[e] == nil && !o.full() {
		o.places[e] = p
		o.listed = append(o.listed, e)
	}
}

// alias accepts another path for a place, unless an earlier place has it.
func (o *outline) alias(e Entity, p *place) {
	o.pathBytes += len(e.Path)
	if o.aliases[e] == nil && !o.full() {
		o.aliases[e] = p
	}
}

func (o *outline) find(e Entity) (*place, error) {
	if e.Kind != Record && e.Kind != Field {
		return nil, fmt.Errorf("the entityType %s is not %s or %s", limits.Quote(string(e.Kind)), Record, Field)
	}
	e.Path = strings.TrimPrefix(e.Path, ".")
	if p := o.places[e]; p != nil {
		return p, nil
	}
	if p := o.aliases[e]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("the schema has no %s with the path %s", e.Kind, limits.Quote(e.Path))
}

func read(t schemas.Type, text string) (o *outline, err error) {
	o = &outline{places: map[Entity]*place{}, aliases: map[Entity]*place{}}
	switch t {
	case schemas.Avro:
		err = readAvro(o, text)
	case schemas.JSON:
		err = readJSONSchema(o, text)
	case schemas.Protobuf:
		err = readProtobuf(o, text)
	default:
		err = fmt.Errorf("unsupported schema type %s", limits.Quote(string(t)))
	}
	if err == nil && o.full() {
		err = fmt.Errorf("the paths of the records and fields have more than %d bytes", maxPathBytes)
	}
	return o, err
}

// Find returns the entities of a schema that have tags.
func Find(t schemas.Type, text string) (found []Tagged, err error) {
	o, err := read(t, text)
	if err != nil {
		return nil, err
	}
	for _, e := range o.listed {
		if tags := o.places[e].tags; len(tags) > 0 {
			found = append(found, Tagged{Entity: e, Tags: without(tags, nil)})
		}
	}
	return found, nil
}

// Edit adds tags to a schema and then removes tags. It fails if an entity does not exist. The result
// is not in the stored form.
func Edit(t schemas.Type, text string, add, remove []Tagged) (string, error) {
	o, err := read(t, text)
	if err != nil {
		return "", err
	}
	removed := map[*place][]string{}
	for i, edit := range slices.Concat(add, remove) {
		p, err := o.find(edit.Entity)
		if err != nil {
			return "", err
		}
		p.changed = true
		if i < len(add) {
			p.tags = append(p.tags, edit.Tags...)
			removed[p] = nil
		} else {
			removed[p] = append(removed[p], edit.Tags...)
		}
	}
	for p, tags := range removed {
		p.tags = without(p.tags, tags)
	}
	return o.print(), nil
}

// TopLevelFields returns the names of the fields of an Avro record, of the properties of a JSON
// Schema, or of the fields outside a oneof of all Protobuf messages that are not nested.
func TopLevelFields(t schemas.Type, text string) ([]string, error) {
	o, err := read(t, text)
	return o.topLevel, err
}

// without returns tags in their order, without repetitions and without the removed ones.
func without(tags, removed []string) (kept []string) {
	seen := map[string]bool{}
	for _, tag := range removed {
		seen[tag] = true
	}
	for _, tag := range tags {
		if !seen[tag] {
			kept = append(kept, tag)
		}
		seen[tag] = true
	}
	return kept
}
