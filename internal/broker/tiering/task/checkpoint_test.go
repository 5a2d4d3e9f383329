package task

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// snapshotAt returns a snapshot of one producer whose last batch ends at an offset.
func snapshotAt(last kafka.Offset) []byte {
	const header, entry = 10, 46
	be := binary.BigEndian
	b := make([]byte, header+entry)
	be.PutUint16(b, 1)
	be.PutUint32(b[6:], 1)
	be.PutUint64(b[header+14:], uint64(last))
	be.PutUint32(b[2:], crc32.Checksum(b[6:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func TestTheIndexesOfAnotherSegmentAreNoCheckpoint(t *testing.T) {
	const epochs = "0\n2\n1 10\n3 25\n"
	s := remotelog.Segment{
		Partition: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}, ID: kafka.UUID{2}, Start: 20, Last: 29,
		Epochs: []kafka.EpochStart{{Epoch: 1, Start: 20}, {Epoch: 3, Start: 25}},
	}
	store := memstore.New()
	w := &Worker{o: Options{Bucket: bucket.New(store, bucket.Layout{})}}
	own := remotelog.Indexes{ProducerSnapshot: snapshotAt(29), LeaderEpochs: []byte(epochs)}
	expectError(t, w.o.Bucket.Upload(t.Context(), s, remotelog.Upload{Log: bytes.NewReader(nil), Indexes: own}, nil), nil)
	_, err := w.Checkpoint(t.Context(), s)
	expectError(t, err, nil)
	stem, err := w.o.Bucket.Stem(s)
	expectError(t, err, nil)
	key := stem.Key(bucket.IndexesSuffix)
	for name, object := range map[string][]byte{
		"longer":                append(snapshotAt(29), epochs+"more"...),
		"later producers":       append(snapshotAt(30), epochs...),
		"epoch begins later":    append(snapshotAt(29), "0\n2\n1 10\n3 26\n"...),
		"epoch begins earlier":  append(snapshotAt(29), "0\n2\n1 10\n3 24\n"...),
		"another epoch follows": append(snapshotAt(29), "0\n2\n3 25\n4 27\n"...),
		"later epochs only":     append(snapshotAt(29), "0\n2\n1 30\n3 35\n"...),
	} {
		store.Set(key, object)
		if _, err := w.Checkpoint(t.Context(), s); !errors.Is(err, bucket.ErrDamaged) || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
