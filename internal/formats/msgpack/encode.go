package msgpack

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tinylib/msgp/msgp"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// AppendFromJSON appends JSON as MessagePack, with the shortest form of each integer and 64 bits for
// a number with a fraction or an exponent. On error it returns dst unchanged.
func AppendFromJSON(dst, json []byte) ([]byte, error) {
	v, err := new(jsontree.Parser).Parse(json)
	if err != nil {
		return dst, err
	}
	out, err := appendValue(dst, v)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func appendValue(dst []byte, v jsontree.Value) (_ []byte, err error) {
	switch v.Kind() {
	case jsontree.Bool:
		return msgp.AppendBool(dst, v.True()), nil
	case jsontree.Number:
		return appendNumber(dst, v.Text())
	case jsontree.String:
		return msgp.AppendString(dst, v.Text()), nil
	case jsontree.Array:
		dst = msgp.AppendArrayHeader(dst, uint32(v.Len()))
		for i, item := range v.Items() {
			dst, err = appendValue(dst, item)
			if err != nil {
				return nil, limits.At(strconv.Itoa(i), err)
			}
		}
		return dst, nil
	case jsontree.Object:
		dst = msgp.AppendMapHeader(dst, uint32(v.Len()))
		for name, member := range v.Members() {
			dst, err = appendValue(msgp.AppendString(dst, name), member)
			if err != nil {
				return nil, limits.At(name, err)
			}
		}
		return dst, nil
	}
	return msgp.AppendNil(dst), nil
}

func appendNumber(dst []byte, text string) ([]byte, error) {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return msgp.AppendUint64(dst, n), nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return msgp.AppendInt64(dst, n), nil
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && strings.ContainsAny(text, ".eE") {
		return msgp.AppendFloat64(dst, f), nil
	}
	return nil, fmt.Errorf("the number %s does not fit into 64 bits", phrase.Shorten(text, 40))
}
