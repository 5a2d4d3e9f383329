package connect_test

import (
	"errors"
	"testing"

	"barnabas/connect"
)

func TestValuesAreEqualOnlyInTypeAndEveryElement(t *testing.T) {
	values := func() []connect.Value {
		one := connect.Int64Value(1)
		text := connect.StringValue("a")
		return []connect.Value{{}, one, connect.Int64Value(2), connect.Int32Value(1), connect.BoolValue(true), connect.Float64Value(1),
			text, connect.StringValue("b"), connect.BytesValue([]byte("a")), connect.ArrayValue(nil, []connect.Value{text}),
			connect.ArrayValue(nil, []connect.Value{text, one}), connect.ArrayValue(nil, []connect.Value{text, {}}), connect.MapValue(nil, []connect.Value{text, one})}
	}
	for i, v := range values() {
		for j, w := range values() {
			if v.Equal(w) != (i == j) {
				t.Errorf("values %d and %d: Equal is %v", i, j, i != j)
			}
		}
	}
}

func TestSchemasAreEqualOnlyInEveryPart(t *testing.T) {
	text := connect.Primitive(connect.String, false)
	number := connect.Primitive(connect.Int32, false)
	specs := []connect.SchemaSpec{
		{Type: connect.Int64}, {Type: connect.Int32}, {Type: connect.Int32, Optional: true}, {Type: connect.Int32, Name: "n"},
		{Type: connect.Int32, Version: 1}, {Type: connect.Int32, Doc: "d"}, {Type: connect.Int32, Default: connect.Int32Value(0)},
		{Type: connect.Int32, Parameters: []connect.Parameter{{Key: "k"}}}, connect.DecimalSpec(1), connect.DecimalSpec(2),
		{Type: connect.Map, Keys: text, Values: text}, {Type: connect.Map, Keys: number, Values: text}, {Type: connect.Map, Keys: text, Values: number},
		{Type: connect.Struct, Fields: []connect.Field{{Name: "a", Schema: text}}}, {Type: connect.Struct, Fields: []connect.Field{{Name: "b", Schema: text}}},
		{Type: connect.Struct, Fields: []connect.Field{{Name: "a", Schema: number}}},
	}
	for i, a := range specs {
		for j, b := range specs {
			if connect.MustSchema(a).Equal(connect.MustSchema(b)) != (i == j) {
				t.Errorf("schemas %d and %d: Equal is %v", i, j, i != j)
			}
		}
	}
}

func TestSchemaCacheReturnsWhatWasBuiltForThatSchema(t *testing.T) {
	var cache connect.SchemaCache[*connect.Schema]
	a := pointSchema()
	b := pointSchema()
	if _, err := cache.Get(a, func(*connect.Schema) (*connect.Schema, error) { return b, errors.New("failed") }); err == nil {
		t.Error("the failure is lost")
	}
	for i, s := range []*connect.Schema{a, b, a, a, nil, nil, b, b} {
		if got, err := cache.Get(s, func(s *connect.Schema) (*connect.Schema, error) { return s, nil }); got != s || err != nil {
			t.Errorf("call %d has the result of another schema (%v)", i, err)
		}
	}
}

func TestDecimalsAreTwosComplement(t *testing.T) {
	s := connect.MustSchema(connect.DecimalSpec(0))
	for text, want := range map[string]int64{"\x7f": 127, "\x80": -128, "\x00\x80": 128, "\xff\x7f": -129} {
		if got, _ := connect.BytesValue([]byte(text)).As(s).Decimal(); got.Int64() != want {
			t.Errorf("%x is %v", text, got)
		}
	}
}
