package iceberg

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/java"
	"barnabas/internal/connect/drivers/parquet"
)

const microsPerHour = int64(time.Hour / time.Microsecond)

// partitionTerm is an item of a partition-by key.
type partitionTerm struct{ column, transform, suffix string }

// parsePartitionBy reads a list such as "region, days(ts), bucket(id, 16)".
func parsePartitionBy(text string) (terms []partitionTerm, err error) {
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		end := strings.IndexAny(text+",", ",(")
		name := strings.TrimSpace(text[:end])
		if !strings.HasPrefix(text[end:], "(") {
			terms = append(terms, partitionTerm{column: name, transform: "identity", suffix: ""})
			text = strings.TrimPrefix(text[end:], ",")
			continue
		}
		arguments, rest, closed := strings.Cut(text[end+1:], ")")
		column, number, hasNumber := strings.Cut(arguments, ",")
		n, _ := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
		term := partitionTerm{column: strings.TrimSpace(column), transform: strings.TrimSuffix(name, "s")}
		switch {
		case closed && !hasNumber && slices.Contains([]string{"year", "month", "day", "hour"}, term.transform):
			term.suffix = "_" + term.transform
		case closed && n > 0 && (name == "bucket" || name == "truncate"):
			term.transform = fmt.Sprintf("%s[%d]", name, n)
			term.suffix = "_" + strings.TrimSuffix(name, "ate")
		default:
			return nil, fmt.Errorf("%s(%s) is not year(column), month(column), day(column), hour(column), bucket(column, n) or truncate(column, n)", name, arguments)
		}
		terms = append(terms, term)
		text = strings.TrimPrefix(strings.TrimSpace(rest), ",")
	}
	return terms, nil
}

// partitionField is a field of a partition spec, bound to a column.
type partitionField struct {
	specField
	transform string // without its argument
	argument  int64
	column    int
	source    parquet.Field
	result    parquet.Field
}

func bindSpec(s spec, columns []parquet.Column) (fields []partitionField, err error) {
	for _, f := range s.Fields {
		name, argument, _ := strings.Cut(strings.TrimSuffix(f.Transform, "]"), "[")
		p := partitionField{specField: f, transform: name, result: parquet.Field{Kind: parquet.Int32}}
		p.argument, _ = strconv.ParseInt(argument, 10, 32)
		p.column = slices.IndexFunc(columns, func(c parquet.Column) bool { return c.ID == f.Source && !c.Repeated })
		if p.column >= 0 {
			p.source = columns[p.column].Field
		} else if name != "void" {
			return nil, fmt.Errorf("the source of the partition field %q is not a primitive column outside lists and maps", f.Name)
		}
		kind := p.source.Kind
		timestamp := kind == parquet.TimestampMicros || kind == parquet.LocalTimestampMicros
		valid := true
		switch name {
		case "identity", "void":
			p.result = p.source
		case "bucket":
			valid = p.argument > 0 && kind != parquet.Boolean && kind != parquet.Float && kind != parquet.Double
		case "truncate":
			p.result = p.source
			valid = p.argument > 0 && slices.Contains([]parquet.Kind{parquet.Int32, parquet.Int64, parquet.Decimal, parquet.String, parquet.Binary}, kind)
		case "day":
			p.result.Kind = parquet.Date
			valid = timestamp || kind == parquet.Date
		case "year", "month":
			valid = timestamp || kind == parquet.Date
		default:
			valid = timestamp && name == "hour"
		}
		if !valid {
			return nil, fmt.Errorf("the partition transform %q does not apply to the column %q of type %v", f.Transform, p.source.Name, kind)
		}
		fields = append(fields, p)
	}
	return fields, nil
}

func holdsBytes(kind parquet.Kind) bool {
	return kind == parquet.String || kind == parquet.Binary || kind == parquet.Fixed || kind == parquet.UUID
}

// unscaled returns the shortest two's complement of a decimal, in buffer if the cell has no bytes.
func unscaled(c *parquet.Cell, buffer []byte) []byte {
	b := c.Bytes
	if b == nil {
		b = binary.BigEndian.AppendUint64(buffer, c.Word)
	}
	return shortest(b)
}

func shortest(b []byte) []byte {
	for len(b) > 1 && ((b[0] == 0 && b[1] < 0x80) || (b[0] == 0xff && b[1] >= 0x80)) {
		b = b[1:]
	}
	return b
}

// apply returns the partition value of a row.
func (p *partitionField) apply(row *parquet.Row) parquet.Cell {
	if p.transform == "void" {
		return parquet.Cell{Null: true}
	}
	c := row.Cell(p.column)
	if c.Null || p.transform == "identity" {
		return *c
	}
	n := int64(c.Word)
	switch p.transform {
	case "bucket":
		n = int64(hash(p.source.Kind, c)&math.MaxInt32) % p.argument
	case "truncate":
		return p.truncate(c)
	case "hour":
		n = int64(int32(java.FloorDiv(n, microsPerHour)))
	default:
		if p.source.Kind != parquet.Date {
			n = java.FloorDiv(n, 24*microsPerHour)
		}
		if p.transform != "day" {
			year, month, _ := time.Unix(n*86400, 0).UTC().Date()
			n = int64(year - 1970)
			if p.transform == "month" {
				n = n*12 + int64(month) - 1
			}
		}
	}
	return parquet.Cell{Word: uint64(n)}
}

func (p *partitionField) truncate(c *parquet.Cell) parquet.Cell {
	switch {
	case holdsBytes(p.source.Kind):
		return parquet.Cell{Bytes: parquet.Prefix(p.source.Kind, c.Bytes, int(p.argument))}
	case c.Bytes != nil:
		n := parquet.Unscaled(c.Bytes)
		return parquet.Cell{Bytes: connect.AppendUnscaled(nil, n.Sub(n, new(big.Int).Mod(n, big.NewInt(p.argument))))}
	}
	n := java.FloorDiv(int64(c.Word), p.argument) * p.argument
	if p.source.Kind == parquet.Int32 { // Readers compute the same overflow near the least int.
		n = int64(int32(n))
	}
	return parquet.Cell{Word: uint64(n)}
}

func hash(kind parquet.Kind, c *parquet.Cell) uint32 {
	var buffer [8]byte
	switch {
	case holdsBytes(kind):
		return murmur3(c.Bytes)
	case kind == parquet.Decimal:
		return murmur3(unscaled(c, buffer[:0]))
	}
	return murmur3(binary.LittleEndian.AppendUint64(buffer[:0], c.Word))
}

// murmur3 is the 32-bit x86 variant with the seed zero.
func murmur3(b []byte) (h uint32) {
	mix := func(k uint32) uint32 { return bits.RotateLeft32(k*0xcc9e2d51, 15) * 0x1b873593 }
	length := uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h^mix(binary.LittleEndian.Uint32(b)), 13)*5 + 0xe6546b64
	}
	var tail [4]byte
	copy(tail[:], b)
	h ^= mix(binary.LittleEndian.Uint32(tail[:])) ^ length
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}

// appendIdentity appends bytes that are equal exactly for equal cells of one column.
func appendIdentity(dst []byte, c *parquet.Cell) []byte {
	if c.Null {
		return append(dst, 0)
	}
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(len(c.Bytes))+1), c.Word)
	return append(dst, c.Bytes...)
}

// avroValue returns a copy of a cell as a value of a record.
func avroValue(f parquet.Field, c parquet.Cell) any {
	switch {
	case c.Null:
		return nil
	case holdsBytes(f.Kind):
		return append([]byte{}, c.Bytes...)
	case f.Kind == parquet.Decimal:
		return slices.Clone(unscaled(&c, nil))
	case f.Kind == parquet.Boolean:
		return c.Word != 0
	case f.Kind == parquet.Float || f.Kind == parquet.Double:
		return math.Float64frombits(c.Word)
	}
	return int64(c.Word)
}

// label returns a partition value as it appears in the name of a directory. Readers do not depend on it.
func (p *partitionField) label(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case []byte:
		switch p.result.Kind {
		case parquet.String:
			return string(v)
		case parquet.Decimal:
			divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(p.result.Scale)), nil)
			return new(big.Rat).SetFrac(parquet.Unscaled(v), divisor).FloatString(p.result.Scale)
		}
		return hex.EncodeToString(v)
	case int64:
		epoch := time.Unix(0, 0).UTC()
		switch {
		case p.transform == "year":
			return strconv.FormatInt(1970+v, 10)
		case p.transform == "month":
			return epoch.AddDate(0, int(v), 0).Format("2006-01")
		case p.transform == "hour":
			return time.Unix(v*3600, 0).UTC().Format("2006-01-02-15")
		case p.result.Kind == parquet.Date:
			return epoch.AddDate(0, 0, int(v)).Format(time.DateOnly)
		}
	}
	return fmt.Sprint(value)
}
