package sharerec

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"strings"
	"testing"
)

// vector is a message that Apache Kafka wrote. Its JSON is empty if all fields have their defaults.
type vector struct {
	name, json string
	recordType RecordType
	body       []byte
}

func vectors(t testing.TB) []vector {
	text, err := os.ReadFile("testdata/messages.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var all []vector
	for _, line := range strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")[1:] {
		f := strings.Split(line, "\t")
		body, err := hex.DecodeString(f[4])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, vector{name: f[0], recordType: RecordType(f[1][0] - '0'), body: body, json: f[5]})
	}
	if len(all) != 8 {
		t.Fatalf("%d vectors", len(all))
	}
	return all
}

func TestMessagesOfApacheKafkaAreReadAndWrittenByteForByte(t *testing.T) {
	for _, v := range vectors(t) {
		m := newValue(v.recordType)
		if strings.HasSuffix(v.name, "Key") {
			m = newKey(v.recordType)
		}
		if v.json != "" {
			if rest, err := m.ReadFrom(v.body, Version); err != nil || len(rest) > 0 {
				t.Fatalf("%s: %v, %d bytes left", v.name, err, len(rest))
			}
			if got := string(m.AppendJSON(nil, Version)); got != v.json {
				t.Errorf("%s: JSON\n%s, want\n%s", v.name, got, v.json)
			}
		}
		if got, err := m.AppendTo(nil, Version); err != nil || !bytes.Equal(got, v.body) {
			t.Errorf("%s: written as\n%x, %v, want\n%x", v.name, got, err, v.body)
		}
	}
}

func TestMalformedRecordsAreRefused(t *testing.T) {
	value, err := AppendValue(nil, NewShareUpdateValue())
	if err != nil {
		t.Fatal(err)
	}
	for name, src := range map[string][]byte{
		"empty": nil, "negative version": {0xff, 0xff}, "later version": append([]byte{0, 1}, value[2:]...),
		"cut": value[:len(value)-1], "trailing byte": append(value, 0),
	} {
		if _, err := DecodeValue(TypeShareUpdate, src); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if _, err := DecodeKey([]byte{0, 2}); !errors.Is(err, ErrUnknownType) {
		t.Errorf("key of type 2: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, v := range vectors(f) {
		f.Add(append([]byte{0, byte(v.recordType)}, v.body...))
		f.Add(append([]byte{0, 0}, v.body...))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		if key, err := DecodeKey(src); err == nil {
			if again, err := AppendKey(nil, key); err != nil || !bytes.Equal(again, src) {
				t.Fatalf("key %x was written as %x, %v", src, again, err)
			}
		}
		for _, recordType := range []RecordType{TypeShareSnapshot, TypeShareUpdate} {
			value, err := DecodeValue(recordType, src)
			if err != nil {
				continue
			}
			again, err := AppendValue(nil, value)
			if err != nil {
				t.Fatalf("%+v was read but cannot be written: %v", value, err)
			}
			if back, err := DecodeValue(recordType, again); err != nil || !bytes.Equal(AppendValueJSON(nil, back), AppendValueJSON(nil, value)) {
				t.Fatalf("%+v came back as %+v, %v", value, back, err)
			}
		}
	})
}
