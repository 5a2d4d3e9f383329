package console

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/cli/tool"
)

func TestRecordsArePrintedAsApachePrintsThem(t *testing.T) {
	rec := &kgo.Record{
		Key: []byte("k"), Value: []byte{0, 0, 0, 7}, Partition: 2, Offset: 9, Timestamp: time.UnixMilli(1000),
		Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("x")}, {Key: "n"}},
	}
	const all = "print.timestamp=true print.partition=true print.offset=true print.delivery=true print.epoch=true print.headers=true print.key=true"
	for properties, want := range map[string]string{
		"": "\x00\x00\x00\x07\n",
		"value.deserializer=org.apache.kafka.common.serialization.IntegerDeserializer":                                            "7\n",
		"print.value=false print.key=true line.separator=;":                                                                       "k;",
		all + " value.deserializer=IntegerDeserializer key.separator=|":                                                           "CreateTime:1000|Partition:2|Offset:9|Delivery:NOT_PRESENT|Epoch:NOT_PRESENT|h:x,n:null|k|7\n",
		"print.headers=true headers.separator=; null.literal=NIL print.value=false":                                               "h:x;n:NIL\n",
		"value.deserializer=LongDeserializer":                                                                                     "Size of data received by deserializer is not 8",
		"value.deserializer=com.example.D":                                                                                        "deserializer com.example.D is not supported",
		"key.deserializer=FloatDeserializer value.deserializer=BooleanDeserializer print.key=true print.value=false print.x=true": "Size of data received by deserializer is not 4",
	} {
		props, err := tool.ReadProperties("", strings.Fields(properties))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		f, err := newFormatter(props, "", "")
		if err == nil {
			err = f.print(&out, rec)
		}
		got := out.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", properties, got, want)
		}
	}
	f, err := newFormatter(map[string]string{"print.timestamp": "true", "print.headers": "true"}, "", "")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := f.print(&out, &kgo.Record{Timestamp: time.UnixMilli(-1)}); err != nil || out.String() != "NO_TIMESTAMP\tNO_HEADERS\tnull\n" {
		t.Errorf("nothing to print: %q, %v", &out, err)
	}
	if err := f.print(failingWriter{}, rec); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a writer that fails: %v", err)
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
