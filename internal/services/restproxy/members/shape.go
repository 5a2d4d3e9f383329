package members

import (
	"encoding/json"
	"reflect"
	"strings"
)

// Shape is the members of an object. It is immutable.
type Shape struct {
	members  []member // at most 64
	payloads []string
}

type member struct {
	name    string
	letters string   // of name
	also    []string // as letters
	except  []string

	content, selection  bool
	unless, unlessValue string

	boolean    bool
	collection bool   // a list or a map
	inner      *Shape // of the member's object, or of the objects in its list
}

// Of returns the shape that a struct type declares. The type must not contain itself.
func Of(t reflect.Type) *Shape {
	s := new(Shape)
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		m := memberOf(name, field.Tag)
		if field.Type == reflect.TypeFor[json.RawMessage]() {
			s.payloads = append(s.payloads, name)
		} else {
			m.setType(field.Type)
		}
		if m.inner != nil {
			s.payloads = append(s.payloads, m.inner.payloads...)
		}
		s.members = append(s.members, m)
	}
	return s
}

// Payloads returns the names of the members, at any depth, that hold the user's own JSON.
func (s *Shape) Payloads() []string { return s.payloads }

func memberOf(name string, tag reflect.StructTag) member {
	isComma := func(c rune) bool { return c == ',' }
	m := member{
		name:      name,
		letters:   string(appendLetters(nil, name)),
		except:    strings.FieldsFunc(tag.Get("except"), isComma),
		content:   tag.Get("member") == "content",
		selection: tag.Get("member") == "selection",
	}
	for _, other := range strings.FieldsFunc(tag.Get("also"), isComma) {
		m.also = append(m.also, string(appendLetters(nil, other)))
	}
	m.unless, m.unlessValue, _ = strings.Cut(tag.Get("unless"), "=")
	return m
}

func (m *member) setType(t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer:
		m.setType(t.Elem())
	case reflect.Bool:
		m.boolean = true
	case reflect.Struct:
		m.inner = Of(t)
	case reflect.Map:
		m.collection = true
	case reflect.Slice:
		m.collection = t.Elem().Kind() != reflect.Uint8
		if t.Elem().Kind() == reflect.Struct {
			m.inner = Of(t.Elem())
		}
	}
}
