package jsonschema

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

type draft int

const (
	draft4    draft = 4
	draft6    draft = 6
	draft7    draft = 7 // the default
	draft2019 draft = 2019
	draft2020 draft = 2020
)

// maxURIBytes bounds an identifier, which the schemas inside it inherit.
const maxURIBytes = 1000

func draftOf(uri string, inherited draft) draft {
	switch {
	case strings.Contains(uri, "draft-04"):
		return draft4
	case strings.Contains(uri, "draft-06"):
		return draft6
	case strings.Contains(uri, "draft-07"):
		return draft7
	case strings.Contains(uri, "2019-09"):
		return draft2019
	case strings.Contains(uri, "2020-12"):
		return draft2020
	}
	return inherited
}

// dialectOf returns the draft that Confluent takes $schema for. It knows only the exact URIs.
func dialectOf(uri string) draft {
	uri = strings.Replace(strings.TrimSuffix(uri, "#"), "https://", "http://", 1)
	switch {
	case uri == "http://json-schema.org/schema":
		return draft4
	case strings.HasPrefix(uri, "http://json-schema.org/") && strings.HasSuffix(uri, "/schema"):
		return draftOf(uri, draft7)
	}
	return draft7
}

// resource is a document, or a subschema with an identifier of its own.
type resource struct {
	root     jsontree.Value
	uri      *url.URL
	draft    draft
	document string // the name of the reference; empty for the schema itself
	anchors  map[string]jsontree.Value
	dynamic  map[string]jsontree.Value // the dynamic anchors; "" is $recursiveAnchor
	outer    *resource                 // nil for a document
}

// resolver finds the targets of references. URIs are only names to it.
type resolver struct {
	byURI    map[string]*resource
	byName   map[string]*resource // the references, by the names that they were given
	owners   map[jsontree.ID]*resource
	dynamic  map[string]int // how many resources declare each dynamic anchor
	children map[jsontree.ID]map[string]jsontree.Value
	// strayIDs has the identifiers anywhere in a document, for resolveLoosely.
	strayIDs map[*resource]map[string]jsontree.Value
}

func newResolver() resolver {
	return resolver{
		byURI: map[string]*resource{}, byName: map[string]*resource{}, owners: map[jsontree.ID]*resource{}, dynamic: map[string]int{},
		children: map[jsontree.ID]map[string]jsontree.Value{}, strayIDs: map[*resource]map[string]jsontree.Value{},
	}
}

// join resolves ref against base, and splits off its fragment.
func join(base *url.URL, ref string) (*url.URL, string, error) {
	if len(ref) > maxURIBytes {
		return nil, "", fmt.Errorf("the URI %s is longer than %d bytes", limits.Quote(ref), maxURIBytes)
	}
	ref, fragment, _ := strings.Cut(ref, "#")
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		fragment = unescaped
	}
	if ref == "" {
		return base, fragment, nil
	}
	u, err := url.Parse(ref)
	if err != nil { // such as "a b:c", which can still be the name of a reference
		u = &url.URL{Path: ref}
	}
	u = base.ResolveReference(u)
	if len(u.Path) > maxURIBytes {
		return nil, "", fmt.Errorf("a URI resolves to more than %d bytes", maxURIBytes)
	}
	return u, fragment, nil
}

// addDocument indexes a document. One that names no draft takes that of parent.
func (r *resolver) addDocument(name string, root jsontree.Value, parent *resource) (*resource, error) {
	uri, _, err := join(parent.uri, name)
	if err != nil {
		return nil, err
	}
	res := &resource{root: root, uri: uri, document: name, draft: draftOf(root.Get("$schema").Text(), parent.draft), anchors: map[string]jsontree.Value{}}
	r.register(res)
	return res, r.index(root, res)
}

func (r *resolver) register(res *resource) {
	if key := res.uri.String(); r.byURI[key] == nil {
		r.byURI[key] = res
	}
}

// index records the identifiers and anchors in v and its subschemas.
func (r *resolver) index(v jsontree.Value, res *resource) (err error) {
	if v.Kind() != jsontree.Object {
		return nil
	}
	if len(r.owners) >= maxNodes {
		return tooManyNodes()
	}
	res, err = r.identify(v, res)
	if err != nil {
		return err
	}
	r.owners[v.ID()] = res
	for keyword, value := range v.Members() {
		switch keyword {
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
			for _, sub := range value.Members() {
				if err := r.index(sub, res); err != nil {
					return err
				}
			}
		case "allOf", "anyOf", "oneOf", "prefixItems", "items", "additionalItems", "additionalProperties", "contains",
			"propertyNames", "not", "if", "then", "else", "unevaluatedItems", "unevaluatedProperties":
			for _, sub := range value.Items() {
				if err := r.index(sub, res); err != nil {
					return err
				}
			}
			if err := r.index(value, res); err != nil {
				return err
			}
		}
	}
	return nil
}

// identify returns the resource that v belongs to, and records v's anchors in it.
func (r *resolver) identify(v jsontree.Value, res *resource) (*resource, error) {
	id := v.Get("$id")
	isRoot := v.ID() == res.root.ID()
	if res.draft == draft4 {
		id = v.Get("id")
	}
	if id.Kind() == jsontree.String && (res.draft > draft7 || isRoot || v.Get("$ref") == nil) {
		uri, anchor, err := join(res.uri, id.Text())
		if err != nil {
			return nil, err
		}
		if uri != res.uri && !isRoot {
			res = &resource{root: v, outer: res, document: res.document, draft: draftOf(v.Get("$schema").Text(), res.draft), anchors: map[string]jsontree.Value{}}
		}
		res.uri = uri
		res.anchors[anchor] = v
		r.register(res)
	}
	for _, keyword := range [...]string{"$anchor", "$dynamicAnchor"} {
		if anchor := v.Get(keyword); anchor.Kind() == jsontree.String {
			res.anchors[anchor.Text()] = v
		}
	}
	if anchor := v.Get("$dynamicAnchor"); anchor != nil || v.Get("$recursiveAnchor").True() {
		if res.dynamic == nil {
			res.dynamic = map[string]jsontree.Value{}
		}
		if anchor != nil || v.ID() == res.root.ID() {
			res.dynamic[anchor.Text()] = v
			r.dynamic[anchor.Text()]++
		}
	}
	return res, nil
}

// resolve returns the schema that ref names, and the resource that holds it.
func (r *resolver) resolve(from *resource, ref string) (jsontree.Value, *resource, error) {
	uri, fragment, err := join(from.uri, ref)
	if err != nil {
		return nil, nil, err
	}
	res, err := r.resourceOf(from, ref, uri)
	if err != nil {
		return nil, nil, err
	}
	if res != nil {
		if target, owner := r.follow(res, fragment); target != nil {
			return target, owner, nil
		}
	}
	if target, owner := r.resolveLoosely(from, res, ref, fragment); target != nil {
		return target, owner, nil
	}
	if res == nil {
		return nil, nil, fmt.Errorf("%s is neither in the schema nor among its references", limits.Quote(ref))
	}
	return nil, nil, errors.New(limits.Quote(ref) + " points to nothing")
}

// resourceOf returns the resource that ref names before its fragment, or nil.
func (r *resolver) resourceOf(from *resource, ref string, uri *url.URL) (*resource, error) {
	name, _, _ := strings.Cut(ref, "#")
	if name == "" {
		return from, nil
	}
	if res := cmp.Or(r.byName[ref], r.byName[name], r.byURI[uri.String()]); res != nil {
		return res, nil
	}
	text := metaschema(uri.String())
	if text == "" {
		return nil, nil
	}
	document, err := jsontree.ParseSchema(text)
	if err != nil {
		return nil, err
	}
	return r.addDocument(uri.String(), document, from)
}

// follow returns what a pointer or an anchor names in res, or nil.
func (r *resolver) follow(res *resource, fragment string) (jsontree.Value, *resource) {
	pointer, ok := strings.CutPrefix(fragment, "/")
	if !ok && fragment != "" {
		return res.anchors[fragment], res
	}
	target := res.root
	if !ok {
		return target, res
	}
	for token := range strings.SplitSeq(pointer, "/") {
		target = r.child(target, strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~"))
		if target == nil {
			return nil, nil
		}
		if owner := r.owners[target.ID()]; owner != nil {
			res = owner
		}
	}
	return target, res
}

// resolveLoosely finds the targets that Confluent finds and the specification
// does not. res is the resource that ref names, or nil.
func (r *resolver) resolveLoosely(from, res *resource, ref, fragment string) (jsontree.Value, *resource) {
	if res != nil {
		pointer := strings.TrimRight(fragment, "/")
		spellings := []string{pointer, strings.ReplaceAll(pointer, "+", " ")}
		if name, ok := strings.CutPrefix(pointer, "/$defs/"); ok {
			spellings = append(spellings, "/definitions/"+name)
		}
		for _, base := range [...]*resource{res, res.documentRoot()} {
			for _, spelling := range spellings {
				if target, owner := r.follow(base, spelling); target != nil {
					return target, owner
				}
			}
		}
	}
	document := from.documentRoot()
	if r.strayIDs[document] == nil {
		r.strayIDs[document] = map[string]jsontree.Value{}
		collectIDs(document.root, r.strayIDs[document])
	}
	return r.strayIDs[document][strings.TrimSuffix(ref, "#")], document
}

func (res *resource) documentRoot() *resource {
	for res.outer != nil {
		res = res.outer
	}
	return res
}

// collectIDs records the objects in v by their $id or id, also where the specification sees no schema.
func collectIDs(v jsontree.Value, ids map[string]jsontree.Value) {
	for _, item := range v.Items() {
		collectIDs(item, ids)
	}
	for name, member := range v.Members() {
		if (name == "$id" || name == "id") && member.Kind() == jsontree.String {
			ids[strings.TrimSuffix(member.Text(), "#")] = v
		}
		collectIDs(member, ids)
	}
}

// child returns a member or an item. Large containers are indexed on first use.
func (r *resolver) child(v jsontree.Value, token string) jsontree.Value {
	if v.Kind() == jsontree.Object && v.Len() <= 16 {
		return v.Get(token)
	}
	children := r.children[v.ID()]
	if children == nil && v.Len() <= maxNodes {
		children = maps.Collect(v.Members())
		for i, item := range v.Items() {
			children[strconv.Itoa(i)] = item
		}
		r.children[v.ID()] = children
	}
	return children[token]
}
