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

	content, selection, address bool
	needless                    bool
	unless                      []condition

	defaults   []string // the texts of values that say the same as absence
	collection bool     // a list or a map
	inner      *Shape   // of the member's object, or of the objects in its list
}

// condition is that a member is given, with one of the values if there are any.
type condition struct {
	name   string
	values []string
}

// Option says what a tag cannot. It applies to the members of one name, at any depth.
type Option func(*member)

// Needless says that the request's path overrides a member.
func Needless(name string) Option {
	return func(m *member) { m.needless = m.needless || m.name == name }
}

// Default gives the value that a member has when it is absent.
func Default(name, value string) Option {
	return func(m *member) {
		if m.name == name {
			m.defaults = append(m.defaults, value)
		}
	}
}

// Also is like the tag of that name.
func Also(name string, others []string) Option {
	return func(m *member) {
		if m.name == name {
			m.addNames(others)
		}
	}
}

// Of returns the shape that a struct type declares. The type must not contain itself.
func Of(t reflect.Type, options ...Option) *Shape {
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
			m.setType(field.Type, options)
		}
		for _, apply := range options {
			apply(&m)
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
		address:   tag.Get("member") == "address",
	}
	m.addNames(strings.FieldsFunc(tag.Get("also"), isComma))
	for _, text := range strings.FieldsFunc(tag.Get("unless"), isComma) {
		other, values, _ := strings.Cut(text, "=")
		m.unless = append(m.unless, condition{name: other, values: strings.FieldsFunc(values, func(c rune) bool { return c == '|' })})
	}
	return m
}

func (m *member) addNames(others []string) {
	for _, other := range others {
		m.also = append(m.also, string(appendLetters(nil, other)))
	}
}

func (m *member) setType(t reflect.Type, options []Option) {
	switch t.Kind() {
	case reflect.Pointer:
		m.setType(t.Elem(), options)
		m.defaults = nil // a pointer tells zero from absence
	case reflect.Bool:
		m.defaults = []string{"false"}
	case reflect.String:
		m.defaults = []string{""}
	case reflect.Int32, reflect.Int64:
		m.defaults = []string{"0"}
	case reflect.Struct:
		m.inner = Of(t, options...)
	case reflect.Map:
		m.collection = true
	case reflect.Slice:
		m.collection = t.Elem().Kind() != reflect.Uint8
		if t.Elem().Kind() == reflect.Struct {
			m.inner = Of(t.Elem(), options...)
		}
	}
}
