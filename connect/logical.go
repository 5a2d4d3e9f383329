package connect

import (
	"fmt"
	"math/big"
	"strconv"
)

// Logical is one of the logical types of Apache Kafka's Connect API. A schema has one by its
// name. Other named types, such as Debezium's, are recognized by Schema.Name.
type Logical uint8

// The logical types, and how their values are stored.
const (
	NoLogical Logical = iota
	Decimal           // Bytes: the unscaled number, big-endian, in two's complement
	Date              // Int32: days since 1970-01-01
	Time              // Int32: milliseconds since midnight
	Timestamp         // Int64: milliseconds since 1970-01-01 UTC
)

// maxScale bounds the digits that printing a decimal can take. PostgreSQL's limit is below it.
const maxScale = 1 << 18

func (l Logical) describe() (name string, t Type) {
	const prefix = "org.apache.kafka.connect.data."
	switch l {
	case Decimal:
		return prefix + "Decimal", Bytes
	case Date:
		return prefix + "Date", Int32
	case Time:
		return prefix + "Time", Int32
	case Timestamp:
		return prefix + "Timestamp", Int64
	}
	return "", NoType
}

// LogicalSpec describes a required Date, Time or Timestamp, or a Decimal of scale zero.
func LogicalSpec(l Logical) SchemaSpec {
	name, t := l.describe()
	spec := SchemaSpec{Type: t, Name: name, Version: 1}
	if l == Decimal {
		spec.Parameters = []Parameter{{"scale", "0"}}
	}
	return spec
}

// DecimalSpec describes a required Decimal with scale digits after the point.
func DecimalSpec(scale int) SchemaSpec {
	spec := LogicalSpec(Decimal)
	spec.Parameters[0].Value = strconv.Itoa(scale)
	return spec
}

func (s *Schema) findLogical() error {
	for l := Decimal; l <= Timestamp; l++ {
		if name, t := l.describe(); name == s.spec.Name && t == s.spec.Type {
			s.logical = l
		}
	}
	if s.logical == Decimal {
		text, _ := s.Parameter("scale")
		scale, err := strconv.Atoi(text)
		if err != nil || scale < -maxScale || scale > maxScale {
			return fmt.Errorf("a Decimal needs the parameter scale, a number from %d to %d", -maxScale, maxScale)
		}
		s.scale = scale
	}
	if s.logical != NoLogical {
		s.bare = &Schema{spec: SchemaSpec{Type: s.spec.Type, Optional: true}, logical: s.logical, scale: s.scale, hidden: true}
		s.bare.bare = s.bare
	}
	return nil
}

// Logical returns the logical type.
func (s *Schema) Logical() Logical { return s.logical }

// Scale returns the scale of a Decimal.
func (s *Schema) Scale() int { return s.scale }

// Logical returns the logical type, which a value keeps when As(nil) removes its schema.
func (v Value) Logical() Logical {
	if v.schema == nil {
		return NoLogical
	}
	return v.schema.logical
}

// Decimal returns the number unscaled × 10^-scale of a Decimal that is not null.
func (v Value) Decimal() (unscaled *big.Int, scale int) {
	b := v.Bytes()
	unscaled = new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		unscaled.Sub(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return unscaled, v.schema.scale
}

// AppendUnscaled appends the bytes of a Decimal: the shortest two's complement of n.
func AppendUnscaled(dst []byte, n *big.Int) []byte {
	magnitude := n
	if n.Sign() < 0 {
		magnitude = new(big.Int).Not(n)
	}
	start := len(dst)
	dst = append(dst, make([]byte, magnitude.BitLen()/8+1)...)
	b := magnitude.FillBytes(dst[start:])
	if n.Sign() < 0 {
		for i := range b {
			b[i] = ^b[i]
		}
	}
	return dst
}
