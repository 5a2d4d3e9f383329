package sink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// The values of namespace.mapper.
const (
	defaultMapper   = sinkPackage + "namespace.mapping.DefaultNamespaceMapper"
	fieldPathMapper = sinkPackage + "namespace.mapping.FieldPathNamespaceMapper"
)

// MongoDB's limits, in bytes.
const (
	maxDatabaseName = 63
	maxNamespace    = 255
)

type namespace struct{ database, collection string }

func (n namespace) String() string { return n.database + "." + n.collection }

func (n namespace) check() error {
	switch {
	case n.database == "" || len(n.database) > maxDatabaseName || strings.ContainsAny(n.database, "/\\. \"$\x00") || !utf8.ValidString(n.database):
		return fmt.Errorf("%.80q is not a valid name for a database", n.database)
	case n.collection == "" || n.collection[0] == '.' || len(n.database)+1+len(n.collection) > maxNamespace ||
		strings.ContainsAny(n.collection, "$\x00") || !utf8.ValidString(n.collection):
		return fmt.Errorf("%.80q is not a valid name for a collection", n.collection)
	case strings.HasPrefix(n.collection, "system."):
		return fmt.Errorf("%.80q is reserved for the server's own collections", n.collection)
	}
	return nil
}

// namespaceFields holds the paths of the fields that name a database or a collection. At most one is set.
type namespaceFields struct{ key, value string }

// route returns the namespace of a record. Its names may share the memory of the draft.
func (p *plan) route(d *draft) (namespace, error) {
	n := namespace{database: p.database, collection: cmp.Or(p.collection, d.record.Topic)}
	if p.mapper == defaultMapper {
		return n, nil
	}
	var databaseErr, collectionErr error
	n.database, databaseErr = p.nameFrom(d, p.databaseField, n.database)
	n.collection, collectionErr = p.nameFrom(d, p.collectionField, n.collection)
	if err := errors.Join(databaseErr, collectionErr); err != nil {
		return n, err
	}
	internal := func(name string) bool { return strings.EqualFold(name, n.database) }
	if n.database != p.database && slices.ContainsFunc([]string{"admin", "config", "local"}, internal) {
		return n, fmt.Errorf("a record may not choose the server's own database %q", n.database)
	}
	return n, n.check()
}

func (p *plan) nameFrom(d *draft, fields namespaceFields, fallback string) (name string, err error) {
	path := cmp.Or(fields.key, fields.value)
	if path == "" {
		return fallback, nil
	}
	source := d.value
	if fields.key != "" {
		source, err = d.key()
		if err != nil {
			return "", err
		}
	}
	if name, ok := lookUp(source, path).text(); ok {
		return name, nil
	}
	if p.strictMapper {
		return "", fmt.Errorf("the field %s, which names the namespace, is missing or not a string", path)
	}
	return fallback, nil
}

// lookUp follows a dotted path. A field whose name is the whole path takes precedence.
func lookUp(source document, path string) value {
	v := source.get(path)
	if first, rest, nested := strings.Cut(path, "."); v.missing() && nested {
		return lookUp(source.get(first).document(), rest)
	}
	return v
}
