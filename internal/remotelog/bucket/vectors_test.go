package bucket

import (
	"bytes"
	"errors"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// The plug-in wrote this directory. testdata/Vectors.java says how.
const pluginDir = "testdata/plugin"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func want(t *testing.T, err, class error) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Fatalf("got error %v, want %v", err, class)
	}
}

// wantNamed also requires that the error names a key.
func wantNamed(t *testing.T, err, class error, key string) {
	t.Helper()
	want(t, err, class)
	if !strings.Contains(err.Error(), key) {
		t.Fatalf("the error %q does not name %s", err, key)
	}
}

// vector is one upload by the plug-in.
type vector struct {
	Layout
	txn []byte
}

func plainVectors() []vector {
	return []vector{
		{Prefix: "plain/", ChunkSize: 1000, txn: []byte("aborted transactions")},
		{Prefix: "even-", ChunkSize: 8 * 118},
		{Prefix: "whole/", txn: []byte{}},
	}
}

func compressedVectors() []vector {
	return []vector{{Prefix: "zstd/", txn: []byte("aborted transactions")}, {Prefix: "zstd-whole/"}}
}

func (v vector) segment() remotelog.Segment {
	return remotelog.Segment{
		Partition: kafka.TopicIDPartition{ID: must(kafka.ParseUUID("npRIs8SrQSeJeDnISxusFA")), Topic: "my-orders", Partition: 3},
		ID:        must(kafka.ParseUUID("iiIJrk59Q76KdaBRoDaq-w")),
		Start:     991, Last: 1022, Size: 32 * 118, MaxTimestamp: 1798284645019, EventTimestamp: 1798284646019, Broker: 1,
		Epochs:        []kafka.EpochStart{{Epoch: 2, Start: 991}, {Epoch: 10, Start: 1000}},
		TxnIndexEmpty: v.txn == nil, State: remotelog.CopyFinished,
	}
}

func (v vector) key(suffix Suffix) string {
	return v.Prefix + "my-orders-npRIs8SrQSeJeDnISxusFA/3/00000000000000000991-iiIJrk59Q76KdaBRoDaq-w" + string(suffix)
}

func (v vector) object(suffix Suffix) []byte {
	return must(os.ReadFile(pluginDir + "/" + v.key(suffix)))
}

func vectorLog() []byte { return plainVectors()[0].object(LogSuffix) }

func (v vector) upload() remotelog.Upload {
	return remotelog.Upload{Log: bytes.NewReader(vectorLog()), Indexes: remotelog.Indexes{
		Time: []byte("times"), ProducerSnapshot: []byte("producers"), LeaderEpochs: []byte("0\n2\n2 0\n10 1000\n"), Txn: v.txn}}
}

func allSuffixes() []Suffix { return []Suffix{LogSuffix, IndexesSuffix, ManifestSuffix} }

// load returns a bucket in memory with the vector's objects.
func (v vector) load() (*Bucket, *memstore.Store) {
	store := memstore.New()
	for _, suffix := range allSuffixes() {
		store.Set(v.key(suffix), v.object(suffix))
	}
	return New(store, v.Layout), store
}

func TestUploadEqualsThePluginsToTheByte(t *testing.T) {
	for _, v := range plainVectors() {
		root := t.TempDir()
		b := must(Open(Config{Layout: v.Layout, Root: root}, nil))
		want(t, b.Upload(t.Context(), v.segment(), v.upload(), nil), nil)
		for _, suffix := range allSuffixes() {
			if got := must(os.ReadFile(root + "/" + v.key(suffix))); !bytes.Equal(got, v.object(suffix)) {
				t.Errorf("%s is\n%q, want\n%q", v.key(suffix), got, v.object(suffix))
			}
		}
	}
}

// wantVector reads all that a manifest describes.
func wantVector(t *testing.T, b *Bucket, s remotelog.Segment, v vector) {
	t.Helper()
	ctx := t.Context()
	m, err := b.Manifest(ctx, s)
	want(t, err, nil)
	want(t, b.CheckSizes(ctx, m), nil)
	s.Custom = nil
	if !reflect.DeepEqual(m.Segment, s) {
		t.Errorf("%s describes %+v", m.Stem, m.Segment)
	}
	indexes := v.upload().Indexes
	all := must(b.ReadIndexes(ctx, m, OffsetIndex, TxnIndex))
	for i, index := range indexFields(&indexes) {
		if one := must(b.ReadIndex(ctx, m, Index(i))); !bytes.Equal(one, *index) || !bytes.Equal(*indexFields(&all)[i], *index) {
			t.Errorf("%s: index %d is %q", m.Stem, i, one)
		}
	}
	log := vectorLog()
	bounds := []int64{0, 1, 999, 1000, 1001, 2500, 3000, int64(len(log)) - 1, int64(len(log))}
	for i, from := range bounds {
		for _, to := range bounds[i+1:] {
			body := must(b.OpenLog(ctx, m, from, to-from))
			got, err := io.ReadAll(body)
			if err := errors.Join(err, body.Close()); err != nil || !bytes.Equal(got, log[from:to]) {
				t.Fatalf("%s: bytes %d to %d differ: %v", m.Stem, from, to, err)
			}
		}
	}
	wantNamed(t, b.ReadLog(ctx, m, make([]byte, 2), int64(len(log))-1), objectstore.ErrInvalid, string(m.Stem))
}

func TestReadsWhatThePluginWrote(t *testing.T) {
	for _, v := range append(plainVectors(), compressedVectors()...) {
		wantVector(t, New(objectstore.Files(pluginDir), v.Layout), v.segment(), v)
	}
}

func TestCustomMetadataOverridesPrefixAndName(t *testing.T) {
	b := New(objectstore.Files(pluginDir), Layout{Prefix: "changed/"})
	var v vector
	s := v.segment()
	s.Custom = must(os.ReadFile(pluginDir + "/custom-metadata"))
	wantVector(t, b, s, v)
	for n := 1; n < len(s.Custom); n++ {
		cut := s
		cut.Custom = s.Custom[:n]
		want(t, b.Delete(t.Context(), cut), objectstore.ErrInvalid)
	}
	s.Custom = []byte("\x02\x02\x04\x04a/b\x09\x01?") // A name, and an unknown tag.
	if stem := must(b.Stem(s)); stem != "changed/a/b" {
		t.Errorf("the stem is %s", stem)
	}
}

func TestCopyKeepsTheContentAndTheSource(t *testing.T) {
	for _, v := range append(plainVectors(), compressedVectors()...) {
		from, store := v.load()
		m := must(from.Manifest(t.Context(), v.segment()))
		want(t, from.Copy(t.Context(), from, m, v.segment()), objectstore.ErrInvalid)
		s := v.segment()
		s.Partition = kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "restored", Partition: 3}
		s.ID = kafka.UUID{2}
		s.Broker = -1
		for _, to := range []*Bucket{New(store, Layout{Prefix: "new/"}), New(memstore.New(), Layout{})} {
			want(t, to.Copy(t.Context(), from, m, s), nil)
			want(t, to.Copy(t.Context(), from, m, s), nil)
			wantVector(t, to, s, v)
			want(t, to.Delete(t.Context(), s), nil)
		}
		wantVector(t, from, v.segment(), v)
		if n := store.Counts().Requests[memstore.Copy]; n != 4 {
			t.Errorf("the store made %d copies", n)
		}
		s.Last++
		want(t, from.Copy(t.Context(), from, m, s), objectstore.ErrInvalid)
	}
}

func TestListedNamesLeadToManifests(t *testing.T) {
	v := plainVectors()[1]
	b, _ := v.load()
	ctx := t.Context()
	want(t, b.PutObject(ctx, "_backup/1/index", []byte("a")), nil)
	var found []string
	for entry, err := range b.List(ctx, "") {
		want(t, err, nil)
		name, suffix, ok := ParseName(entry.Key)
		if !ok {
			found = append(found, entry.Key+"="+string(must(b.GetObject(ctx, entry.Key, 1))))
			want(t, b.DeleteObject(ctx, entry.Key), nil)
			continue
		}
		found = append(found, string(suffix))
		if m := must(b.ManifestOf(ctx, name)); !reflect.DeepEqual(m.Segment, v.segment()) {
			t.Errorf("%s leads to %+v", entry.Key, m.Segment)
		}
	}
	if got := strings.Join(found, " "); got != "_backup/1/index=a .indexes .log .rsm-manifest" {
		t.Errorf("the listing is %s", got)
	}
	_, err := b.GetObject(ctx, "_backup/1/index", 1)
	wantNamed(t, err, objectstore.ErrNotFound, "even-_backup/1/index")
}

func FuzzManifest(f *testing.F) {
	for _, v := range append(plainVectors(), compressedVectors()...) {
		f.Add(v.object(ManifestSuffix))
	}
	v := compressedVectors()[0]
	b, _ := v.load()
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := decodeManifest(data)
		if err != nil {
			if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrUnsupported) {
				t.Fatal(err)
			}
			return
		}
		if again := must(decodeManifest(must(m.encode()))); !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v became %+v", m, again)
		}
		m.Stem = Stem(v.key(""))
		size := min(100, m.Segment.Size)
		if err := b.ReadLog(t.Context(), m, make([]byte, size), int64(m.Segment.Size-size)); err != nil {
			want(t, err, ErrDamaged)
		}
	})
}

func FuzzChunkSizes(f *testing.F) {
	f.Add([]byte{0, 0, 0, 2, 0, 0, 0, 9, 1, 0, 0, 0, 0, 5}, uint8(2))
	f.Fuzz(func(t *testing.T, data []byte, count uint8) {
		if sizes, ok := unpackSizes(data, int64(count)); ok && len(sizes) != int(count) {
			t.Fatalf("%d sizes for %d chunks", len(sizes), count)
		}
	})
}

func FuzzKeys(f *testing.F) {
	f.Add(vector{}.key(LogSuffix), must(os.ReadFile(pluginDir+"/custom-metadata")))
	b := New(memstore.New(), Layout{})
	f.Fuzz(func(t *testing.T, key string, custom []byte) {
		name, suffix, ok := ParseName(key)
		s := remotelog.Segment{Partition: name.Partition, Start: name.Start, ID: name.ID}
		if ok && must(b.Stem(s)).Key(suffix) != key {
			t.Fatalf("%q is not the key of %+v", key, name)
		}
		s.Custom = custom
		if _, err := b.Stem(s); err != nil {
			want(t, err, objectstore.ErrInvalid)
		}
	})
}
