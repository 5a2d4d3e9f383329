package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// localStartFileName is the file with the LocalStartState of a tiered log. Batches cannot restore
// that state, so the file repeats what the checkpoints and the producer snapshot say. Apache Kafka
// ignores it and does not update it. docs/formats has its layout.
const localStartFileName = "local-start-checkpoint"

const (
	localStartVersion    = 0
	localStartHeaderSize = 26 // version, checksum, both offsets, number of epochs
	localStartEpochSize  = 12
)

func (s *LocalStartState) encode() []byte {
	be := binary.BigEndian
	history := s.history()
	b := be.AppendUint16(nil, localStartVersion)
	b = be.AppendUint32(b, 0)
	b = be.AppendUint64(b, uint64(s.LogStart))
	b = be.AppendUint64(b, uint64(s.LocalStart))
	b = be.AppendUint32(b, uint32(len(history)))
	for _, e := range history {
		b = be.AppendUint32(b, uint32(e.Epoch))
		b = be.AppendUint64(b, uint64(e.Start))
	}
	b = append(b, s.ProducerSnapshot...)
	be.PutUint32(b[2:], localStartChecksum(b))
	return b
}

func localStartChecksum(file []byte) uint32 {
	return crc32.Checksum(file[6:], crc32.MakeTable(crc32.Castagnoli))
}

func parseLocalStart(b []byte) (*LocalStartState, error) {
	be := binary.BigEndian
	if len(b) < localStartHeaderSize || be.Uint16(b) != localStartVersion || be.Uint32(b[2:]) != localStartChecksum(b) {
		return nil, fmt.Errorf("%w: wrong size, version or checksum", ErrBadLocalStart)
	}
	s := &LocalStartState{LogStart: kafka.Offset(be.Uint64(b[6:])), LocalStart: kafka.Offset(be.Uint64(b[14:]))}
	count := int64(be.Uint32(b[22:]))
	b = b[localStartHeaderSize:]
	if count*localStartEpochSize > int64(len(b)) {
		return nil, fmt.Errorf("%w: %d bytes cannot hold %d leader epochs", ErrBadLocalStart, len(b), count)
	}
	for range count {
		s.Epochs = append(s.Epochs, kafka.EpochStart{Epoch: kafka.LeaderEpoch(be.Uint32(b)), Start: kafka.Offset(be.Uint64(b[4:]))})
		b = b[localStartEpochSize:]
	}
	s.ProducerSnapshot = b
	if err := s.validate(); err != nil {
		return nil, err
	}
	return s, nil
}

// readLocalStart returns nil if there is no file, and ErrBadLocalStart if it is damaged.
func readLocalStart(fsys vfs.FS, dir string) (*LocalStartState, error) {
	b, err := vfs.ReadFile(fsys, joinPath(dir, localStartFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseLocalStart(b)
}

func (l *Log) writeLocalStart(s LocalStartState) error {
	if err := vfs.WriteFileAtomic(l.env.FS, joinPath(l.dir, localStartFileName), s.encode()); err != nil {
		return err
	}
	l.hasLocalStart = true
	return nil
}
