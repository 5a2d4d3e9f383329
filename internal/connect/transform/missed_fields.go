package transform

// MaskField and ReplaceField change only the fields at the top level. If one that they are to hide is not
// there but deeper, as in a change event that was not unwrapped, its value would be published.

import (
	"context"
	"fmt"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
)

// maxMissed bounds the values of one record that are followed through later transforms.
const maxMissed = 64

// hider is a rewriter that hides fields by their names.
type hider interface {
	rewriter
	// hides returns the key that lists the names, and the names.
	hides() (key string, names []string)
}

func (m *maskField) hides() (string, []string)    { return "fields", m.names }
func (t *replaceField) hides() (string, []string) { return "exclude", t.exclude }

// hiding applies a hider to keys or to values, and notes the values that it misses.
type hiding struct {
	confine.Harmless
	hider
	part         func(*connect.Record) *connect.Value
	nestedFields string
	missed       []missedField // of the last record
}

func keyOfRecord(r *connect.Record) *connect.Value   { return &r.Key }
func valueOfRecord(r *connect.Record) *connect.Value { return &r.Value }

// missedField is a value that a name of the list has not reached.
type missedField struct {
	listed string // as the list has it
	name   string // of the field
	value  connect.Value
	// inText says that value is JSON text with such a field, as the documents in MongoDB's change events are.
	inText bool
}

func (h *hiding) Define(k *connect.Keys) {
	h.hider.Define(k)
	key, _ := h.hides()
	k.String(&h.nestedFields, "nested.fields", "fail", "What happens if a name in "+key+" is not a field of the top level but of a nested one, "+
		"where the transform does not hide it: the task fails, or keeps the value.").OneOf("fail", "keep").Importance("LOW")
}

func (h *hiding) ReportChanges(to *codec.Changes) { reportChanges(h.hider, to) }

func (h *hiding) Apply(_ context.Context, r *connect.Record) (bool, error) {
	clear(h.missed)
	h.missed = h.missed[:0]
	part := h.part(r)
	_, names := h.hides()
	for _, name := range names {
		if _, found := part.Get(name); !found && h.nestedFields == "fail" {
			h.search(*part, name)
		}
	}
	return apply(h.hider, r, part)
}

// search notes the values that a name means below the top level. A name with dots is taken for a path.
func (h *hiding) search(top connect.Value, listed string) {
	if _, last, isPath := strings.CutLast(listed, "."); isPath {
		if v := userValueAt(top, listed); !isBlank(v) {
			h.missed = append(h.missed, missedField{listed: listed, name: last, value: v})
			return
		}
	}
	anyField(top, "", func(name string, v connect.Value) bool {
		switch {
		case isBlank(v):
		case name == listed:
			h.missed = append(h.missed, missedField{listed: listed, name: listed, value: v})
		case v.Type() == connect.String && hasJSONMember(v.Text(), listed):
			h.missed = append(h.missed, missedField{listed: listed, name: listed, value: v, inText: true})
		}
		return len(h.missed) >= maxMissed
	})
}

// CheckResult fails if a record still has a value that the last Apply has missed. The worker calls it
// after all transforms, because a later one may remove or mask that value. The error is Fatal: skipping
// would lose every record that has the field.
func (h *hiding) CheckResult(r *connect.Record) error {
	for _, missed := range h.missed {
		if !anyField(*h.part(r), "", missed.isIn) {
			continue
		}
		key, _ := h.hides()
		return connect.Fatal(fmt.Errorf("%s names %q, which this record has only in a nested field, so its value would be published; "+
			"put ExtractNewRecordState, ExtractNewDocumentState or Flatten before this transform, hide the column in the source, "+
			"or set the transform's nested.fields=keep", key, missed.listed))
	}
	return nil
}

// isIn reports whether a field has the missed value, which later transforms may have moved, renamed or cast.
func (m missedField) isIn(name string, v connect.Value) bool {
	switch {
	case isBlank(v):
		return false
	case v.Type() == connect.String && v.Equal(m.value):
		return true
	case !strings.HasSuffix(name, m.name): // Flatten puts a path before the name
		return false
	case v.Type() != m.value.Type():
		return true
	case m.inText:
		return strings.Contains(m.value.Text(), v.Text())
	}
	return v.Equal(m.value)
}

// userValueAt returns the value at a path with dots, or null if that is metadata.
func userValueAt(v connect.Value, path string) connect.Value {
	name := ""
	for step := range strings.SplitSeq(path, ".") {
		if isMetadata(name, v) && step != statementField {
			return connect.Value{}
		}
		v, _ = v.Get(step)
		name = step
	}
	return v
}

// anyField reports whether visit returns true for v or a value within it, other than metadata. An element has the name of its array.
func anyField(v connect.Value, name string, visit func(name string, v connect.Value) bool) bool {
	if isMetadata(name, v) {
		statement, _ := v.Get(statementField)
		return visit(statementField, statement)
	}
	if visit(name, v) {
		return true
	}
	if v.IsNull() || v.Type() < connect.Array {
		return false
	}
	elements := v.Elements()
	for i, element := range elements {
		switch {
		case v.Type() == connect.Struct:
			name = v.Schema().Fields()[i].Name
		case v.Type() == connect.Map && i%2 == 0:
			name, _ = keyText(element)
			continue
		}
		if anyField(element, name, visit) {
			return true
		}
	}
	return false
}

// isBlank reports whether a value is null, or is what MaskField makes of one by default.
func isBlank(v connect.Value) bool {
	switch t := v.Type(); {
	case v.IsNull():
		return true
	case t <= connect.Int64:
		return v.Int() == 0
	case t <= connect.Float64:
		return v.Float() == 0
	case t == connect.Boolean:
		return !v.Bool()
	case t <= connect.Bytes:
		return v.Text() == ""
	}
	return v.Len() == 0
}

// hasJSONMember reports whether a text looks like a JSON object that has a member of that name which is not null.
func hasJSONMember(text, name string) bool {
	if !strings.HasPrefix(text, "{") || name == "" {
		return false
	}
	for {
		before, after, found := strings.Cut(text, name)
		if !found {
			return false
		}
		rest, isQuoted := strings.CutPrefix(after, `"`)
		value, isMember := strings.CutPrefix(strings.TrimSpace(rest), ":")
		if strings.HasSuffix(before, `"`) && isQuoted && isMember && !strings.HasPrefix(strings.TrimSpace(value), "null") {
			return true
		}
		text = after
	}
}
