package tags

import (
	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
)

const tagsMember = "confluent:tags"

// document is a schema in JSON with the places in it.
type document struct {
	*outline
	root    jsontree.Value
	objects map[jsontree.ID]*place
}

func parseDocument(o *outline, text string) (*document, error) {
	root, err := jsontree.ParseSchema(text)
	d := &document{outline: o, root: root, objects: map[jsontree.ID]*place{}}
	o.print = func() string { return string(d.appendValue(nil, root)) }
	return d, err
}

func (d *document) placeOf(object jsontree.Value) *place {
	p := d.objects[object.ID()]
	if p == nil {
		p = &place{}
		for _, tag := range object.Get(tagsMember).Items() {
			p.tags = append(p.tags, tag.Text())
		}
		d.objects[object.ID()] = p
	}
	return p
}

func (d *document) appendValue(dst []byte, v jsontree.Value) []byte {
	switch v.Kind() {
	case jsontree.Array:
		dst = append(dst, '[')
		for i, item := range v.Items() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = d.appendValue(dst, item)
		}
		return append(dst, ']')
	case jsontree.Object:
		return d.appendObject(dst, v)
	}
	return jsontree.Append(dst, v, 0)
}

func (d *document) appendObject(dst []byte, v jsontree.Value) []byte {
	p := d.objects[v.ID()]
	changed := p != nil && p.changed
	dst = append(dst, '{')
	for name, member := range v.Members() {
		if changed && name == tagsMember {
			dst = appendTags(dst, p.tags)
		} else {
			dst = d.appendValue(jsontree.AppendKey(dst, name), member)
		}
	}
	if changed && v.Get(tagsMember) == nil {
		dst = appendTags(dst, p.tags)
	}
	return append(dst, '}')
}

// appendTags writes the member with the tags, unless there are none.
func appendTags(dst []byte, tags []string) []byte {
	if len(tags) == 0 {
		return dst
	}
	dst = append(jsontree.AppendKey(dst, tagsMember), '[')
	for i, tag := range tags {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = jsonstring.Append(dst, tag)
	}
	return append(dst, ']')
}
