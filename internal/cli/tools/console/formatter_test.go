package console

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/tool"
)

func TestRecordsArePrintedAsApachePrintsThem(t *testing.T) {
	rec := &client.Record{
		Key: []byte("k"), Value: []byte{0, 0, 0, 7}, Partition: 2, Offset: 9, Timestamp: time.UnixMilli(1000),
		Headers: []client.Header{{Key: "h", Value: []byte("x")}, {Key: "n"}},
	}
	const all = "print.timestamp=true print.partition=true print.offset=true print.delivery=true print.epoch=true print.headers=true print.key=true"
	for properties, want := range map[string]string{
		"": "\x00\x00\x00\x07\n",
		"value.deserializer=org.apache.kafka.common.serialization.IntegerDeserializer":                                            "7\n",
		"print.value=false print.key=true line.separator=;":                                                                       "k;",
		all + " value.deserializer=IntegerDeserializer key.separator=|":                                                           "CreateTime:1000|Partition:2|Offset:9|Delivery:NOT_PRESENT|Epoch:NOT_PRESENT|h:x,n:null|k|7\n",
		"print.headers=true headers.separator=; null.literal=NIL print.value=false":                                               "h:x;n:NIL\n",
		"value.deserializer=LongDeserializer":                                                                                     "LongDeserializer takes 8 bytes, not 4",
		"value.deserializer=com.example.D":                                                                                        "deserializer com.example.D is not supported",
		"key.deserializer=FloatDeserializer value.deserializer=BooleanDeserializer print.key=true print.value=false print.x=true": "FloatDeserializer takes 4 bytes, not 1",
	} {
		if got := format(t, properties, rec); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", properties, got, want)
		}
	}
	if got := format(t, "print.timestamp=true print.headers=true", &client.Record{Timestamp: time.UnixMilli(-1)}); got != "NO_TIMESTAMP\tNO_HEADERS\tnull\n" {
		t.Errorf("an empty record: %q", got)
	}
}

// format returns the text of a record, or of the error.
func format(t *testing.T, properties string, r *client.Record) string {
	t.Helper()
	props, err := tool.ReadProperties("", strings.Fields(properties))
	if err != nil {
		t.Fatal(err)
	}
	f, err := newLineFormatter(props)
	if err != nil {
		return err.Error()
	}
	text, err := f.appendRecord(nil, r)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

const listOf = "ListDeserializer value.deserializer.default.list.value.serde.inner=" + serializationPackage + "Serdes$"

func TestDeserializersPrintWhatJavaPrints(t *testing.T) {
	double := func(v float64) string { return string(binary.BigEndian.AppendUint64(nil, math.Float64bits(v))) }
	float := func(v float32) string { return string(binary.BigEndian.AppendUint32(nil, math.Float32bits(v))) }
	const encoded = "StringDeserializer value.deserializer.deserializer.encoding="
	for _, c := range []struct{ class, data, want string }{
		{"DoubleDeserializer", double(100), "100.0\n"},
		{"DoubleDeserializer", double(1234567.5), "1234567.5\n"},
		{"DoubleDeserializer", double(1e7), "1.0E7\n"},
		{"DoubleDeserializer", double(-1e-20), "-1.0E-20\n"},
		{"DoubleDeserializer", double(math.SmallestNonzeroFloat64), "4.9E-324\n"},
		{"DoubleDeserializer", double(math.Inf(-1)), "-Infinity\n"},
		{"FloatDeserializer", float(0.1), "0.1\n"},
		{"FloatDeserializer", float(math.MaxFloat32), "3.4028235E38\n"},
		{"FloatDeserializer", float(float32(math.NaN())), "NaN\n"},
		{"ShortDeserializer", "\xff\xfe", "-2\n"},
		{"BooleanDeserializer", "\x01", "true\n"},
		{"BooleanDeserializer", "\x02", "BooleanDeserializer takes one byte, 0 or 1"},
		{"BytesDeserializer", "a\\\x00\xff", `a\x5C\x00\xFF` + "\n"},
		{"ByteBufferDeserializer", "abc", "java.nio.HeapByteBuffer[pos=0 lim=3 cap=3]\n"},
		{"UUIDDeserializer", "123E4567-E89B-12D3-A456-426614174000", "123e4567-e89b-12d3-a456-426614174000\n"},
		{"UUIDDeserializer", "1-2-3-4-5", "00000001-0002-0003-0004-000000000005\n"},
		{"UUIDDeserializer", "1-2-3-4", "UUIDDeserializer takes the text form of a UUID"},
		{"VoidDeserializer", "", "VoidDeserializer takes only null"},
		{"StringDeserializer", "a\xe2\x82b\xff\xff", "a\ufffdb\ufffd\ufffd\n"},
		{encoded + "ISO-8859-1", "caf\xe9", "café\n"},
		{encoded + "UTF-16", "\xff\xfea\x00", "a\n"},
		{encoded + "UTF-16BE", "\x00a\x00", "a\ufffd\n"},
		{listOf + "ShortSerde", "\x00" + "\x00\x00\x00\x01\x00\x00\x00\x01" + "\x00\x00\x00\x03\x00\x07\x00\x08", "[7, null, 8]\n"},
		{listOf + "StringSerde", "\x01\x00\x00\x00\x02\x00\x00\x00\x01a\xff\xff\xff\xff", "[a, null]\n"},
		{listOf + "StringSerde", "\x01\x7f\xff\xff\xff", errMalformedList.Error()},
	} {
		if got := format(t, "value.deserializer="+serializationPackage+c.class, &client.Record{Value: []byte(c.data)}); got != c.want {
			t.Errorf("%s %q: %q, want %q", c.class, c.data, got, c.want)
		}
	}
}

func FuzzDeserializers(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x01\x00\x00\x00\x091-2-3-4-5"))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, class := range []string{"StringDeserializer", "DoubleDeserializer", "StringDeserializer value.deserializer.deserializer.encoding=UTF-16", listOf + "UUIDSerde", listOf + "ShortSerde"} {
			if text := format(t, "value.deserializer="+class, &client.Record{Value: data}); strings.ToValidUTF8(text, "") != text {
				t.Errorf("%s prints %q", class, text)
			}
		}
	})
}
