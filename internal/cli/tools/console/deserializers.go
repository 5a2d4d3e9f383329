package console

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
)

const serializationPackage = "org.apache.kafka.common.serialization."

// decoderOf returns the decoder that the property PART.deserializer names, where part is
// "key", "value" or "headers". Its own settings have that name and a dot as their prefix.
func decoderOf(props formatProperties, part string) (decoder, error) {
	prefix := part + ".deserializer."
	if part == "headers" {
		part = "value" // Java configures it as a deserializer of values
	}
	class := strings.TrimPrefix(strings.TrimSpace(props.text(strings.TrimSuffix(prefix, "."), "")), serializationPackage)
	if class != "ListDeserializer" {
		return scalarDecoder(class, props, prefix, part)
	}
	props.text(prefix+"default.list."+part+".serde.type", "") // every list class prints alike
	setting := prefix + "default.list." + part + ".serde.inner"
	inner, ok := strings.CutSuffix(strings.TrimPrefix(props.text(setting, ""), serializationPackage+"Serdes$"), "Serde")
	if !ok {
		return nil, fmt.Errorf("ListDeserializer needs the formatter property %s, such as %sSerdes$LongSerde", setting, serializationPackage)
	}
	element, err := scalarDecoder(inner+"Deserializer", props, prefix, part)
	return listDecoder(element, map[string]int{"Short": 2, "Integer": 4, "Float": 4, "Long": 8, "Double": 8, "UUID": 36}[inner]), err
}

// scalarDecoder prints what toString returns for the value of one of Kafka's deserializers.
// The exception is ByteArrayDeserializer, for which Java prints an object's address.
func scalarDecoder(class string, props formatProperties, prefix, part string) (decoder, error) {
	switch class {
	case "", "ByteArrayDeserializer":
		return decodeVerbatim, nil
	case "StringDeserializer", "UUIDDeserializer":
		text, err := charsetDecoder(props.text(prefix+part+".deserializer.encoding", props.text(prefix+"deserializer.encoding", "UTF-8")))
		if class == "UUIDDeserializer" {
			return uuidDecoder(text), err
		}
		return text, err
	case "ShortDeserializer":
		return fixedSize(class, 2, func(dst []byte, n uint64) []byte { return strconv.AppendInt(dst, int64(int16(n)), 10) }), nil
	case "IntegerDeserializer":
		return fixedSize(class, 4, func(dst []byte, n uint64) []byte { return strconv.AppendInt(dst, int64(int32(n)), 10) }), nil
	case "LongDeserializer":
		return fixedSize(class, 8, func(dst []byte, n uint64) []byte { return strconv.AppendInt(dst, int64(n), 10) }), nil
	case "FloatDeserializer":
		return fixedSize(class, 4, func(dst []byte, n uint64) []byte {
			return java.AppendFloat(dst, float64(math.Float32frombits(uint32(n))), 32)
		}), nil
	case "DoubleDeserializer":
		return fixedSize(class, 8, func(dst []byte, n uint64) []byte { return java.AppendFloat(dst, math.Float64frombits(n), 64) }), nil
	case "BooleanDeserializer":
		return decodeBoolean, nil
	case "BytesDeserializer":
		return decodeEscaped, nil
	case "ByteBufferDeserializer":
		return func(dst []byte, _ string, data []byte) ([]byte, error) {
			return fmt.Appendf(dst, "java.nio.HeapByteBuffer[pos=0 lim=%d cap=%[1]d]", len(data)), nil
		}, nil
	case "VoidDeserializer":
		return func([]byte, string, []byte) ([]byte, error) {
			return nil, errors.New("VoidDeserializer takes only null")
		}, nil
	}
	return nil, tool.WithHint(fmt.Errorf("deserializer %s is not supported: Barnabas cannot load Java classes", class),
		"The built-in deserializers are %s{String,Short,Integer,Long,Float,Double,Boolean,UUID,Bytes,ByteArray,ByteBuffer,List,Void}Deserializer.", serializationPackage)
}

// fixedSize decodes a big-endian number of size bytes.
func fixedSize(class string, size int, format func(dst []byte, bits uint64) []byte) decoder {
	return func(dst []byte, _ string, data []byte) ([]byte, error) {
		if len(data) != size {
			return nil, fmt.Errorf("%s takes %d bytes, not %d", class, size, len(data))
		}
		var bits uint64
		for _, b := range data {
			bits = bits<<8 | uint64(b)
		}
		return format(dst, bits), nil
	}
}

func decodeBoolean(dst []byte, _ string, data []byte) ([]byte, error) {
	if len(data) != 1 || data[0] > 1 {
		return nil, errors.New("BooleanDeserializer takes one byte, 0 or 1")
	}
	return strconv.AppendBool(dst, data[0] == 1), nil
}

// decodeEscaped prints the backslash and all but printable ASCII as \xNN.
func decodeEscaped(dst []byte, _ string, data []byte) ([]byte, error) {
	const digits = "0123456789ABCDEF"
	for _, b := range data {
		if b >= ' ' && b <= '~' && b != '\\' {
			dst = append(dst, b)
		} else {
			dst = append(dst, '\\', 'x', digits[b>>4], digits[b&15])
		}
	}
	return dst, nil
}

// uuidDecoder parses text as UUID.fromString does, which takes groups of any length, and
// prints the canonical form.
func uuidDecoder(decodeText decoder) decoder {
	invalid := errors.New("UUIDDeserializer takes the text form of a UUID")
	return func(dst []byte, topic string, data []byte) ([]byte, error) {
		text, err := decodeText(nil, topic, data)
		groups := strings.SplitN(string(text), "-", 6)
		if err != nil || len(text) > 36 || len(groups) != 5 {
			return nil, invalid
		}
		for i, width := range []int{8, 4, 4, 4, 12} {
			n, err := strconv.ParseInt(groups[i], 16, 64)
			if err != nil {
				return nil, invalid
			}
			dst = fmt.Appendf(dst, "%0*x-", width, n&(1<<(4*width)-1))
		}
		return dst[:len(dst)-1], nil
	}
}

// charsetDecoder converts one of Java's standard charsets to UTF-8. Malformed input
// becomes U+FFFD.
func charsetDecoder(name string) (decoder, error) {
	var convert func(dst, data []byte) []byte
	switch strings.NewReplacer("-", "", "_", "").Replace(strings.ToUpper(name)) {
	case "UTF8":
		convert = java.AppendUTF8
	case "ISO88591", "LATIN1":
		convert = func(dst, data []byte) []byte { return appendSingleBytes(dst, data, 0xff) }
	case "USASCII", "ASCII":
		convert = func(dst, data []byte) []byte { return appendSingleBytes(dst, data, 0x7f) }
	case "UTF16BE":
		convert = func(dst, data []byte) []byte { return appendUTF16(dst, data, binary.BigEndian) }
	case "UTF16LE":
		convert = func(dst, data []byte) []byte { return appendUTF16(dst, data, binary.LittleEndian) }
	case "UTF16":
		convert = appendMarkedUTF16
	default:
		return nil, fmt.Errorf("encoding %s is not supported: only UTF-8, UTF-16, UTF-16BE, UTF-16LE, ISO-8859-1 and US-ASCII are", name)
	}
	return func(dst []byte, _ string, data []byte) ([]byte, error) { return convert(dst, data), nil }, nil
}

func appendSingleBytes(dst, data []byte, highest byte) []byte {
	for _, b := range data {
		if b > highest {
			dst = utf8.AppendRune(dst, utf8.RuneError)
		} else {
			dst = utf8.AppendRune(dst, rune(b))
		}
	}
	return dst
}

func appendMarkedUTF16(dst, data []byte) []byte {
	switch string(data[:min(len(data), 2)]) {
	case "\xff\xfe":
		return appendUTF16(dst, data[2:], binary.LittleEndian)
	case "\xfe\xff":
		data = data[2:]
	}
	return appendUTF16(dst, data, binary.BigEndian)
}

func appendUTF16(dst, data []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, 0, len(data)/2+1)
	for ; len(data) >= 2; data = data[2:] {
		units = append(units, order.Uint16(data))
	}
	if len(data) > 0 {
		units = append(units, utf8.RuneError)
	}
	return append(dst, string(utf16.Decode(units))...)
}
