package generator

import (
	"encoding/binary"

	"barnabas/connect"
	"barnabas/internal/formats/schemas/avro"
)

const asciiCodes = 128

// text makes a string.
func (c *compiler) text(a *annotations, path string) rule {
	if a.get("regex") != nil {
		return withAffixes(a, c.regex(a, path))
	}
	length := a.length()
	return withAffixes(a, rule{size: int64(length.most), append: func(dst []byte, r *Random) []byte {
		for range length.draw(r) {
			dst = append(dst, byte(r.below(asciiCodes)))
		}
		return dst
	}})
}

// withAffixes makes an encoded string of the prefix, the bare text that body appends, and the suffix.
func withAffixes(a *annotations, body rule) rule {
	prefix := a.text("prefix")
	suffix := a.text("suffix")
	return rule{size: body.size + int64(len(prefix)+len(suffix)), append: func(dst []byte, r *Random) []byte {
		start := len(dst)
		dst = append(dst, prefix...)
		dst = body.append(dst, r)
		return insertLength(append(dst, suffix...), start)
	}}
}

// insertLength puts the length of dst[start:] before it.
func insertLength(dst []byte, start int) []byte {
	var buffer [binary.MaxVarintLen64]byte
	length := binary.AppendVarint(buffer[:0], int64(len(dst)-start))
	dst = append(dst, length...)
	copy(dst[start+len(length):], dst[start:])
	copy(dst[start:], length)
	return dst
}

// octets makes bytes or a fixed.
func octets(n *avro.Node, a *annotations) rule {
	if n.Property("logicalType") == "decimal" {
		return decimal(n, a)
	}
	if n.Kind == avro.Fixed {
		return rule{size: int64(n.Size), append: func(dst []byte, r *Random) []byte { return r.appendBytes(dst, n.Size) }}
	}
	length := a.length()
	return rule{size: int64(length.most), append: func(dst []byte, r *Random) []byte {
		count := length.draw(r)
		return r.appendBytes(binary.AppendVarint(dst, int64(count)), count)
	}}
}

func decimal(n *avro.Node, a *annotations) rule {
	precision, _ := integerOf(n.Source.Get("precision"), 64)
	scale, _ := integerOf(n.Source.Get("scale"), 64)
	if precision < 1 || precision > maxPrecision || scale < 0 || scale > precision {
		a.fail("a decimal needs a precision from 1 to %d, and a scale from 0 to its precision", maxPrecision)
		return rule{}
	}
	draw := anyDecimal(precision)
	if n.Kind == avro.Bytes {
		if a.get("range") != nil {
			draw = decimalInRange(a, precision, scale)
		}
		const doubleBytes = 128 // a range may exceed the precision
		return rule{size: precision + doubleBytes, append: func(dst []byte, r *Random) []byte {
			return insertLength(connect.AppendUnscaled(dst, draw(r)), len(dst))
		}}
	}
	if powerOfTen(precision).BitLen() >= 8*n.Size {
		a.fail("the precision of the decimal exceeds the size of the fixed")
	}
	return rule{size: int64(n.Size), append: func(dst []byte, r *Random) []byte {
		digits := connect.AppendUnscaled(nil, draw(r))
		sign := byte(int8(digits[0]) >> 7)
		for range n.Size - len(digits) {
			dst = append(dst, sign)
		}
		return append(dst, digits...)
	}}
}
