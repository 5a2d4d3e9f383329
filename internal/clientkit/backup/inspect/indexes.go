package inspect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// Sizes in the formats of log.dirs, which docs/formats describes. Clients import no storage code.
const (
	SnapshotHeaderSize = 10
	snapshotEntrySize  = 46
	txnEntrySize       = 34
)

// Transaction identifies a transaction in a partition.
type Transaction struct {
	Producer kafka.ProducerID
	First    kafka.Offset
}

// SegmentEnd is what the indexes of a segment say about the log at the segment's end.
type SegmentEnd struct {
	Epochs []kafka.EpochStart
	// Open has the open transactions, with their producers' epochs.
	Open map[Transaction]kafka.ProducerEpoch
	// Aborted are the transactions whose abort markers are in the segment.
	Aborted []Transaction
}

// IsUnusable reports whether an error is about the content or the absence of an object, and is not
// a failure of the store.
func IsUnusable(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrTruncated) ||
		errors.Is(err, bucket.ErrDamaged) || errors.Is(err, bucket.ErrUnsupported)
}

// DecodeIndexes decodes the last three indexes of a segment. An error is a bucket.ErrDamaged.
func DecodeIndexes(m *bucket.Manifest, x remotelog.Indexes) (SegmentEnd, error) {
	epochs, epochsErr := decodeEpochs(x.LeaderEpochs)
	open, snapshotErr := decodeSnapshot(x.ProducerSnapshot)
	aborted, txnErr := decodeAborted(x.Txn)
	if err := errors.Join(epochsErr, snapshotErr, txnErr); err != nil {
		return SegmentEnd{}, fmt.Errorf("%q: %w: %w", m.Stem.Key(bucket.IndexesSuffix), bucket.ErrDamaged, err)
	}
	return SegmentEnd{Epochs: epochs, Open: open, Aborted: aborted}, nil
}

func decodeEpochs(data []byte) ([]kafka.EpochStart, error) {
	malformed := errors.New("the leader epochs are malformed")
	words := strings.Fields(string(data))
	if len(words) < 2 || len(words)%2 != 0 || words[0] != "0" || words[1] != strconv.Itoa(len(words)/2-1) {
		return nil, malformed
	}
	var epochs []kafka.EpochStart
	last := kafka.EpochStart{Epoch: kafka.NoLeaderEpoch}
	for i := 2; i < len(words); i += 2 {
		epoch, epochErr := strconv.ParseInt(words[i], 10, 32)
		start, startErr := strconv.ParseInt(words[i+1], 10, 64)
		next := kafka.EpochStart{Epoch: kafka.LeaderEpoch(epoch), Start: kafka.Offset(start)}
		if epochErr != nil || startErr != nil || next.Epoch <= last.Epoch || next.Start < last.Start {
			return nil, malformed
		}
		epochs = append(epochs, next)
		last = next
	}
	return epochs, nil
}

func decodeSnapshot(data []byte) (map[Transaction]kafka.ProducerEpoch, error) {
	be := binary.BigEndian
	if len(data) < SnapshotHeaderSize || be.Uint16(data) != 1 ||
		be.Uint32(data[2:]) != crc32.Checksum(data[6:], crc32.MakeTable(crc32.Castagnoli)) ||
		int64(len(data)) != SnapshotHeaderSize+int64(be.Uint32(data[6:]))*snapshotEntrySize {
		return nil, errors.New("the producer snapshot is malformed")
	}
	open := map[Transaction]kafka.ProducerEpoch{}
	for entry := data[SnapshotHeaderSize:]; len(entry) > 0; entry = entry[snapshotEntrySize:] {
		if first := kafka.Offset(be.Uint64(entry[38:])); first >= 0 {
			open[Transaction{Producer: kafka.ProducerID(be.Uint64(entry)), First: first}] = kafka.ProducerEpoch(be.Uint16(entry[8:]))
		}
	}
	return open, nil
}

func decodeAborted(data []byte) ([]Transaction, error) {
	be := binary.BigEndian
	var aborted []Transaction
	for ; len(data) > 0; data = data[txnEntrySize:] {
		if len(data) < txnEntrySize || be.Uint16(data) != 0 {
			return nil, errors.New("the transaction index is malformed")
		}
		aborted = append(aborted, Transaction{Producer: kafka.ProducerID(be.Uint64(data[2:])), First: kafka.Offset(be.Uint64(data[10:]))})
	}
	return aborted, nil
}
