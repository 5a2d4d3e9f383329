package remoterec

import (
	"bytes"
	"encoding/hex"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// rows returns the fields of the lines of a file that Apache Kafka 4.4.0's classes wrote.
func rows(file string) (rows [][]string) {
	for line := range strings.Lines(string(must(os.ReadFile(file)))) {
		if !strings.HasPrefix(line, "#") {
			rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
		}
	}
	return rows
}

// framed returns the value of a row of messages.tsv: module, name, type, version, variant, hex, JSON.
func framed(row []string) []byte {
	header := []byte{1, byte(must(strconv.Atoi(row[2]))), byte(must(strconv.Atoi(row[3])))}
	return append(header, must(hex.DecodeString(row[5]))...)
}

func TestMessagesOfApacheKafkaAreReadAndWrittenBack(t *testing.T) {
	vectors := rows("testdata/messages.tsv")
	if len(vectors) != 11 {
		t.Fatalf("%d vectors", len(vectors))
	}
	for _, row := range vectors {
		value := framed(row)
		m := must(Decode(value))
		if again := must(Encode(m)); !bytes.Equal(again, value) {
			t.Errorf("%s %s is written back as %x", row[1], row[4], again)
		}
		text := m.(interface{ AppendJSON([]byte, int16) []byte }).AppendJSON(nil, 0)
		if row[6] != "" && string(text) != row[6] {
			t.Errorf("%s %s:\n got %s\nwant %s", row[1], row[4], text, row[6])
		}
	}
}

func TestValuesThatApacheKafkaDoesNotWriteAreRefused(t *testing.T) {
	valid := framed(rows("testdata/messages.tsv")[1])
	invalid := map[string][]byte{
		"frame version":  append([]byte{2}, valid[1:]...),
		"type":           append([]byte{1, 4}, valid[2:]...),
		"version":        append([]byte{1, 0, 1}, valid[3:]...),
		"huge type":      append([]byte{1, 0x80, 0x80, 0x04}, valid[2:]...),
		"trailing bytes": append(bytes.Clone(valid), 0),
	}
	for size := range valid {
		invalid["first "+strconv.Itoa(size)+" bytes"] = valid[:size]
	}
	for name, value := range invalid {
		if m, err := Decode(value); err == nil {
			t.Errorf("%s: decoded as %+v", name, m)
		}
	}
}

func TestPartitionIsApacheKafkas(t *testing.T) {
	vectors := rows("testdata/partitions.tsv")
	if len(vectors) < 4 {
		t.Fatalf("%d vectors", len(vectors))
	}
	for _, row := range vectors {
		p := kafka.TopicIDPartition{ID: must(kafka.ParseUUID(row[0])), Partition: int32(must(strconv.Atoi(row[1])))}
		for count, want := range map[int32]string{50: row[2], 5: row[3]} {
			if got := Partition(p, count); strconv.Itoa(int(got)) != want {
				t.Errorf("%v of %d partitions: %d, want %s", p, count, got, want)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, row := range rows("testdata/messages.tsv") {
		f.Add(framed(row))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		m, err := Decode(value)
		if err != nil {
			return
		}
		if again := must(Decode(must(Encode(m)))); !reflect.DeepEqual(again, m) {
			t.Errorf("%+v is read back as %+v", m, again)
		}
	})
}
