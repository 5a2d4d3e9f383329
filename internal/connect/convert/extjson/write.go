package extjson

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/internal/base/java"
)

// MaxDepth limits the nesting of documents and arrays. MongoDB stores at most 200 levels.
const MaxDepth = 1024

// Mode selects how the types that JSON lacks are written.
type Mode uint8

const (
	// Strict is the first version of Extended JSON: {"$date": 1}, {"$numberLong": "1"}.
	Strict Mode = iota
	// Extended is canonical Extended JSON, which wraps every number and so keeps all types.
	Extended
	// Relaxed writes plain numbers, and dates in ISO 8601 form.
	Relaxed
	// Simplified is Relaxed with binary data, dates, decimals, object ids and symbols as plain
	// strings. It is the SimplifiedJson formatter of MongoDB's source connector.
	Simplified
)

// Format is a way to write BSON as text.
type Format struct {
	Mode Mode
	// Compact omits the space after each comma, as Debezium does.
	Compact bool
}

var (
	errDamaged = errors.New("invalid BSON: a length or terminator is wrong")
	errTooDeep = errors.New("documents and arrays are nested more than 1024 levels deep")
)

// AppendDocument appends the text of a BSON document. After an error it returns dst unchanged.
func (f Format) AppendDocument(dst, doc []byte) ([]byte, error) {
	return f.AppendValue(dst, bson.TypeEmbeddedDocument, doc)
}

// AppendValue appends the text of the BSON value of type t that fills data. After an error it
// returns dst unchanged.
func (f Format) AppendValue(dst []byte, t bson.Type, data []byte) ([]byte, error) {
	if valueSize(t, data) != len(data) {
		return dst, sizeError(t)
	}
	out, err := f.value(dst, t, data, 0)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func sizeError(t bson.Type) error {
	if !t.IsValid() {
		return fmt.Errorf("invalid BSON: unknown type 0x%02x", byte(t))
	}
	return errDamaged
}

// valueSize returns the length of the value at the start of b, or -1 if it is not complete.
func valueSize(t bson.Type, b []byte) int {
	size := -1
	switch t {
	case bson.TypeNull, bson.TypeUndefined, bson.TypeMinKey, bson.TypeMaxKey:
		size = 0
	case bson.TypeBoolean:
		size = 1
	case bson.TypeInt32:
		size = 4
	case bson.TypeDouble, bson.TypeInt64, bson.TypeDateTime, bson.TypeTimestamp:
		size = 8
	case bson.TypeObjectID:
		size = 12
	case bson.TypeDecimal128:
		size = 16
	case bson.TypeString, bson.TypeSymbol, bson.TypeJavaScript:
		return terminatedSize(b, 4)
	case bson.TypeEmbeddedDocument, bson.TypeArray, bson.TypeCodeWithScope:
		return terminatedSize(b, 0)
	case bson.TypeBinary:
		if len(b) >= 5 && uint64(binary.LittleEndian.Uint32(b)) <= uint64(len(b)-5) {
			size = 5 + int(binary.LittleEndian.Uint32(b))
		}
	case bson.TypeDBPointer:
		if n := terminatedSize(b, 4); n >= 0 {
			size = n + 12
		}
	case bson.TypeRegex:
		first := bytes.IndexByte(b, 0)
		if second := bytes.IndexByte(b[first+1:], 0); second >= 0 {
			size = first + second + 2
		}
	}
	if size > len(b) {
		return -1
	}
	return size
}

// terminatedSize measures a value that starts with a length and ends with a zero. The length
// leaves out the first uncounted bytes.
func terminatedSize(b []byte, uncounted int64) int {
	if len(b) < 5 {
		return -1
	}
	size := int64(binary.LittleEndian.Uint32(b)) + uncounted
	if size < 5 || size > int64(len(b)) || b[size-1] != 0 {
		return -1
	}
	return int(size)
}

// value appends a value whose length valueSize has checked.
func (f Format) value(dst []byte, t bson.Type, b []byte, depth int) ([]byte, error) {
	switch t {
	case bson.TypeString:
		return AppendString(dst, b[4:len(b)-1]), nil
	case bson.TypeEmbeddedDocument, bson.TypeArray:
		return f.container(dst, t, b, depth+1)
	case bson.TypeInt32:
		n := int64(int32(binary.LittleEndian.Uint32(b)))
		if f.Mode == Extended {
			return wrappedInteger(dst, `{"$numberInt": "`, n), nil
		}
		return strconv.AppendInt(dst, n, 10), nil
	case bson.TypeInt64:
		n := int64(binary.LittleEndian.Uint64(b))
		if f.Mode == Strict || f.Mode == Extended {
			return wrappedInteger(dst, `{"$numberLong": "`, n), nil
		}
		return strconv.AppendInt(dst, n, 10), nil
	case bson.TypeDouble:
		return f.double(dst, math.Float64frombits(binary.LittleEndian.Uint64(b))), nil
	case bson.TypeBoolean:
		if b[0] > 1 {
			return dst, errors.New("invalid BSON: a boolean is neither 0 nor 1")
		}
		return strconv.AppendBool(dst, b[0] == 1), nil
	case bson.TypeNull:
		return append(dst, "null"...), nil
	case bson.TypeObjectID:
		return f.objectID(dst, b), nil
	case bson.TypeDateTime:
		return f.date(dst, int64(binary.LittleEndian.Uint64(b))), nil
	case bson.TypeDecimal128:
		dst = f.openWrapper(dst, `{"$numberDecimal": `)
		dst = append(dst, '"')
		dst = AppendDecimal128(dst, binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b))
		return f.closeWrapper(append(dst, '"')), nil
	case bson.TypeBinary:
		return f.binary(dst, b)
	case bson.TypeCodeWithScope:
		return f.codeWithScope(dst, b, depth)
	}
	return f.rareValue(dst, t, b), nil
}

func (f Format) container(dst []byte, t bson.Type, b []byte, depth int) ([]byte, error) {
	if depth > MaxDepth {
		return dst, errTooDeep
	}
	brackets := "{}"
	if t == bson.TypeArray {
		brackets = "[]"
	}
	dst = append(dst, brackets[0])
	for rest := b[4 : len(b)-1]; len(rest) > 0; {
		element := bson.Type(rest[0])
		end := 1
		for end < len(rest) && plain[rest[end]] {
			end++
		}
		switch {
		case end < len(rest) && rest[end] == 0:
			if t != bson.TypeArray {
				dst = append(dst, '"')
				dst = append(dst, rest[1:end]...)
				dst = append(dst, `": `...)
			}
		default:
			more := bytes.IndexByte(rest[end:], 0)
			if more < 0 {
				return dst, errDamaged
			}
			end += more
			if t != bson.TypeArray {
				dst = AppendString(dst, rest[1:end])
				dst = append(dst, ": "...)
			}
		}
		rest = rest[end+1:]
		size := valueSize(element, rest)
		if size < 0 {
			return dst, sizeError(element)
		}
		var err error
		dst, err = f.value(dst, element, rest[:size], depth)
		if err != nil {
			return dst, err
		}
		rest = rest[size:]
		if len(rest) > 0 {
			dst = f.comma(dst)
		}
	}
	return append(dst, brackets[1]), nil
}

func (f Format) comma(dst []byte) []byte {
	if f.Compact {
		return append(dst, ',')
	}
	return append(dst, ", "...)
}

// member starts a member of a wrapper other than the first.
func (f Format) member(dst []byte, start string) []byte {
	return append(f.comma(dst), start...)
}

// openWrapper and closeWrapper surround a string that stands alone in Simplified mode.
func (f Format) openWrapper(dst []byte, start string) []byte {
	if f.Mode == Simplified {
		return dst
	}
	return append(dst, start...)
}

func (f Format) closeWrapper(dst []byte) []byte {
	if f.Mode == Simplified {
		return dst
	}
	return append(dst, '}')
}

func wrappedInteger(dst []byte, start string, n int64) []byte {
	dst = append(dst, start...)
	dst = strconv.AppendInt(dst, n, 10)
	return append(dst, `"}`...)
}

// double writes NaN and Infinity without quotes in Strict mode, although that is not valid JSON.
func (f Format) double(dst []byte, v float64) []byte {
	finite := !math.IsNaN(v) && !math.IsInf(v, 0)
	if f.Mode == Strict || (finite && f.Mode != Extended) {
		return java.AppendFloat(dst, v, 64)
	}
	dst = append(dst, `{"$numberDouble": "`...)
	dst = java.AppendFloat(dst, v, 64)
	return append(dst, `"}`...)
}

func (f Format) objectID(dst, id []byte) []byte {
	dst = f.openWrapper(dst, `{"$oid": `)
	dst = append(dst, '"')
	dst = hex.AppendEncode(dst, id)
	return f.closeWrapper(append(dst, '"'))
}

func (f Format) date(dst []byte, ms int64) []byte {
	const startOfYear10000 = 253402300800000
	dst = f.openWrapper(dst, `{"$date": `)
	switch {
	case f.Mode == Strict:
		dst = strconv.AppendInt(dst, ms, 10)
	case f.Mode == Simplified, f.Mode == Relaxed && ms >= 0 && ms < startOfYear10000:
		dst = append(dst, '"')
		dst = appendISODate(dst, ms)
		dst = append(dst, '"')
	default:
		dst = wrappedInteger(dst, `{"$numberLong": "`, ms)
	}
	return f.closeWrapper(dst)
}

func (f Format) binary(dst, b []byte) ([]byte, error) {
	subtype := b[4]
	data := b[5:]
	if subtype == bson.TypeBinaryBinaryOld {
		if len(data) < 4 || int64(binary.LittleEndian.Uint32(data)) != int64(len(data)-4) {
			return dst, errDamaged
		}
		data = data[4:]
	}
	start := `{"$binary": {"base64": `
	middle := `"subType": "`
	end := `"}}`
	if f.Mode == Strict {
		start = `{"$binary": `
		middle = `"$type": "`
		end = `"}`
	}
	dst = f.openWrapper(dst, start)
	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, data)
	dst = append(dst, '"')
	if f.Mode == Simplified {
		return dst, nil
	}
	const digits = "0123456789ABCDEF"
	dst = f.member(dst, middle)
	dst = append(dst, digits[subtype>>4], digits[subtype&15])
	return append(dst, end...), nil
}

func (f Format) codeWithScope(dst, b []byte, depth int) ([]byte, error) {
	b = b[4:]
	code := terminatedSize(b, 4)
	if code < 0 || terminatedSize(b[code:], 0) != len(b)-code {
		return dst, errDamaged
	}
	dst = append(dst, `{"$code": `...)
	dst = AppendString(dst, b[4:code-1])
	dst = f.member(dst, `"$scope": `)
	dst, err := f.container(dst, bson.TypeEmbeddedDocument, b[code:], depth+1)
	return append(dst, '}'), err
}

func (f Format) rareValue(dst []byte, t bson.Type, b []byte) []byte {
	switch t {
	case bson.TypeTimestamp:
		dst = append(dst, `{"$timestamp": {"t": `...)
		dst = strconv.AppendUint(dst, uint64(binary.LittleEndian.Uint32(b[4:])), 10)
		dst = f.member(dst, `"i": `)
		dst = strconv.AppendUint(dst, uint64(binary.LittleEndian.Uint32(b)), 10)
		return append(dst, "}}"...)
	case bson.TypeRegex:
		return f.regex(dst, b)
	case bson.TypeDBPointer:
		return f.dbPointer(dst, b)
	case bson.TypeSymbol:
		dst = f.openWrapper(dst, `{"$symbol": `)
		return f.closeWrapper(AppendString(dst, b[4:len(b)-1]))
	case bson.TypeJavaScript:
		dst = append(dst, `{"$code": `...)
		return append(AppendString(dst, b[4:len(b)-1]), '}')
	case bson.TypeMinKey:
		return append(dst, `{"$minKey": 1}`...)
	case bson.TypeMaxKey:
		return append(dst, `{"$maxKey": 1}`...)
	}
	return append(dst, `{"$undefined": true}`...)
}

func (f Format) regex(dst, b []byte) []byte {
	pattern, options, _ := bytes.Cut(b[:len(b)-1], []byte{0})
	if !slices.IsSorted(options) {
		options = []byte(sortedOptions(string(options)))
	}
	if f.Mode == Strict {
		dst = append(dst, `{"$regex": `...)
		dst = AppendString(dst, pattern)
		dst = f.member(dst, `"$options": `)
		return append(AppendString(dst, options), '}')
	}
	dst = append(dst, `{"$regularExpression": {"pattern": `...)
	dst = AppendString(dst, pattern)
	dst = f.member(dst, `"options": `)
	return append(AppendString(dst, options), "}}"...)
}

func sortedOptions(options string) string {
	letters := []rune(options)
	slices.Sort(letters)
	return string(letters)
}

func (f Format) dbPointer(dst, b []byte) []byte {
	id := len(b) - 12
	if f.Mode == Extended {
		dst = append(dst, `{"$dbPointer": `...)
	}
	dst = append(dst, `{"$ref": `...)
	dst = AppendString(dst, b[4:id-1])
	dst = f.member(dst, `"$id": `)
	dst = f.objectID(dst, b[id:])
	if f.Mode == Extended {
		dst = append(dst, '}')
	}
	return append(dst, '}')
}
