package avro

// This file decides how each type appears in the readable form, which docs/registry/avro.md describes.

import (
	"math"
	"strconv"
	"time"

	"barnabas/internal/formats/schemas/jsontree"
)

// notation is the way in which a value with a logical type is written.
type notation uint8

const (
	asUnderlying      notation = iota
	asDecimal                  // the schema has the scale
	asBigDecimal               // the bytes hold the number and then its scale
	asVariableDecimal          // Debezium's record of a scale and a number
	asDate
	asTime
	asInstant
	asLocalTimestamp
	asUUID
	asDuration
)

// encodedKey names the only member of an object that holds a value in the binary encoding. Any type
// accepts such an object, and a value that has no other exact form is written as one.
const encodedKey = "$encoded"

// form is what the readable form knows about one type. The zero form is Avro's JSON encoding.
type form struct {
	notation  notation
	unit      time.Duration // of a date, time or timestamp
	scale     int64
	precision int64 // zero if the schema has none

	// bare holds, for a union and each kind of JSON value, the branch that takes such a value without
	// a wrapper, or noBranch or severalBranches.
	bare [jsontree.Object + 1]int32
}

const (
	noBranch        = -1
	severalBranches = -2
)

// forms holds the forms of the unions and the logical types of a schema.
type forms map[*Node]form

func formsOf(root *Node) forms {
	all := forms{}
	for n := range root.all() {
		if n.Kind == Union {
			all[n] = unionForm(n)
		} else if f := logicalForm(n); f.notation != asUnderlying {
			all[n] = f
		}
	}
	return all
}

// logicalForm prefers the specification's annotation to those of Connect and Debezium.
func logicalForm(n *Node) form {
	name := n.Property("logicalType")
	switch {
	case name == "":
		return connectForm(n)
	case name == "decimal":
		return decimalForm(n, n.Source.Get("scale"), n.Source.Get("precision"))
	case name == "big-decimal" && n.Kind == Bytes:
		return form{notation: asBigDecimal}
	case name == "uuid" && (n.Kind == String || n.Size == 16):
		return form{notation: asUUID}
	case name == "duration" && n.Size == 12:
		return form{notation: asDuration}
	}
	return timeForm(n, name)
}

func timeForm(n *Node, logicalType string) form {
	m, kind := timeMeaning(logicalType)
	switch {
	case m.unit == 0 || kind != n.Kind:
		return form{}
	case logicalType == "date":
		return form{notation: asDate, unit: m.unit}
	case m.quantity == "time":
		return form{notation: asTime, unit: m.unit}
	case logicalType[0] == 'l':
		return form{notation: asLocalTimestamp, unit: m.unit}
	}
	return form{notation: asInstant, unit: m.unit}
}

func connectForm(n *Node) form {
	switch n.Property("connect.name") {
	case "org.apache.kafka.connect.data.Decimal":
		parameters := n.Source.Get("connect.parameters")
		if scale := parameters.Get("scale"); scale != nil {
			return decimalForm(n, scale, parameters.Get("connect.decimal.precision"))
		}
	case "org.apache.kafka.connect.data.Date", "io.debezium.time.Date":
		return timeForm(n, "date")
	case "org.apache.kafka.connect.data.Time", "io.debezium.time.Time":
		return timeForm(n, "time-millis")
	case "io.debezium.time.MicroTime":
		return timeForm(n, "time-micros")
	case "io.debezium.time.NanoTime":
		if n.Kind == Long {
			return form{notation: asTime, unit: time.Nanosecond}
		}
	case "org.apache.kafka.connect.data.Timestamp":
		return timeForm(n, "timestamp-millis")
	case "io.debezium.time.Timestamp": // Debezium uses these three for columns without a time zone.
		return timeForm(n, "local-timestamp-millis")
	case "io.debezium.time.MicroTimestamp":
		return timeForm(n, "local-timestamp-micros")
	case "io.debezium.time.NanoTimestamp":
		return timeForm(n, "local-timestamp-nanos")
	}
	if n.Name == "io.debezium.data.VariableScaleDecimal" && len(n.Fields) == 2 &&
		n.Fields[0].Name == "scale" && n.Fields[0].Type.Kind == Int && n.Fields[1].Name == "value" && n.Fields[1].Type.Kind == Bytes {
		return form{notation: asVariableDecimal}
	}
	return form{}
}

// decimalForm takes numbers in quotes too, as Connect writes its parameters. It tolerates a missing
// precision, because the scale alone says what the bytes mean.
func decimalForm(n *Node, scale, precision jsontree.Value) form {
	if n.Kind != Bytes && (n.Kind != Fixed || n.Size == 0) {
		return form{}
	}
	f := form{notation: asDecimal}
	if scale != nil {
		var err error
		f.scale, err = strconv.ParseInt(scale.Text(), 10, 32)
		if err != nil {
			return form{}
		}
	}
	if digits, err := strconv.ParseInt(precision.Text(), 10, 64); err == nil && digits > 0 && digits <= math.MaxInt32 {
		f.precision = digits
	}
	return f
}

// jsonKinds returns the kind of JSON value that is usual for n, and another that n accepts, or Absent.
func jsonKinds(n *Node) (usual, other jsontree.Kind) {
	switch logicalForm(n).notation {
	case asDecimal, asBigDecimal, asVariableDecimal:
		return jsontree.Number, jsontree.String
	case asDate, asTime, asInstant, asLocalTimestamp:
		return jsontree.String, jsontree.Number
	}
	if n.Kind == Float || n.Kind == Double {
		return jsontree.Number, jsontree.String
	}
	return n.Kind.jsonKind(), jsontree.Absent
}

func unionForm(n *Node) form {
	var usual, other [jsontree.Object + 1][]int32
	for i, branch := range n.Branches {
		first, second := jsonKinds(branch)
		usual[first] = append(usual[first], int32(i))
		other[second] = append(other[second], int32(i))
	}
	var f form
	for kind, candidates := range usual {
		if len(candidates) == 0 {
			candidates = other[kind]
		}
		switch len(candidates) {
		case 0:
			f.bare[kind] = noBranch
		case 1:
			f.bare[kind] = candidates[0]
		default:
			f.bare[kind] = severalBranches
		}
	}
	// A record or map needs a wrapper itself if it could be taken for the wrapper of another branch.
	for _, candidates := range usual {
		for _, i := range candidates {
			if len(candidates) > 1 && f.hides(n, n.Branches[i].Name) {
				f.bare[jsontree.Object] = severalBranches
			}
		}
	}
	return f
}

// hides reports whether an object with the one member name is a value of a branch of the union n, and
// so cannot be a wrapper.
func (f form) hides(n *Node, name string) bool {
	i := f.bare[jsontree.Object]
	if i < 0 {
		return false
	}
	_, isField := n.Branches[i].index[name]
	return isField || n.Branches[i].Kind == Map
}
