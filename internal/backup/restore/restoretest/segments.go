package restoretest

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// SourceLog is one history of a partition, with one batch for each offset.
type SourceLog struct {
	Epochs []kafka.EpochStart
	// Events has one letter for each offset: "." is a plain record, and "a" to "c" a record of that
	// producer's transaction. "A" to "C" abort it, and "1" to "3" commit it.
	Events string
}

// RemoteStore is a bucket in memory with remote segments of partition 0 of the topic t.
type RemoteStore struct {
	T      *testing.T
	Store  *memstore.Store
	Bucket *bucket.Bucket
	count  byte
}

// NewSource returns an empty RemoteStore.
func NewSource(t *testing.T) *RemoteStore {
	store := memstore.New()
	return &RemoteStore{T: t, Store: store, Bucket: bucket.New(store, bucket.Layout{})}
}

// Upload stores the offsets of a log from start to end as a broker would, and returns the keys' stem.
func (s *RemoteStore) Upload(log SourceLog, start, end kafka.Offset) string {
	s.count++
	segment := remotelog.Segment{Partition: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}, ID: kafka.UUID{s.count},
		Start: start, Last: end - 1, Epochs: epochsWithin(log.Epochs, start, end), MaxTimestamp: 1000}
	var data, aborted []byte
	open := map[kafka.ProducerID]kafka.Offset{}
	for offset := range end {
		event := log.Events[offset]
		producer := kafka.ProducerID(event & 0xf)
		options := record.BatchOptions{BaseOffset: offset, LeaderEpoch: epochsWithin(log.Epochs, offset, offset+1)[0].Epoch, Transactional: event != '.', Control: event != '.' && event < 'a'}
		content := record.Record{Value: []byte{event}}
		if options.Transactional {
			options.Producer = &record.Producer{ID: producer}
		}
		if _, begun := open[producer]; event >= 'a' && !begun {
			open[producer] = offset
		}
		if options.Control && event >= 'A' && offset >= start {
			aborted = AppendFields(append(aborted, 0, 0), int64(producer), int64(open[producer]), int64(offset), 0)
		}
		if options.Control {
			content = record.EndTxnMarker{Commit: event < 'A'}.Record(0)
			delete(open, producer)
		}
		builder := record.NewBuilder(options)
		builder.Append(content)
		batch, err := builder.Build()
		check(s.T, err)
		if offset >= start {
			data = append(data, batch...)
		}
	}
	segment.Size = int32(len(data))
	segment.TxnIndexEmpty = aborted == nil
	indexes := remotelog.Indexes{LeaderEpochs: logstate.EncodeEpochs(epochsWithin(log.Epochs, 0, end)), ProducerSnapshot: SnapshotOf(open), Txn: aborted}
	check(s.T, s.Bucket.Upload(s.T.Context(), segment, remotelog.Upload{Log: bytes.NewReader(data), Indexes: indexes}, nil))
	return bucket.NameOf(segment).String()
}

// AppendFields appends big-endian integers.
func AppendFields(b []byte, fields ...int64) []byte {
	for _, field := range fields {
		b = binary.BigEndian.AppendUint64(b, uint64(field))
	}
	return b
}

// SnapshotOf encodes a producer snapshot with the first offsets of open transactions.
func SnapshotOf(open map[kafka.ProducerID]kafka.Offset) []byte {
	snapshot := binary.BigEndian.AppendUint32([]byte{0, 1, 0, 0, 0, 0}, uint32(len(open)))
	for producer, first := range open {
		snapshot = AppendFields(append(AppendFields(snapshot, int64(producer)), make([]byte, 30)...), int64(first))
	}
	binary.BigEndian.PutUint32(snapshot[2:], crc32.Checksum(snapshot[6:], crc32.MakeTable(crc32.Castagnoli)))
	return snapshot
}

// Plain returns a log of 40 records without transactions, which has epoch 0 and then the given ones.
func Plain(epochs ...kafka.EpochStart) SourceLog {
	return SourceLog{Epochs: append([]kafka.EpochStart{{}}, epochs...), Events: strings.Repeat(".", 40)}
}

// BackupOf returns the partition of a point at which a log had an end.
func BackupOf(log SourceLog, end kafka.Offset) state.Partition {
	p := state.Partition{Wanted: end}
	for _, e := range log.Epochs {
		p.Epochs = append(p.Epochs, state.Epoch(e))
	}
	return p
}

// epochsWithin returns the epochs that have offsets in a range. None starts before the range.
func epochsWithin(epochs []kafka.EpochStart, from, to kafka.Offset) []kafka.EpochStart {
	var within []kafka.EpochStart
	for i, e := range epochs {
		e.Start = max(e.Start, from)
		if e.Start < to && (i+1 == len(epochs) || epochs[i+1].Start > e.Start) {
			within = append(within, e)
		}
	}
	return within
}
