package avro

import (
	"encoding/binary"
	"slices"
	"time"

	"barnabas/internal/formats/schemas/limits"
)

const (
	exampleSecond = 1767270600 // 2026-01-01T12:30:00Z
	exampleUUID   = "00000000-0000-4000-8000-000000000000"

	// An example's cost estimates its bytes, and includes the attempts that failed. Beyond
	// detailedExampleCost it leaves out what is optional.
	detailedExampleCost = 16 << 10
	maxExampleCost      = 256 << 10
)

// Example returns a value that AppendFromReadable accepts, as compact JSON. Optional fields, arrays
// and maps are filled, except where a record would contain itself or the example is already long. It
// returns nil if it finds no value of a reasonable size, as for a record that must contain itself.
func (s *Schema) Example() []byte {
	for _, detail := range []int{detailedExampleCost, 0} {
		x := exampler{forms: s.forms(), open: map[*Node]bool{}, detail: detail}
		if !x.value(s.root, 0) {
			continue
		}
		d := decoder{in: Reader{Data: x.out}, end: limits.DataBytes, forms: x.forms}
		if d.value(s.root, 0) == nil {
			return d.out
		}
	}
	return nil
}

// exampler makes up a value in the binary encoding.
type exampler struct {
	forms  forms
	out    []byte
	open   map[*Node]bool // the records that enclose the current value
	cost   int
	detail int // the cost up to which optional parts are filled
}

func (x *exampler) long(n int64) { x.out = binary.AppendVarint(x.out, n) }

// value appends a value of n, or reports false and appends nothing.
func (x *exampler) value(n *Node, depth int) bool {
	if x.open[n] || depth >= limits.Depth || n.Size > (maxExampleCost-x.cost)/6 || x.cost > maxExampleCost {
		x.cost++
		return false
	}
	x.cost += 16 + 6*n.Size
	start := len(x.out)
	ok := true
	switch n.Kind {
	case Record:
		ok = x.record(n, depth+1)
	case Union:
		ok = x.union(n, depth+1)
	case Array, Map:
		x.collection(n, depth+1)
	case Enum:
		ok = len(n.Symbols) > 0
		if ok {
			x.cost += len(n.Symbols[0])
			x.long(0)
		}
	default:
		x.scalar(n, x.forms[n])
	}
	if !ok {
		x.out = x.out[:start]
	}
	return ok
}

func (x *exampler) record(n *Node, depth int) bool {
	if x.forms[n].notation == asVariableDecimal {
		x.out = AppendBytes(append(x.out, 0), "\x00")
		return true
	}
	x.open[n] = true
	defer delete(x.open, n)
	for _, f := range n.Fields {
		x.cost += len(f.Name)
		if !x.value(f.Type, depth) {
			return false
		}
	}
	return true
}

func (x *exampler) union(n *Node, depth int) bool {
	start := len(x.out)
	null, optional := n.index["null"]
	for i, branch := range n.Branches {
		if x.cost > maxExampleCost || (optional && x.cost >= x.detail) {
			break
		}
		x.cost += len(branch.Name)
		x.long(int64(i))
		if branch.Kind != Null && x.value(branch, depth) {
			return true
		}
		x.out = x.out[:start]
	}
	x.long(int64(null))
	return optional
}

func (x *exampler) collection(n *Node, depth int) {
	start := len(x.out)
	x.long(1)
	if n.Kind == Map {
		x.out = AppendBytes(x.out, "key")
	}
	if x.cost >= x.detail || !x.value(n.Element, depth) {
		x.out = x.out[:start]
	}
	x.long(0)
}

func (x *exampler) scalar(n *Node, f form) {
	x.cost += int(min(max(f.scale, 0), maxDecimalDigits))
	switch {
	case f.notation == asDate:
		x.long(exampleSecond / daySeconds)
	case f.notation == asTime:
		x.long(exampleSecond % daySeconds * int64(time.Second/f.unit))
	case f.unit != 0:
		x.long(exampleSecond * int64(time.Second/f.unit))
	case n.Kind == Fixed && f.notation == asUnderlying:
		x.out = append(x.out, slices.Repeat([]byte{'0'}, n.Size)...)
	case n.Kind == Fixed:
		x.out = append(x.out, make([]byte, n.Size)...)
	case f.notation == asUUID:
		x.out = AppendBytes(x.out, exampleUUID)
	case f.notation == asDecimal:
		x.out = AppendBytes(x.out, "\x00")
	case f.notation == asBigDecimal:
		x.out = AppendBytes(x.out, "\x02\x00\x00")
	case n.Kind == Float:
		x.out = AppendFloat(x.out, 0)
	case n.Kind == Double:
		x.out = AppendDouble(x.out, 0)
	case n.Kind != Null:
		x.long(0) // false, zero, or empty
	}
}
