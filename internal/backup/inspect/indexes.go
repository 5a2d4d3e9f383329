package inspect

import (
	"errors"
	"fmt"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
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
	missingOrShort := errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrTruncated)
	undecodable := errors.Is(err, bucket.ErrDamaged) || errors.Is(err, bucket.ErrUnsupported)
	return missingOrShort || undecodable
}

// DecodeIndexes decodes the last three indexes of a segment. An error is a bucket.ErrDamaged.
func DecodeIndexes(m *bucket.Manifest, x remotelog.Indexes) (SegmentEnd, error) {
	epochs, epochsErr := decodeEpochs(x.LeaderEpochs)
	open, snapshotErr := decodeOpen(x.ProducerSnapshot)
	aborted, txnErr := decodeAborted(x.Txn)
	if err := errors.Join(epochsErr, snapshotErr, txnErr); err != nil {
		return SegmentEnd{}, fmt.Errorf("%q: %w: %w", m.Stem.Key(bucket.IndexesSuffix), bucket.ErrDamaged, err)
	}
	return SegmentEnd{Epochs: epochs, Open: open, Aborted: aborted}, nil
}

func decodeEpochs(data []byte) ([]kafka.EpochStart, error) {
	epochs, err := logstate.ParseEpochs(data)
	if err != nil {
		return nil, fmt.Errorf("the leader epochs are malformed: %w", err)
	}
	for i := 1; i < len(epochs); i++ {
		if epochs[i].Epoch <= epochs[i-1].Epoch || epochs[i].Start < epochs[i-1].Start {
			return nil, errors.New("the leader epochs are out of order")
		}
	}
	return epochs, nil
}

func decodeOpen(snapshot []byte) (map[Transaction]kafka.ProducerEpoch, error) {
	open := map[Transaction]kafka.ProducerEpoch{}
	return open, logstate.DecodeSnapshot(snapshot, func(p logstate.Producer) {
		if p.TxnStart >= 0 {
			open[Transaction{Producer: p.ID, First: p.TxnStart}] = p.Epoch
		}
	})
}

func decodeAborted(index []byte) ([]Transaction, error) {
	var aborted []Transaction
	for ; len(index) > 0; index = index[logstate.AbortedTxnSize:] {
		t, err := logstate.ParseAbortedTxn(index)
		if err != nil {
			return nil, err
		}
		aborted = append(aborted, Transaction{Producer: t.ProducerID, First: t.FirstOffset})
	}
	return aborted, nil
}
