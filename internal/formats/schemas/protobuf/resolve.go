package protobuf

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/sorting"
)

// symbol is a declaration that a name can mean.
type symbol struct {
	kind   elementKind // a field is an extension
	linked string      // its full name in the descriptor
	path   string      // of its file; empty for the file being resolved
}

// symbols holds declarations by the full name that their source gives them.
type symbols map[string]symbol

func (s symbols) addFile(file protoreflect.FileDescriptor) {
	add := func(name protoreflect.FullName, kind elementKind, d protoreflect.Descriptor) {
		s[string(name)] = symbol{kind: kind, linked: string(d.FullName()), path: file.Path()}
	}
	eachScope(file, func(d scope) {
		if _, ok := d.(protoreflect.MessageDescriptor); ok {
			add(d.FullName(), messageElement, d)
		}
		for _, x := range items(d.Extensions()) {
			add(x.FullName(), fieldElement, x)
		}
		for _, e := range items(d.Enums()) {
			name := e.FullName()
			if isSynthetic(d.Name()) {
				name = protoreflect.FullName(strings.TrimSuffix(string(d.FullName()), syntheticSuffix))
			}
			add(name, enumElement, e)
			for _, v := range items(e.Values()) {
				add(v.FullName(), valueElement, v)
			}
		}
	})
}

func (s symbols) addOutline(o *outline) {
	o.walk("", func(e *element, scope string) {
		switch e.kind {
		case messageElement, groupElement:
			s[scope] = symbol{kind: messageElement, linked: scope}
		case enumElement:
			s[qualify(scope, e.name)] = symbol{kind: enumElement, linked: qualify(scope, e.name)}
		case extendElement:
			for _, f := range e.all(fieldElement) {
				s[qualify(scope, f.name)] = symbol{kind: fieldElement, linked: qualify(scope, f.name)}
			}
		}
	})
}

// resolve searches tables for a name from the innermost scope outward, and returns its full name.
func resolve(name, scope string, kinds []elementKind, tables ...symbols) (string, symbol, bool) {
	if full, ok := strings.CutPrefix(name, "."); ok {
		name = full
		scope = ""
	}
	for {
		full := qualify(scope, name)
		for _, table := range tables {
			if s, ok := table[full]; ok && slices.Contains(kinds, s.kind) {
				return full, s, true
			}
		}
		if scope == "" {
			return "", symbol{}, false
		}
		scope = scope[:max(strings.LastIndexByte(scope, '.'), 0)]
	}
}

// resolver resolves the names of one outline.
type resolver struct {
	*compiler
	outline *outline
	own     symbols
	visible map[string]bool // the paths whose declarations protoc lets the file use
}

// newResolver loads the imports of o that exist.
func (c *compiler) newResolver(o *outline) (*resolver, error) {
	r := &resolver{compiler: c, outline: o, own: symbols{}, visible: map[string]bool{"": true}}
	r.own.addOutline(o)
	for _, e := range o.all(importElement) {
		if !c.exists(e.name) {
			continue
		}
		file, err := c.load(e.name)
		if err != nil {
			return nil, err
		}
		r.show(file)
	}
	return r, nil
}

func (c *compiler) exists(path string) bool {
	_, given := c.sources[path]
	return given || path == mainPath || standardFile(path) != nil || builtinText(path) != ""
}

func (r *resolver) show(file protoreflect.FileDescriptor) {
	if r.visible[file.Path()] {
		return
	}
	r.visible[file.Path()] = true
	for _, i := range items(file.Imports()) {
		if i.IsPublic {
			r.show(i.FileDescriptor)
		}
	}
}

func (r *resolver) findType(name, scope string) (string, symbol, bool) {
	return resolve(name, scope, []elementKind{messageElement, enumElement}, r.own, r.declared)
}

// findExtension resolves a part of an option's path.
func (r *resolver) findExtension(name, scope string) (string, bool) {
	full, s, ok := resolve(name, scope, []elementKind{fieldElement}, r.own, r.declared)
	return full, ok && r.visible[s.path]
}

// eachType visits the names of messages and enums that the outline uses.
func (r *resolver) eachType(visit func(e *element, t *typeRef, scope string)) {
	r.outline.walk("", func(e *element, scope string) {
		for i := range e.types {
			if !isScalar(e.types[i].name) {
				visit(e, &e.types[i], scope)
			}
		}
	})
}

// addImports imports the files of types that the outline uses without an import.
// Confluent's registry finds a type in any reference and any built-in file.
func (r *resolver) addImports() (err error) {
	r.eachType(func(_ *element, t *typeRef, scope string) {
		_, s, ok := r.findType(t.name, scope)
		if !ok {
			_, s, ok = resolve(t.name, scope, []elementKind{messageElement, enumElement}, r.unimported())
		}
		if file, known := r.files[s.path]; !ok || r.visible[s.path] || (known && file == nil) || err != nil {
			return
		}
		file, loadErr := r.load(s.path)
		if loadErr != nil {
			err = loadErr
			return
		}
		r.show(file)
		r.outline.children = append(r.outline.children, &element{kind: importElement, name: s.path})
	})
	return err
}

// unimported returns the types of all references in text and of all built-in files.
func (c *compiler) unimported() symbols {
	if c.available != nil {
		return c.available
	}
	c.available = symbols{}
	add := func(path, text string) {
		o, err := parseOutline(text)
		if err != nil {
			return // it is reported if the file is imported
		}
		own := symbols{}
		own.addOutline(o)
		for name, s := range own {
			s.path = path
			c.available[name] = s
		}
	}
	for _, path := range builtinPaths() {
		if file := standardFile(path); file != nil {
			c.available.addFile(file)
		} else {
			add(path, builtinText(path))
		}
	}
	for _, path := range sorting.Keys(c.sources) {
		add(path, c.sources[path])
	}
	return c.available
}
