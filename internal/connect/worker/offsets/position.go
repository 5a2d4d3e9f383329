package offsets

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/java"
	"barnabas/internal/base/jsonstring"
)

// Encode returns a position as JSON, or nil for nil. The keys are in the order of a Java
// HashMap, because Apache Kafka's worker looks a partition up by its bytes. Equal positions
// have equal encodings.
func Encode(p connect.Position) ([]byte, error) {
	if p == nil {
		return nil, nil
	}
	return AppendPosition(nil, p)
}

// AppendPosition appends the encoding of a position, which is null for nil.
func AppendPosition(dst []byte, p connect.Position) ([]byte, error) {
	if p == nil {
		return append(dst, "null"...), nil
	}
	buckets := java.Buckets(java.DefaultBuckets, len(p))
	bucket := func(key string) int { return java.Bucket(java.StringHash(key), buckets) }
	keys := slices.SortedFunc(maps.Keys(p), func(a, b string) int {
		return cmp.Or(cmp.Compare(bucket(a), bucket(b)), strings.Compare(a, b))
	})
	dst = append(dst, '{')
	for i, key := range keys {
		if i > 0 {
			dst = append(dst, ',')
		}
		var err error
		dst, err = appendScalar(append(jsonstring.Append(dst, key), ':'), p[key])
		if err != nil {
			return nil, fmt.Errorf("the entry %q of a source partition or offset %w", key, err)
		}
	}
	return append(dst, '}'), nil
}

func appendScalar(dst []byte, value any) ([]byte, error) {
	if number, ok := value.(json.Number); ok {
		value = fromNumber(number)
	}
	switch v := reflect.ValueOf(value); {
	case value == nil:
		return append(dst, "null"...), nil
	case v.Kind() == reflect.String:
		return jsonstring.Append(dst, v.String()), nil
	case v.Kind() == reflect.Bool:
		return strconv.AppendBool(dst, v.Bool()), nil
	case v.CanInt():
		return strconv.AppendInt(dst, v.Int(), 10), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return strconv.AppendUint(dst, v.Uint(), 10), nil
	case v.CanFloat() && !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0):
		text := strconv.FormatFloat(v.Float(), 'g', -1, 64)
		if !strings.ContainsAny(text, ".e") {
			text += ".0"
		}
		return append(dst, text...), nil
	}
	return nil, errors.New("must be a string, a boolean, a finite number of 64 bits or null")
}

func fromNumber(number json.Number) any {
	if n, err := number.Int64(); err == nil {
		return n
	}
	f, _ := number.Float64() // out of range is infinite, which appendScalar refuses
	return f
}

// Decode parses a position. Its numbers are int64 or float64.
func Decode(text []byte) (p connect.Position, err error) {
	if text == nil {
		return nil, nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&p); err != nil {
		return nil, err
	}
	for key, value := range p {
		if number, ok := value.(json.Number); ok {
			p[key] = fromNumber(number)
		}
	}
	_, err = Encode(p)
	return p, err
}

// recordKey returns the key in the offsets topic of a partition that is already encoded.
func recordKey(connector, partition string) []byte {
	key := append(jsonstring.Append([]byte{'['}, connector), ',')
	return append(append(key, partition...), ']')
}

func parseKey(key []byte) (connector string, partition connect.Position, err error) {
	var parts []json.RawMessage
	if err := json.Unmarshal(key, &parts); err != nil || len(parts) != 2 {
		return "", nil, errors.New("the key is not an array of a connector and a partition")
	}
	if err := json.Unmarshal(parts[0], &connector); err != nil {
		return "", nil, err
	}
	partition, err = Decode(parts[1])
	return connector, partition, err
}
