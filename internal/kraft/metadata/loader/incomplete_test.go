package loader

import (
	"io"
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// cutOff is a snapshot whose file ends early.
type cutOff struct{ batches }

func (c *cutOff) Next() (record.Batch, error) {
	if len(c.list) == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	return c.batches.Next()
}

func TestAPartOfASnapshotIsNotLoaded(t *testing.T) {
	l, _, _ := newLoader(t, nil)
	f := &feed{t: t}
	part := &cutOff{list: []record.Batch{f.batch(level(kafka.LatestMetadataVersion))}}
	if err := l.LoadSnapshot(10, 3, part); err == nil || l.Publish() {
		t.Errorf("error %v, loaded up to %+v", err, l.Loaded().Position)
	}
}

func TestTheLastCommittedRecordIsNeededToCatchUp(t *testing.T) {
	l, _, _ := newLoader(t, func(o *Options) { o.CaughtUp = func(next kafka.Offset) bool { return next >= 2 } })
	f := &feed{t: t}
	for i, m := range []metarec.Message{level(kafka.LatestMetadataVersion), topic("a", 1)} {
		f.apply(l, f.batch(m))
		if published := l.Publish(); published != (i == 1) {
			t.Errorf("after %d of 2 records: published %v", i+1, published)
		}
	}
}

func TestNoSnapshotIsWrittenOnRequestInsideABatch(t *testing.T) {
	l, _, _ := newLoader(t, func(o *Options) {
		o.CreateSnapshot = func(at image.Position) (SnapshotWriter, error) {
			t.Errorf("a snapshot at %+v", at)
			return nil, nil
		}
	})
	f := &feed{t: t}
	f.apply(l, f.batch(level(kafka.LatestMetadataVersion), topic("a", 1), metarec.NewBeginTransactionRecord(), topic("b", 2)))
	l.RequestSnapshot("a test")
	l.WriteSnapshot()
}
