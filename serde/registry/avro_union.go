package registry

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/avro"

	model "barnabas/internal/formats/schemas/avro"
	"barnabas/internal/formats/schemas/limits"
)

const (
	// maxAvroDepth is also the limit of the Avro library.
	maxAvroDepth = 1000
	// maxAvroSteps bounds the values that are visited for one record, in all branches that are tried.
	maxAvroSteps = 16 * limits.Values
)

// unionSchema encodes Go values for a schema that can have a choice: a union with several branches besides
// null. The branch that the Avro library takes can drop a part of the value, and depends on the
// library's release. So unionSchema encodes the types around and inside such unions, and leaves the library
// the scalars and the parts without a choice; avro_stable.go has two exceptions. It is safe for concurrent use.
type unionSchema struct {
	root *model.Node
	// hasChoice has the types that are or contain a choice.
	hasChoice map[*model.Node]bool
	// compiled has an *avro.Schema for a *model.Node, and structs the structFields of a reflect.Type.
	// static has the result of isStatic for a reflect.Type. The schema and the program's types bound them.
	compiled, structs, static sync.Map
}

func newUnionSchema(root *model.Node) *unionSchema {
	parents := map[*model.Node][]*model.Node{root: nil}
	var marked []*model.Node
	for queue := []*model.Node{root}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if _, nullable := n.Index("null"); len(n.Branches) > 2 || (len(n.Branches) == 2 && !nullable) {
			marked = append(marked, n)
		}
		for _, child := range childrenOf(n) {
			if _, seen := parents[child]; !seen {
				queue = append(queue, child)
			}
			parents[child] = append(parents[child], n)
		}
	}
	s := &unionSchema{root: root, hasChoice: map[*model.Node]bool{}}
	for ; len(marked) > 0; marked = marked[1:] {
		if n := marked[0]; !s.hasChoice[n] {
			s.hasChoice[n] = true
			marked = append(marked, parents[n]...)
		}
	}
	return s
}

func childrenOf(n *model.Node) []*model.Node {
	if n.Element != nil {
		return []*model.Node{n.Element}
	}
	children := slices.Clone(n.Branches)
	for _, f := range n.Fields {
		children = append(children, f.Type)
	}
	return children
}

func (s *unionSchema) compile(n *model.Node) (*avro.Schema, error) {
	if compiled, ok := s.compiled.Load(n); ok {
		return compiled.(*avro.Schema), nil
	}
	compiled, err := compileAvroType(n)
	if err == nil {
		s.compiled.Store(n, compiled)
	}
	return compiled, err
}

// ambiguousError is returned, beside a valid encoding, for a value that fits several branches exactly.
type ambiguousError struct{ error }

// append appends the encoding of the value that v points to.
func (s *unionSchema) append(dst []byte, v any) ([]byte, error) {
	e := unionEncoder{unionSchema: s}
	out, f, err := e.value(dst, s.root, reflect.ValueOf(v).Elem())
	err = cmp.Or(e.exhausted, err)
	if err == nil && f.ambiguous != nil {
		err = ambiguousError{error: f.ambiguous}
	}
	return out, err
}

// unionEncoder encodes one record.
type unionEncoder struct {
	*unionSchema
	depth, steps int
	// comparing counts the enclosing unions whose branches are being compared.
	comparing int
	exhausted error
	// chosen keeps the results of inner unions, which each branch of an outer one would compute again.
	chosen map[unionValue]attempt
}

// unionValue identifies a map or an addressable struct as the value of a union.
type unionValue struct {
	union   *model.Node
	goType  reflect.Type
	address uintptr
}

// attempt is the encoding of a value as a branch, with the branch's index.
type attempt struct {
	branch *model.Node
	data   []byte
	fit    fit
	err    error
}

func (e *unionEncoder) value(dst []byte, n *model.Node, v reflect.Value) ([]byte, fit, error) {
	e.steps++
	e.depth++
	defer func() { e.depth-- }()
	if e.depth > maxAvroDepth || e.steps > maxAvroSteps {
		e.exhausted = fmt.Errorf("the value nests more than %d levels, or matching it to its unions takes more than %d steps", maxAvroDepth, maxAvroSteps)
	}
	switch {
	case e.exhausted != nil:
		return nil, fit{}, e.exhausted
	case e.comparing == 0 && e.canDelegate(n, v):
	case n.Kind == model.Union:
		a := e.union(n, v)
		return append(dst, a.data...), a.fit, a.err
	case n.Kind == model.Record:
		return e.record(dst, n, indirect(v))
	case n.Element != nil:
		return e.collection(dst, n, indirect(v))
	case isHidden(v):
		return nil, fit{}, mismatch(n, v)
	}
	return e.delegate(dst, n, v)
}

// canDelegate reports whether the Avro library can encode all of v.
func (s *unionSchema) canDelegate(n *model.Node, v reflect.Value) bool {
	return !s.hasChoice[n] && !isHidden(v) && !s.needsOwnEncoding(n, v, 0)
}

// isHidden reports whether v is an embedded struct of an unexported type, of which only the fields can be read.
func isHidden(v reflect.Value) bool { return v.IsValid() && !v.CanInterface() }

// delegate encodes a value with the Avro library.
func (e *unionEncoder) delegate(dst []byte, n *model.Node, v reflect.Value) ([]byte, fit, error) {
	schema, err := e.compile(n)
	if err != nil {
		return nil, fit{}, err
	}
	var value any
	switch inner := indirect(v); {
	case (n.Kind == model.String || n.Kind == model.Enum) && hasTextMethodOnlyByPointer(inner):
		var ok bool
		value, ok = withoutPointerMethods(inner)
		if !ok {
			return nil, fit{}, mismatch(n, inner)
		}
	case v.CanAddr():
		value = v.Addr().Interface() // for methods with a pointer receiver
	case v.IsValid():
		value = v.Interface()
	}
	out, err := schema.AppendEncode(dst, value)
	if err != nil || e.comparing == 0 {
		return out, fit{}, err
	}
	var decoded any
	_, err = schema.Decode(out[len(dst):], &decoded)
	return out, scalarFit(indirect(v), reflect.ValueOf(decoded)), err
}

func (e *unionEncoder) try(n *model.Node, i int, v reflect.Value) attempt {
	data, f, err := e.value(binary.AppendVarint(nil, int64(i)), n.Branches[i], v)
	return attempt{branch: n.Branches[i], data: data, fit: f, err: err}
}

func (e *unionEncoder) union(n *model.Node, v reflect.Value) attempt {
	inner := indirect(v)
	if i, nullable := n.Index("null"); nullable && isNil(inner) {
		return attempt{data: binary.AppendVarint(nil, int64(i))}
	}
	key := unionValue{union: n}
	switch {
	case e.comparing == 0:
		return e.taggedOrBare(n, v)
	case inner.Kind() == reflect.Map:
		key.address = inner.Pointer()
	case inner.Kind() == reflect.Struct && inner.CanAddr():
		key.address = inner.Addr().Pointer()
	default:
		return e.taggedOrBare(n, v)
	}
	key.goType = inner.Type()
	a, known := e.chosen[key]
	if !known {
		a = e.taggedOrBare(n, v)
		a.err = sealed(a.err)
		a.fit.ambiguous = sealed(a.fit.ambiguous)
		if e.chosen == nil {
			e.chosen = map[unionValue]attempt{}
		}
		e.chosen[key] = a
	}
	return a
}

// sealed wraps an error that is returned several times, because limits.At extends a path in place.
func sealed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w", err)
}

func (e *unionEncoder) taggedOrBare(n *model.Node, v reflect.Value) attempt {
	i, content := taggedBranch(n, indirect(v))
	if i < 0 {
		return e.choose(n, v)
	}
	tagged := e.try(n, i, content)
	if tagged.err == nil {
		return tagged
	}
	// The key may be a field or a map's key that only looks like a tag.
	if bare := e.choose(n, v); bare.err == nil && bare.fit.lost == 0 {
		return bare
	}
	return tagged
}

// taggedBranch returns the branch that the only key of a map names, and its value, or -1.
func taggedBranch(n *model.Node, v reflect.Value) (int, reflect.Value) {
	if !isStringMap(v) || v.Len() != 1 {
		return -1, v
	}
	key := v.MapKeys()[0]
	if i, found := n.Index(key.String()); found {
		return i, v.MapIndex(key)
	}
	match := -1
	for i, b := range n.Branches {
		if key.String() != model.ShortName(b.Name) && key.String() != b.Kind.String()+"."+b.Property("logicalType") {
			continue
		}
		if match >= 0 {
			return -1, v
		}
		match = i
	}
	return match, v.MapIndex(key)
}

// choose returns the branch that fits a value best. Among equals it is the one of the value's Go
// kind, or else the first.
func (e *unionEncoder) choose(n *model.Node, v reflect.Value) attempt {
	if i := slices.IndexFunc(n.Branches, isNotNull); i >= 0 && e.comparing == 0 && !e.hasChoice[n] {
		return e.try(n, i, v)
	}
	e.comparing++
	defer func() { e.comparing-- }()
	inner := indirect(v)
	named := branchNamedAs(n, inner)
	var best attempt
	if named >= 0 {
		best = e.try(n, named, v)
		if best.err == nil && best.fit.lost == 0 {
			return best
		}
	}
	var rival *model.Node
	for i, branch := range n.Branches {
		if i == named || (branch.Kind == model.Null && len(n.Branches) > 1) {
			continue
		}
		a := e.try(n, i, v)
		switch order := a.fit.compare(best.fit); {
		case best.branch == nil, a.err == nil && (best.err != nil || order < 0):
			best = a
			rival = nil
		case a.err == nil && order == 0 && branch.Kind == kindOf(inner):
			rival = best.branch
			best = a
		case a.err == nil && order == 0:
			rival = branch
		case best.err != nil:
			best.err = fmt.Errorf("no branch of the union fits; as %s: %w", branch.Name, a.err)
		}
	}
	if best.branch == nil {
		best.err = errors.New("the union has no branches")
	}
	if rival != nil && best.fit.exact() && canHoldTag(v) {
		best.fit.ambiguous = fmt.Errorf("the value fits the branches %s and %s of a union; name one, as in map[string]any{%q: value}, or pass the record on with GenericAvro",
			best.branch.Name, rival.Name, best.branch.Name)
	}
	return best
}

func isNotNull(n *model.Node) bool { return n.Kind != model.Null }

// canHoldTag reports whether the program could put the tagged form in the place of v.
func canHoldTag(v reflect.Value) bool {
	return v.Kind() == reflect.Interface || (v.IsValid() && v.Type() == reflect.TypeFor[map[string]any]())
}

// branchNamedAs returns the record that has the name of a struct's type, or -1.
func branchNamedAs(n *model.Node, v reflect.Value) int {
	if v.Kind() != reflect.Struct {
		return -1
	}
	return slices.IndexFunc(n.Branches, func(b *model.Node) bool {
		return b.Kind == model.Record && model.ShortName(b.Name) == v.Type().Name()
	})
}

func mismatch(n *model.Node, v reflect.Value) error {
	if !v.IsValid() {
		return fmt.Errorf("nil cannot be written as the Avro type %s", n.Name)
	}
	return fmt.Errorf("%s cannot be written as the Avro type %s", v.Type(), n.Name)
}

func (e *unionEncoder) record(dst []byte, n *model.Node, v reflect.Value) (_ []byte, total fit, err error) {
	var members recordMembers
	switch {
	case isStringMap(v):
		members = mapMembers(n, v)
	case v.Kind() == reflect.Struct:
		members, err = e.fieldsOf(v.Type()).members(n, v)
	default:
		err = mismatch(n, v)
	}
	if err != nil {
		return nil, total, err
	}
	total = members.fit
	for i, field := range n.Fields {
		var f fit
		if member := members.values[i]; member.IsValid() {
			dst, f, err = e.value(dst, field.Type, member)
		} else {
			dst, err = appendDefault(dst, field)
		}
		if err != nil {
			return nil, total, limits.At(field.Name, err)
		}
		total.add(field.Name, f)
	}
	return dst, total, nil
}

// appendDefault appends the value of a field that a map lacks. As in the Avro library, a union that
// starts with null needs no default.
func appendDefault(dst []byte, f *model.Field) ([]byte, error) {
	if data, ok := f.DefaultBinary(); ok {
		return append(dst, data...), nil
	}
	if i, nullable := f.Type.Index("null"); nullable && i == 0 && f.Type.Kind == model.Union {
		return append(dst, 0), nil
	}
	return nil, errors.New("missing, and the field has no default")
}

func (e *unionEncoder) collection(dst []byte, n *model.Node, v reflect.Value) (_ []byte, total fit, err error) {
	isList := v.Kind() == reflect.Slice || v.Kind() == reflect.Array
	if (n.Kind == model.Array && !isList) || (n.Kind == model.Map && !isStringMap(v)) {
		return nil, total, mismatch(n, v)
	}
	total.converted = kindOf(v) == model.Bytes
	if v.Len() > 0 {
		dst = binary.AppendVarint(dst, int64(v.Len()))
	}
	for key, item := range v.Seq2() {
		if n.Kind == model.Map {
			dst = model.AppendBytes(dst, key.String())
		}
		if n.Kind == model.Map && e.comparing == 0 && !e.hasChoice[n] {
			item = addressableCopy(item) // as if the library wrote the map
		}
		var f fit
		dst, f, err = e.value(dst, n.Element, item)
		if err != nil {
			return nil, total, err
		}
		total.add("[]", f)
	}
	return append(dst, 0), total, nil
}
