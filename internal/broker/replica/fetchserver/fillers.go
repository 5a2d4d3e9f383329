package fetchserver

import (
	"errors"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// No other end of a log suits every client either. If the last batch covers a large gap, KafkaJS 2.2.4 and sarama
// 1.61 take a fetch for each offset. If the log ends with a transaction marker, kafka-go 0.4.51 delivers the marker
// as a record. Java, librdkafka, kafka-python and franz-go wait correctly at all three ends. A share fetch skips a
// filler without acquiring its offsets.

// A filler is a batch without records or producer, which stands for unused offsets. A restore leaves
// them, also at the log end. Two common clients cannot take a response that has nothing else: kafka-go
// continues at offset 1 and delivers the partition again, and KafkaJS repeats its fetch at once, for
// ever. Other clients need the filler, because it moves their position to the log end. Neither of the
// two uses a flexible version of Fetch, so the version tells them apart from most others, and a client
// that is taken for one of them loses no record.
const (
	// lastVersionToSkipFillers is the highest Fetch version of KafkaJS.
	lastVersionToSkipFillers = 11
	// lastVersionWithoutLoneFillers is the highest Fetch version of kafka-go's Reader.
	lastVersionWithoutLoneFillers = 10
)

// fromConsumer reports whether the fetch is neither that of a broker nor that of a tool which inspects replicas.
func (f *Fetch) fromConsumer() bool {
	return !f.fromFollower() && !f.comparing() && f.replica != DebugReplica
}

// importEnd returns the end of the import as it applies to the fetch. Only consumers have positions in another log.
func (f *Fetch) importEnd(r Role) offsetgap.End {
	if !f.fromConsumer() {
		return offsetgap.End{}
	}
	return r.ImportEnd
}

// skipsFillers reports whether the response must begin with a batch that has records, if there is one.
func (f *Fetch) skipsFillers() bool {
	return f.fromConsumer() && f.Request.Version <= lastVersionToSkipFillers
}

// readRecords reads the entry's partition at its fetch offset, from the local log or from remote storage.
// For an old consumer it continues after leading fillers. If only fillers are left, that fetch waits as it
// does at the log end. The number of reads is limited by the largest gap of an import.
func (srv *Server) readRecords(f *Fetch, e *readEntry, snap *commitlog.Snapshot, limit int) error {
	upTo := f.readEnd(snap)
	for from := min(e.slot.FetchOffset, snap.LogEnd()); ; {
		available := f.read.available
		final := f.read.final
		err := e.read(f, snap, from, upTo, limit)
		if errors.Is(err, commitlog.ErrBelowLocalStart) {
			err = srv.readRemote(f, e, snap, from, limit)
		}
		if err != nil || !f.skipsFillers() {
			return err
		}
		next, isFiller := leadingFiller(&e.records)
		if !isFiller || next <= from {
			return nil
		}
		f.read.available = available
		f.read.final = final
		isLast := next >= upTo
		if !isLast || f.Request.Version <= lastVersionWithoutLoneFillers {
			e.records.Release()
			e.records = commitlog.Slice{}
		}
		if isLast {
			return nil
		}
		from = next
	}
}

// leadingFiller reports whether a slice begins with a filler, and returns the offset after it. A slice
// that cannot be read has none; its error shows when it is sent.
func leadingFiller(slice *commitlog.Slice) (next kafka.Offset, found bool) {
	hasOtherSize := slice.FirstSize != 0 && slice.FirstSize != record.HeaderSize // that of a remote batch is unknown
	if hasOtherSize || slice.Length < record.HeaderSize {
		return 0, false
	}
	header := make([]byte, record.HeaderSize)
	if n, _ := slice.File.ReadAt(header, slice.Position); n < len(header) {
		return 0, false
	}
	h, err := record.ParseHeader(header)
	return h.NextOffset(), err == nil && h.IsFiller()
}
