package extjson

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"math"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// wrapper reads, after an opening brace, an object that stands for one value. The first name
// decides. If the object is an ordinary document, wrapper consumes nothing and returns false.
func (p *parser) wrapper() (bson.Type, bool) {
	start := p.scanner
	if p.atString() {
		p.pos++
	}
	candidate := p.skipAdjacent('$', '\\')
	p.scanner = start
	if !candidate {
		return 0, false
	}
	var t bson.Type
	switch name := p.name(); name {
	case "$regex", "$options":
		p.scanner = start
		t = p.legacyRegex()
	case "$binary", "$type":
		p.expect(':')
		if name == "$binary" && p.skip('{') {
			t = p.binaryMembers("base64", "subType")
			break
		}
		p.scanner = start
		t = p.legacyBinary()
	default:
		p.expect(':')
		t = p.wrapped(name)
	}
	if t == 0 {
		p.scanner = start
		return 0, false
	}
	p.expect('}')
	return t, true
}

// wrapped reads the value of the wrapper with the given name. It returns 0 for any other name.
func (p *parser) wrapped(name string) bson.Type {
	switch name {
	case "$oid":
		return p.putObjectID(p.quoted())
	case "$numberInt":
		return p.putInt32(p.toInteger(p.quoted(), math.MinInt32, math.MaxInt32))
	case "$numberLong":
		return p.put64(bson.TypeInt64, p.toInteger(p.quoted(), math.MinInt64, math.MaxInt64))
	case "$numberDouble":
		return p.putDouble(p.toDouble(p.quoted()))
	case "$numberDecimal":
		return p.putDecimal(p.quoted())
	case "$date":
		return p.wrappedDate()
	case "$uuid":
		text := p.quoted()
		if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
			p.fail("expected a UUID with four hyphens")
		}
		return p.putUUID(text)
	case "$symbol":
		return p.putString(bson.TypeSymbol, p.quoted())
	case "$code":
		return p.code()
	case "$regularExpression":
		p.expect('{')
		return p.regexMembers("pattern", "options")
	case "$timestamp":
		var seconds, increment int64
		p.expect('{')
		p.twoMembers("t", func() { seconds = p.timestampPart() }, "i", func() { increment = p.timestampPart() })
		return p.putTimestamp(seconds, increment)
	case "$dbPointer":
		return p.dbPointer()
	case "$minKey":
		p.integer(1, 1)
		return bson.TypeMinKey
	case "$maxKey":
		p.integer(1, 1)
		return bson.TypeMaxKey
	case "$undefined":
		if p.name() != "true" {
			p.fail("expected true")
		}
		return bson.TypeUndefined
	}
	return 0
}

func (p *parser) expectMember(name string) {
	if p.name() != name {
		p.fail("expected the name " + name)
	}
	p.expect(':')
}

// twoMembers reads two members in either order, and the closing brace.
func (p *parser) twoMembers(a string, readA func(), b string, readB func()) {
	start := p.scanner
	first := p.name()
	p.scanner = start
	if first == b {
		p.expectMember(b)
		readB()
		p.expect(',')
	}
	p.expectMember(a)
	readA()
	if first != b {
		p.expect(',')
		p.expectMember(b)
		readB()
	}
	p.expect('}')
}

func (p *parser) regexMembers(patternName, optionsName string) bson.Type {
	var pattern, options string
	p.twoMembers(patternName, func() { pattern = p.quoted() }, optionsName, func() { options = p.quoted() })
	return p.putRegex(pattern, options)
}

// legacyRegex returns 0 if the object is not a regular expression: $regex is also a query operator.
// It leaves the closing brace unread.
func (p *parser) legacyRegex() bson.Type {
	var pattern, options string
	p.twoMembers("$regex", func() { pattern = p.quoted() }, "$options", func() { options = p.quoted() })
	if p.failed() {
		return 0
	}
	p.pos--
	return p.putRegex(pattern, options)
}

func (p *parser) binaryMembers(dataName, subtypeName string) bson.Type {
	var data string
	var subtype byte
	p.twoMembers(dataName, func() { data = p.quoted() }, subtypeName, func() { subtype = p.subtype() })
	return p.putBase64(subtype, data)
}

// legacyBinary returns 0 if the object is not binary data: $type is also a query operator.
// It leaves the closing brace unread.
func (p *parser) legacyBinary() bson.Type {
	var data string
	var subtype byte
	p.twoMembers("$binary", func() { data = p.quoted() }, "$type", func() { subtype = p.subtype() })
	if p.failed() {
		return 0
	}
	p.pos--
	return p.putBase64(subtype, data)
}

func (p *parser) subtype() byte {
	if !p.atString() {
		return byte(p.integer(math.MinInt8, math.MaxUint8))
	}
	n, err := strconv.ParseUint(p.quoted(), 16, 8)
	if err != nil {
		p.fail("expected a binary subtype from 00 to FF")
	}
	return byte(n)
}

// timestampPart accepts negative numbers, which is how the shell format prints the upper half of the range.
func (p *parser) timestampPart() int64 { return p.integer(math.MinInt32, math.MaxUint32) }

func (p *parser) putBase64(subtype byte, text string) bson.Type {
	encoding := base64.RawStdEncoding
	if strings.HasSuffix(text, "=") {
		encoding = base64.StdEncoding
	}
	data, err := encoding.DecodeString(text)
	if err != nil || strings.ContainsAny(text, "\r\n") {
		p.fail("invalid base64")
	}
	return p.putBinary(subtype, data)
}

func (p *parser) putUUID(text string) bson.Type {
	data, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(data) != 16 {
		p.fail("a UUID must have 32 hexadecimal digits")
	}
	return p.putBinary(bson.TypeBinaryUUID, data)
}

func (p *parser) wrappedDate() bson.Type {
	if p.atString() {
		return p.putISODate(p.quoted())
	}
	if !p.skip('{') {
		return p.put64(bson.TypeDateTime, p.integer(math.MinInt64, math.MaxInt64))
	}
	p.expectMember("$numberLong")
	ms := p.toInteger(p.quoted(), math.MinInt64, math.MaxInt64)
	p.expect('}')
	return p.put64(bson.TypeDateTime, ms)
}

func (p *parser) code() bson.Type {
	code := p.quoted()
	if !p.skip(',') {
		return p.putString(bson.TypeJavaScript, code)
	}
	p.expectMember("$scope")
	p.expect('{')
	start := p.reserveLength()
	p.putString(bson.TypeJavaScript, code)
	p.document()
	binary.LittleEndian.PutUint32(p.out[start:], uint32(len(p.out)-start))
	return bson.TypeCodeWithScope
}

func (p *parser) dbPointer() bson.Type {
	var namespace, id string
	p.expect('{')
	p.twoMembers("$ref", func() { namespace = p.quoted() }, "$id", func() {
		p.expect('{')
		p.expectMember("$oid")
		id = p.quoted()
		p.expect('}')
	})
	p.putString(bson.TypeString, namespace)
	p.putObjectID(id)
	return bson.TypeDBPointer
}
