package extjson

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// ParseDocument appends the BSON document that text describes to dst. If a name occurs twice, the
// last value takes the place of the first.
func ParseDocument(dst []byte, text string) ([]byte, error) {
	return parseAs(dst, text, bson.TypeEmbeddedDocument)
}

// ParseArray appends the BSON array that text describes to dst.
func ParseArray(dst []byte, text string) ([]byte, error) {
	return parseAs(dst, text, bson.TypeArray)
}

func parseAs(dst []byte, text string, want bson.Type) ([]byte, error) {
	v, err := ParseValue(dst, text)
	if err != nil {
		return dst, err
	}
	if v.Type != want {
		return dst, fmt.Errorf("the JSON value has the type %v, expected %v", v.Type, want)
	}
	return v.Value, nil
}

// ParseValue reads a value of any type. The Value of the result is dst with the BSON appended.
func ParseValue(dst []byte, text string) (bson.RawValue, error) {
	v, rest, err := ParsePrefix(dst, text)
	if rest != "" {
		return bson.RawValue{}, fmt.Errorf("invalid JSON at byte %d: unexpected text after the value", len(text)-len(rest))
	}
	return v, err
}

// ParsePrefix is like ParseValue, and also returns the text after the value and its white space.
func ParsePrefix(dst []byte, text string) (value bson.RawValue, rest string, err error) {
	p := parser{text: text, out: dst}
	t := p.value()
	if len(p.out)-len(dst) > math.MaxInt32 {
		p.fail("the value is larger than 2 GiB")
	}
	if p.failed() {
		return bson.RawValue{}, "", p.err()
	}
	p.peek()
	return bson.RawValue{Type: t, Value: p.out}, text[p.pos:], nil
}

// parser appends BSON to out while it reads. A method that returns a bson.Type has appended a
// value of that type, unless the scanner has failed.
type parser struct {
	scanner
	out   []byte
	depth int
}

func (p *parser) value() bson.Type {
	switch c := p.peek(); {
	case c == '"', c == '\'':
		start := p.reserveLength()
		p.out = p.appendQuoted(p.out)
		p.terminate(start, start+4)
		return bson.TypeString
	case c == '{':
		p.pos++
		if t, ok := p.wrapper(); ok {
			return t
		}
		return p.document()
	case c == '[':
		p.pos++
		return p.array()
	case c == '-', c-'0' <= 9:
		return p.numberValue()
	case c == '/':
		return p.putRegex(p.regexLiteral())
	}
	return p.wordValue(p.word())
}

func (p *parser) numberValue() bson.Type {
	literal, integral := p.number()
	if !integral {
		return p.putDouble(p.toDouble(literal))
	}
	n := p.toInteger(literal, math.MinInt64, math.MaxInt64)
	if n == int64(int32(n)) {
		return p.putInt32(n)
	}
	return p.put64(bson.TypeInt64, n)
}

func (p *parser) reserveLength() int {
	p.out = append(p.out, 0, 0, 0, 0)
	return len(p.out) - 4
}

// terminate appends a zero and sets the length at position at to the number of bytes since from.
func (p *parser) terminate(at, from int) {
	p.out = append(p.out, 0)
	binary.LittleEndian.PutUint32(p.out[at:], uint32(len(p.out)-from))
}

func (p *parser) enter() {
	p.depth++
	if p.depth > MaxDepth {
		p.fail(errTooDeep.Error())
	}
}

// document reads the members after an opening brace. As in Java, the commas are optional,
// and one may stand before the first member or after the last.
func (p *parser) document() bson.Type {
	start := p.reserveLength()
	p.enter()
	p.skip(',')
	var names nameFilter
	suspect := false
	for !p.failed() && !p.skip('}') {
		element := len(p.out)
		p.out = append(p.out, 0)
		if p.atString() {
			p.out = p.appendQuoted(p.out)
		} else {
			p.out = append(p.out, p.name()...)
		}
		name := p.out[element+1:]
		if bytes.IndexByte(name, 0) >= 0 {
			p.fail("a name contains a zero byte")
		}
		suspect = suspect || names.add(name)
		p.out = append(p.out, 0)
		p.expect(':')
		t := p.value()
		p.out[element] = byte(t)
		p.skip(',')
	}
	if suspect && !p.failed() {
		p.mergeDuplicates(start + 4)
	}
	p.depth--
	p.terminate(start, start)
	return bson.TypeEmbeddedDocument
}

// nameFilter is a Bloom filter that spares most documents the search for duplicate names.
type nameFilter [32]uint64

// add reports whether the name may have been added before.
func (f *nameFilter) add(name []byte) bool {
	hash := uint64(len(name))
	for _, c := range name {
		hash = (hash ^ uint64(c)) * 0x9e3779b97f4a7c15
	}
	word := &f[hash>>59]
	mask := uint64(1)<<(hash>>53&63) | 1<<(hash>>47&63) | 1<<(hash>>41&63)
	seen := *word&mask == mask
	*word |= mask
	return seen
}

// mergeDuplicates leaves one element for each name in p.out[start:].
func (p *parser) mergeDuplicates(start int) {
	var elements [][]byte
	places := map[string]int{}
	merged := false
	for rest := p.out[start:]; len(rest) > 0; {
		end := 1 + bytes.IndexByte(rest[1:], 0)
		size := end + 1 + valueSize(bson.Type(rest[0]), rest[end+1:])
		if place, seen := places[string(rest[1:end])]; seen {
			elements[place] = rest[:size]
			merged = true
		} else {
			places[string(rest[1:end])] = len(elements)
			elements = append(elements, rest[:size])
		}
		rest = rest[size:]
	}
	if merged {
		p.out = append(p.out[:start], bytes.Join(elements, nil)...)
	}
}

func (p *parser) array() bson.Type {
	start := p.reserveLength()
	p.enter()
	p.skip(',')
	for i := int64(0); !p.failed() && !p.skip(']'); i++ {
		element := len(p.out)
		p.out = append(p.out, 0)
		p.out = strconv.AppendInt(p.out, i, 10)
		p.out = append(p.out, 0)
		t := p.value()
		p.out[element] = byte(t)
		p.skip(',')
	}
	p.depth--
	p.terminate(start, start)
	return bson.TypeArray
}

func (p *parser) putInt32(n int64) bson.Type {
	p.out = binary.LittleEndian.AppendUint32(p.out, uint32(n))
	return bson.TypeInt32
}

func (p *parser) put64(t bson.Type, n int64) bson.Type {
	p.out = binary.LittleEndian.AppendUint64(p.out, uint64(n))
	return t
}

func (p *parser) putDouble(v float64) bson.Type {
	return p.put64(bson.TypeDouble, int64(math.Float64bits(v)))
}

func (p *parser) putString(t bson.Type, text string) bson.Type {
	start := p.reserveLength()
	p.out = append(p.out, text...)
	p.terminate(start, start+4)
	return t
}

func (p *parser) putRegex(pattern, options string) bson.Type {
	for _, part := range [...]string{pattern, sortedOptions(options)} {
		if strings.IndexByte(part, 0) >= 0 {
			p.fail("a regular expression contains a zero byte")
		}
		p.out = appendValid(p.out, part)
		p.out = append(p.out, 0)
	}
	return bson.TypeRegex
}

func (p *parser) putBinary(subtype byte, data []byte) bson.Type {
	start := p.reserveLength()
	p.out = append(p.out, subtype)
	if subtype == bson.TypeBinaryBinaryOld {
		p.putInt32(int64(len(data)))
	}
	p.out = append(p.out, data...)
	binary.LittleEndian.PutUint32(p.out[start:], uint32(len(p.out)-start-5))
	return bson.TypeBinary
}

func (p *parser) putObjectID(text string) bson.Type {
	id, err := bson.ObjectIDFromHex(text)
	if err != nil {
		p.fail("an object id must have 24 hexadecimal digits")
	}
	p.out = append(p.out, id[:]...)
	return bson.TypeObjectID
}

func (p *parser) putDecimal(text string) bson.Type {
	high, low, err := ParseDecimal128(text)
	if err != nil {
		p.fail(err.Error())
	}
	p.put64(bson.TypeDecimal128, int64(low))
	return p.put64(bson.TypeDecimal128, int64(high))
}

func (p *parser) putISODate(text string) bson.Type {
	ms, ok := parseISODate(text)
	if !ok {
		p.fail("expected a date such as 2024-05-17 or 2024-05-17T08:30:00Z")
	}
	return p.put64(bson.TypeDateTime, ms)
}

func (p *parser) putTimestamp(seconds, increment int64) bson.Type {
	p.putInt32(increment)
	p.putInt32(seconds)
	return bson.TypeTimestamp
}
