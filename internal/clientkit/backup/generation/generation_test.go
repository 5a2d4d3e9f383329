package generation

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// example returns the index of docs/formats/backup.md, without white space, and as an object.
func example() (text string, object []byte) {
	_, page, _ := strings.Cut(string(must(os.ReadFile("../../../../docs/formats/backup.md"))), "```json\n")
	page, _, _ = strings.Cut(page, "```")
	text = strings.Join(strings.Fields(page), "")
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	must(w.Write([]byte(text)))
	must(0, w.Close())
	return text, packed.Bytes()
}

func TestTheDocumentedIndexIsReadAndWritten(t *testing.T) {
	want, object := example()
	encoded := must(must(decodeIndex(object)).encode())
	if got := string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(encoded)))))); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDamagedObjectsAreNamed(t *testing.T) {
	store := memstore.New()
	b := bucket.New(store, bucket.Layout{Prefix: "p/"})
	var w RecordsWriter
	must(0, w.Add(record.Record{Offset: 5, Key: []byte("k")}))
	must(0, w.Add(record.Record{Offset: 1 << 40, Key: []byte("l"), Value: []byte{}}))
	records := must(w.Write(t.Context(), b, 3))
	must(0, Write(t.Context(), b, &Index{Number: 3, ClusterID: "c"}))
	read := func() (*Index, error) {
		index, err := Read(t.Context(), b, 3)
		return index, errors.Join(err, ReadRecords(t.Context(), b, 3, *records, func(*record.Record) error {
			return nil
		}))
	}
	intact, err := read()
	must(0, err)
	for _, key := range store.Keys() {
		data, _ := store.Object(key)
		for i := range data {
			flipped := slices.Clone(data)
			flipped[i] ^= 4
			for _, harmed := range [][]byte{flipped, data[:i]} {
				store.Set(key, harmed)
				index, err := read()
				// Some bytes of a gzip header have no meaning.
				if err == nil && strings.HasSuffix(key, indexFile) && reflect.DeepEqual(index, intact) {
					continue
				}
				if !errors.Is(err, bucket.ErrDamaged) || !strings.Contains(err.Error(), key) {
					t.Fatalf("%s at %d: %v", key, i, err)
				}
			}
		}
		store.Set(key, data)
	}
}

func FuzzDecodeIndex(f *testing.F) {
	_, object := example()
	f.Add(object)
	f.Fuzz(func(t *testing.T, data []byte) {
		x, err := decodeIndex(data)
		if err == nil && slices.ContainsFunc(x.Topics, func(t Topic) bool { return len(t.Partitions) == 0 }) {
			t.Error("a topic without partitions is accepted")
		}
	})
}
