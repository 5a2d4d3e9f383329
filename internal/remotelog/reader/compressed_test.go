package reader

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
)

// Aiven's plug-in wrote this directory.
const pluginDir = "../bucket/testdata/plugin"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestSegmentsThatThePluginCompressedAreRead(t *testing.T) {
	const timestamp = 1798284645019 // of all records
	meta := remotelog.Segment{
		Partition: kafka.TopicIDPartition{ID: must(kafka.ParseUUID("npRIs8SrQSeJeDnISxusFA")), Topic: "my-orders", Partition: 3},
		ID:        must(kafka.ParseUUID("iiIJrk59Q76KdaBRoDaq-w")), Start: 991, Last: 1022, Size: 32 * 118, MaxTimestamp: timestamp,
		Epochs: []kafka.EpochStart{{Epoch: 2, Start: 991}, {Epoch: 10, Start: 1000}},
	}
	plain := must(bucket.New(nil, bucket.Layout{Prefix: "plain/"}).Stem(meta))
	s := &source{id: meta.Partition, epochs: meta.Epochs, base: 1023, next: 1023, all: must(os.ReadFile(pluginDir + "/" + plain.Key(bucket.LogSuffix)))}
	for _, prefix := range []string{"zstd/", "zstd-whole/"} {
		w := newWorld(t)
		w.bucket = bucket.New(objectstore.Files(pluginDir), bucket.Layout{Prefix: prefix})
		w.replay(catalog.EncodeSegment(meta))
		finished := meta
		finished.State = remotelog.CopyFinished
		w.replay(catalog.EncodeUpdate(finished))
		for _, from := range []kafka.Offset{991, 999, 1022} {
			w.restart()
			w.mustReadAll(s, from, 200)
			w.restart()
			h := s.history()
			h.LogStart = from
			if got, _, err := w.search(h, w.reader.SearchTime(timestamp)); err != nil || got != s.records(from)[0] {
				t.Errorf("%s from offset %d: %+v, %v", prefix, from, got, err)
			}
		}
	}
}

// compress rewrites a segment of several chunks as the plug-in would have compressed it.
func (w *world) compress(s remotelog.Segment, chunkSize int) {
	encoder := must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest)))
	be := binary.BigEndian
	count := (int(s.Size) + chunkSize - 1) / chunkSize
	sizes := append(be.AppendUint32(nil, uint32(count)), 0, 0, 0, 0, 4) // a base of 0, and 4 bytes for each size
	w.change(s, bucket.LogSuffix, func(log []byte) (packed []byte) {
		for chunk := range slices.Chunk(log, chunkSize) {
			before := len(packed)
			packed = encoder.EncodeAll(chunk, packed)
			sizes = be.AppendUint32(sizes, uint32(len(packed)-before))
		}
		return packed
	})
	w.change(s, bucket.ManifestSuffix, func(b []byte) []byte {
		var manifest map[string]json.RawMessage
		if err := json.Unmarshal(b, &manifest); err != nil {
			w.t.Fatal(err)
		}
		manifest["compression"] = json.RawMessage("true")
		manifest["chunkIndex"] = must(json.Marshal(map[string]any{
			"type": "variable", "originalChunkSize": chunkSize, "originalFileSize": s.Size, "transformedChunks": encoder.EncodeAll(sizes, nil),
		}))
		return must(json.Marshal(manifest))
	})
}

func TestCompressedSegmentsOfManyBlocksAreReadByOffsetAndByTime(t *testing.T) {
	for _, c := range []struct {
		chunkSize int
		memory    int64
	}{{chunkSize: 10_000, memory: 64 << 20}, {chunkSize: 300_000, memory: 64 << 20}, {chunkSize: 300_000, memory: 512 << 10}} {
		w := newWorld(t)
		s := w.source(0)
		for range 2 {
			s.write(300, 5000)
			w.compress(s.seal(), c.chunkSize)
		}
		for _, from := range []kafka.Offset{0, 333, 599, 1199} {
			w.restart(withMemory(c.memory))
			w.mustReadAll(s, from, minBlock)
			w.restart(withMemory(c.memory))
			want := s.records(from)[0]
			if got, _, err := w.search(s.history(), w.reader.SearchTime(want.Timestamp)); err != nil || got != want {
				t.Errorf("%+v: %+v, want %+v; %v", c, got, want, err)
			}
		}
		if got, _, err := w.search(s.history(), w.reader.SearchMax(0)); err != nil || got != s.records(1199)[0] {
			t.Errorf("%+v: the largest timestamp is at %+v; %v", c, got, err)
		}
	}
}
