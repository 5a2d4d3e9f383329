package journal

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/record"
)

const formatPage = "../../../docs/formats/backup-journal.md"

func readFile(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func compress(t testing.TB, text []byte) []byte {
	var data bytes.Buffer
	w, err := gzip.NewWriterLevel(&data, gzip.NoCompression)
	if err == nil {
		_, err = w.Write(text)
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func decompress(t testing.TB, data []byte) []byte {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func exampleOfThePage(t testing.TB) []byte {
	_, example, _ := strings.Cut(string(readFile(t, formatPage)), "```json\n")
	example, _, _ = strings.Cut(example, "```")
	return []byte(example)
}

func TestExampleOfTheJournalPage(t *testing.T) {
	example := exampleOfThePage(t)
	var e entry
	if err := decode(compress(t, example), &e); err != nil {
		t.Fatal(err)
	}
	data, err := encode(&e)
	var want bytes.Buffer
	if err := errors.Join(err, json.Compact(&want, example)); err != nil {
		t.Fatal(err)
	}
	if got := decompress(t, data); !bytes.Equal(got, want.Bytes()) {
		t.Errorf("the entry is written as\n%s\nwant\n%s", got, &want)
	}
	var topics topicFilter
	topics.add(e.Ranges[0].Topic)
	if text, _ := topics.MarshalText(); topics != e.Packs[0].Topics {
		t.Errorf("the filter of the topic is %s", text)
	}
}

// The page documents the fields that a reader of a point needs. Those of Progress and Commit are the writer's own.
func TestJournalPageNamesEveryField(t *testing.T) {
	page := string(readFile(t, formatPage))
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		if kind := typ.Kind(); kind == reflect.Pointer || kind == reflect.Slice {
			visit(typ.Elem())
		}
		if typ.Kind() != reflect.Struct || typ.Name() == "Progress" || typ.Name() == "Commit" {
			return
		}
		for field := range typ.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name != "" && !strings.Contains(page, "`"+name+"`") {
				t.Errorf("the page lacks the field %s of %v", name, typ)
			}
			if name != "" || field.Anonymous {
				visit(field.Type)
			}
		}
	}
	for _, d := range newDocuments() {
		visit(reflect.TypeOf(d))
	}
}

func newDocuments() []document {
	return []document{&entry{}, &spanDocument{}, &packIndex{}, &chapterIndex{}}
}

func TestNewerVersionIsNoDamage(t *testing.T) {
	o := &objects{}
	err := o.decode(entryName(1), compress(t, []byte(`{"number":"one","version":2}`)), &entry{})
	if errors.Is(err, ErrDamaged) || !errors.Is(err, errVersion) || !strings.Contains(err.Error(), entryName(1)) {
		t.Errorf("got %v", err)
	}
	if err := decode(compress(t, []byte(`{"version":1,"runs":[],"later":true}`)), &packIndex{}); err != nil {
		t.Errorf("an unknown field: %v", err)
	}
}

func TestReferenceCannotLeaveItsDirectory(t *testing.T) {
	text := bytes.Replace(exampleOfThePage(t), []byte(`"packs/`), []byte(`"../../packs/`), 1)
	if err := decode(compress(t, text), &entry{}); err == nil {
		t.Error("the entry is accepted")
	}
}

// FuzzDocument decodes a text as each kind of document, and uses the result as a reader does.
func FuzzDocument(f *testing.F) {
	f.Add(exampleOfThePage(f))
	f.Add([]byte(`{"version":1,"runs":[{"from":1,"to":2,"bytes":4,"crc":1}],"entries":[{"number":1,"size":4}]}`))
	names, err := filepath.Glob("testdata/format1/*/_backup/journal/[es]*/*")
	if err != nil {
		f.Fatal(err)
	}
	for _, name := range names {
		f.Add(decompress(f, readFile(f, name)))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		data := compress(t, text)
		for _, d := range newDocuments() {
			_ = decode(text, d) // as if it were compressed
		}
		var e entry
		if decode(data, &e) == nil {
			useEntry(t, &e, data)
		}
		useIndex(t, data)
	})
}

func useEntry(t *testing.T, e *entry, data []byte) {
	e.Full = true
	v := &view{}
	v.apply(e, data)
	v.spans()
	v.chapters()
	e.usage(v.point.Needs())
	for id := range v.point.Partitions {
		v.point.Restored(id, 0)
	}
	again := changesBetween(state.New(), v.point.State)
	s := state.New()
	again.applyTo(s)
	if rest := changesBetween(s, v.point.State); !reflect.ValueOf(rest).IsZero() {
		t.Errorf("the changes omit %+v", rest)
	}
}

func useIndex(t *testing.T, index []byte) {
	store := memstore.New()
	o := &objects{Store: store}
	object := append([]byte("body"), index...)
	r := reference{Name: "object", Size: int64(len(object)), IndexSize: int64(len(index)), IndexCRC: checksum(index)}
	store.Set(o.key(r.Name), object)
	opened, err := o.openPack(t.Context(), pack{reference: r})
	if err == nil {
		_, err = o.readRuns(t.Context(), opened, func(state.Piece) bool { return true }, new([]byte))
	}
	for _, err := range []error{err, o.replay(t.Context(), Chapter{reference: r}, 1, func(*entry, *state.State) {})} {
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, errVersion) {
			t.Errorf("an error without a class: %v", err)
		}
	}
}

func FuzzRun(f *testing.F) {
	builder := record.NewBuilder(record.BatchOptions{})
	builder.Append(record.Record{Value: []byte("value")})
	batch, err := builder.Build()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(bytes.Repeat(batch, 3))
	f.Add([]byte(batch[:len(batch)-1]))
	f.Fuzz(func(t *testing.T, data []byte) {
		seen := 0
		size := 0
		kept, err := run{batches: bytes.Clone(data)}.filter(func(h record.Header) bool {
			seen++
			size += h.Size * (seen % 2)
			return seen%2 == 1
		})
		if err != nil {
			return
		}
		if _, err := (run{batches: kept}).filter(func(record.Header) bool { return true }); err != nil || len(kept) != size {
			t.Errorf("%d bytes are kept, want %d: %v", len(kept), size, err)
		}
	})
}
