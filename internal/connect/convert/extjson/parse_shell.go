package extjson

import (
	"encoding/hex"
	"math"
	"math/big"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// shellDateLayout is how the shell prints a date, without the zone.
const shellDateLayout = "Mon Jan 02 2006 15:04:05 "

// wordValue reads a keyword or a constructor whose first word has been read.
func (p *parser) wordValue(word string) bson.Type {
	switch word {
	case "true":
		p.out = append(p.out, 1)
		return bson.TypeBoolean
	case "false":
		p.out = append(p.out, 0)
		return bson.TypeBoolean
	case "null":
		return bson.TypeNull
	case "undefined":
		return bson.TypeUndefined
	case "NaN", "Infinity":
		return p.putDouble(p.toDouble(word))
	case "Date":
		// Without new, JavaScript's Date returns the current time as a string.
		p.expect('(')
		p.expect(')')
		return p.putString(bson.TypeString, time.Now().Format(shellDateLayout+"MST"))
	case "new":
		word = p.word()
	}
	if word == "MinKey" || word == "MaxKey" {
		if p.skip('(') {
			p.expect(')')
		}
		if word == "MinKey" {
			return bson.TypeMinKey
		}
		return bson.TypeMaxKey
	}
	if !p.skip('(') {
		p.fail("expected a value")
	}
	t := p.arguments(word)
	p.expect(')')
	return t
}

// arguments reads what stands between the brackets of a constructor.
func (p *parser) arguments(constructor string) bson.Type {
	switch constructor {
	case "ObjectId":
		return p.putObjectID(p.quoted())
	case "NumberInt":
		return p.putInt32(p.integerArgument(math.MinInt32, math.MaxInt32))
	case "NumberLong":
		return p.put64(bson.TypeInt64, p.integerArgument(math.MinInt64, math.MaxInt64))
	case "NumberDecimal":
		return p.putDecimal(p.decimalArgument())
	case "ISODate", "Date":
		switch {
		case p.peek() == ')':
			return p.put64(bson.TypeDateTime, time.Now().UnixMilli())
		case constructor == "ISODate":
			return p.putISODate(p.quoted())
		case p.atString():
			return p.put64(bson.TypeDateTime, p.shellDate())
		}
		return p.put64(bson.TypeDateTime, p.dateNumbers())
	case "UUID":
		return p.putUUID(p.quoted())
	case "BinData":
		subtype := byte(p.integer(math.MinInt8, math.MaxUint8))
		p.expect(',')
		return p.putBase64(subtype, p.name())
	case "HexData":
		return p.hexData()
	case "Timestamp":
		seconds := p.timestampPart()
		p.expect(',')
		return p.putTimestamp(seconds, p.timestampPart())
	case "RegExp":
		pattern := p.quoted()
		if p.skip(',') {
			return p.putRegex(pattern, p.quoted())
		}
		return p.putRegex(pattern, "")
	case "DBPointer":
		p.putString(bson.TypeString, p.quoted())
		p.expect(',')
		p.putObjectID(p.quoted())
		return bson.TypeDBPointer
	}
	p.fail("expected a value")
	return bson.TypeNull
}

func (p *parser) integerArgument(low, high int64) int64 {
	if p.atString() {
		return p.toInteger(p.quoted(), low, high)
	}
	return p.integer(low, high)
}

// decimalArgument returns the text of the argument. A literal with a fraction is a double, and
// stands for the exact value of that double.
func (p *parser) decimalArgument() string {
	if p.atString() {
		return p.quoted()
	}
	literal, integral := p.number()
	if integral {
		return big.NewInt(p.toInteger(literal, math.MinInt64, math.MaxInt64)).String()
	}
	const fractionDigits = 1074 // of the smallest double
	exact := big.NewFloat(p.toDouble(literal)).Text('f', fractionDigits)
	return strings.TrimSuffix(strings.TrimRight(exact, "0"), ".")
}

func (p *parser) hexData() bson.Type {
	subtype := byte(p.integer(math.MinInt8, math.MaxUint8))
	p.expect(',')
	text := p.quoted()
	if len(text)%2 == 1 {
		text = "0" + text
	}
	data, err := hex.DecodeString(text)
	if err != nil {
		p.fail("expected hexadecimal digits")
	}
	return p.putBinary(subtype, data)
}

func (p *parser) shellDate() int64 {
	text := p.quoted()
	for _, zone := range [...]string{"UTC", "GMT", "-0700", "GMT-07:00"} {
		if t, err := time.Parse(shellDateLayout+zone, text); err == nil {
			return t.UnixMilli()
		}
	}
	p.fail("expected a date such as Fri May 17 2024 08:30:00 UTC")
	return 0
}

// dateNumbers reads milliseconds since 1970, or three to seven parts of a time in UTC. The month
// counts from 0.
func (p *parser) dateNumbers() int64 {
	first := p.integer(math.MinInt64, math.MaxInt64)
	if p.peek() != ',' {
		return first
	}
	var parts [6]int
	n := 0
	for ; n < len(parts) && p.skip(','); n++ {
		parts[n] = int(p.integer(math.MinInt32, math.MaxInt32))
	}
	if n < 2 || first < 0 || first > 9999 {
		p.fail("a date needs a year from 0 to 9999, a month and a day")
	}
	t := time.Date(int(first), time.Month(parts[0]+1), parts[1], parts[2], parts[3], parts[4], 0, time.UTC)
	return t.UnixMilli() + int64(parts[5])
}
