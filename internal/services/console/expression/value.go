package expression

import (
	"bytes"
	"errors"
	"reflect"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

// document holds what has been read of the JSON texts of one evaluation.
type document struct {
	meter   meter
	members []span
	// objects keeps those of an ordinary record from being allocated one by one.
	objects [16]object
	used    int
}

// reset begins an evaluation. The values of the last one become invalid.
func (d *document) reset() {
	d.meter = maxCost
	d.members = d.members[:0]
	d.used = 0
}

func (d *document) newObject(text []byte, members []span) *object {
	if d.used == len(d.objects) {
		return &object{document: d, text: text, members: members}
	}
	o := &d.objects[d.used]
	d.used++
	*o = object{document: d, text: text, members: members}
	return o
}

// scan validates a text and returns the members of its outermost object or array.
func (d *document) scan(text []byte) (members []span, valid bool) {
	d.meter.charge(len(text))
	s := scanner{text: text, members: d.members, meter: &d.meter}
	valid = s.scan()
	members = s.members[len(d.members):]
	d.members = s.members
	return members, valid
}

// parse returns the value of a text, or nil if it is not JSON.
func (d *document) parse(text []byte) ref.Val {
	text = text[skipSpace(text, 0):]
	members, valid := d.scan(text)
	switch {
	case !valid:
		return nil
	case text[0] == '{':
		return d.newObject(text, members)
	case text[0] != '[':
		return d.valueOf(bytes.TrimSpace(text))
	}
	elements := make([]ref.Val, len(members))
	for i, m := range members {
		elements[i] = d.valueOf(text[m.start:m.end])
	}
	return types.NewRefValList(types.DefaultTypeAdapter, elements)
}

// valueOf returns the value of valid JSON with no space around it.
func (d *document) valueOf(text []byte) ref.Val {
	d.meter.charge(stepCost)
	switch text[0] {
	case '{':
		return d.newObject(text, nil)
	case '[':
		return d.parse(text)
	case 't':
		return types.True
	case 'f':
		return types.False
	case 'n':
		return types.NullValue
	}
	d.meter.charge(len(text))
	if text[0] == '"' {
		return types.String(unquote(text))
	}
	return numberOf(text)
}

// unquote returns the content of a JSON string. It may share memory with it.
func unquote(quoted []byte) []byte {
	content := quoted[1 : len(quoted)-1]
	if bytes.IndexByte(content, '\\') < 0 {
		return content
	}
	return AppendUnescaped(make([]byte, 0, len(content)), content)
}

// object is a valid JSON object. Of members with the same name, the last counts, as in most parsers.
type object struct {
	*document
	text    []byte
	members []span // nil until they are needed
}

func (o *object) namesAndValues() []span {
	if o.members == nil {
		o.members, _ = o.scan(o.text)
	}
	return o.members
}

func (o *object) Find(key ref.Val) (ref.Val, bool) {
	name, ok := key.(types.String)
	if !ok {
		return nil, false
	}
	text := o.member(string(name))
	if text == nil {
		return nil, false
	}
	return o.valueOf(text), true
}

// member returns the text of a member's value, or nil.
func (o *object) member(name string) []byte {
	members := o.namesAndValues()
	o.meter.charge(len(members))
	for i := len(members) - 2; i >= 0; i -= 2 {
		quoted := o.text[members[i].start:members[i].end]
		// An escape makes a name longer, and most names differ in their first byte.
		if len(quoted)-2 < len(name) || (name != "" && quoted[1] != name[0] && quoted[1] != '\\') {
			continue
		}
		o.meter.charge(len(quoted))
		if string(unquote(quoted)) == name {
			return o.text[members[i+1].start:members[i+1].end]
		}
	}
	return nil
}

// names returns each name once, in the order of the text.
func (o *object) names() traits.Lister {
	var names []ref.Val
	seen := map[ref.Val]bool{}
	members := o.namesAndValues()
	for i := 0; i < len(members); i += 2 {
		o.meter.charge(stepCost)
		name := o.valueOf(o.text[members[i].start:members[i].end])
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	return types.NewRefValList(types.DefaultTypeAdapter, names)
}

func (o *object) Get(key ref.Val) ref.Val {
	if value, found := o.Find(key); found {
		return value
	}
	return types.NewErr("no such key: %v", key)
}

func (o *object) Contains(key ref.Val) ref.Val {
	_, found := o.Find(key)
	return types.Bool(found)
}

func (o *object) ConvertToType(t ref.Type) ref.Val {
	if t == types.TypeType {
		return types.MapType
	}
	return types.NewErr("a map cannot be converted to %s", t.TypeName())
}

func (o *object) Equal(other ref.Val) ref.Val {
	return types.Bool(equality{meter: &o.meter}.holds(o, other))
}

func (o *object) Iterator() traits.Iterator               { return o.names().Iterator() }
func (o *object) Size() ref.Val                           { return o.names().Size() }
func (o *object) Value() any                              { return o }
func (*object) Type() ref.Type                            { return types.MapType }
func (*object) ConvertToNative(reflect.Type) (any, error) { return nil, errors.ErrUnsupported }
