package textvalue

import (
	"math/big"
	"testing"

	"barnabas/connect"
)

func typed(spec connect.SchemaSpec, v connect.Value) connect.Value {
	return v.As(connect.MustSchema(spec))
}

func structOf(first, second connect.Value) connect.Value {
	fields := []connect.Field{{Name: `a":,`, Schema: first.Schema()}, {Name: "b", Schema: second.Schema()}}
	return connect.StructValue(connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Fields: fields}), []connect.Value{first, second})
}

func valuesOfEachType() []connect.Value {
	large, _ := new(big.Int).SetString("-123456789012345678901234567890", 10)
	return []connect.Value{
		primitive(connect.Int16Value(-3)),
		primitive(connect.Int64Value(1<<53 + 1)),
		primitive(connect.Float32Value(0.1)),
		primitive(connect.Float64Value(0.1234567890123)),
		primitive(connect.BoolValue(true)),
		primitive(connect.StringValue("2020-01-02")),
		primitive(connect.StringValue(`\n"},`)),
		primitive(connect.StringValue("\n\\n\"")),
		primitive(connect.BytesValue([]byte{0, 255})),
		typed(connect.DecimalSpec(2), connect.BytesValue(connect.AppendUnscaled(nil, large))),
		typed(connect.DecimalSpec(12), connect.BytesValue([]byte{1})),
		typed(connect.LogicalSpec(connect.Date), connect.Int32Value(0)),
		typed(connect.LogicalSpec(connect.Date), connect.Int32Value(-400)),
		typed(connect.LogicalSpec(connect.Time), connect.Int32Value(3_723_004)),
		typed(connect.LogicalSpec(connect.Timestamp), connect.Int64Value(millisPerDay)),
		typed(connect.LogicalSpec(connect.Timestamp), connect.Int64Value(1_700_000_000_123)),
		structOf(primitive(connect.Int32Value(2)), primitive(connect.BytesValue([]byte{7}))),
	}
}

func TestFieldOfALiteralKeepsItsValue(t *testing.T) {
	for _, want := range valuesOfEachType() {
		key := structOf(want, want)
		literal := string(AppendLiteral(nil, key))
		for _, f := range key.Schema().Fields() {
			if got, ok := ParseField(literal, f.Name, f.Schema); !ok || !got.Equal(want) {
				t.Errorf("%s of %s is %s (%t)", f.Name, literal, AppendLiteral(nil, got), ok)
			}
		}
	}
}

func TestFieldOfAnotherTypeIsNotRead(t *testing.T) {
	for _, want := range valuesOfEachType() {
		for _, literal := range []string{`{"b":null}`, `{"b":[1]}`, `{"c":1}`, `{"b":1`, `"b":1}`} {
			if _, ok := ParseField(literal, "b", want.Schema()); ok {
				t.Errorf("%s has a %v", literal, want.Type())
			}
		}
	}
}

func FuzzParseField(f *testing.F) {
	values := valuesOfEachType()
	for _, v := range values {
		f.Add(string(AppendLiteral(nil, structOf(v, v))))
	}
	f.Fuzz(func(t *testing.T, literal string) {
		for _, v := range values {
			if got, ok := ParseField(literal, "b", v.Schema()); ok && (got.IsNull() || got.Schema() != v.Schema()) {
				t.Errorf("%s gives a %v for a %v", literal, got.Type(), v.Type())
			}
		}
	})
}
