package bucket

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// maxManifest is the greatest size of a manifest in bytes.
const maxManifest = 4 << 20

// Manifest describes the objects of a segment. It is never changed, so it may be shared and cached.
type Manifest struct {
	Stem Stem
	// Segment is the metadata at the time of the upload, with the state CopyFinished and without
	// custom metadata. Its Size is that of the log before any compression.
	Segment remotelog.Segment

	chunks  chunkIndex
	indexes indexTable
}

// Compressed reports whether the log is stored as compressed chunks. A read then downloads and
// decompresses each chunk that it touches, so reads should begin and end at multiples of ChunkSize.
func (m *Manifest) Compressed() bool { return m.chunks.ends != nil }

// ChunkSize returns the size of a chunk before compression. A Compressed log has chunks of at most 64 MiB.
func (m *Manifest) ChunkSize() int64 { return m.chunks.OriginalChunkSize }

// ObjectSize returns the size that the log object or the indexes object must have, and else -1.
func (m *Manifest) ObjectSize(suffix Suffix) int64 {
	switch suffix {
	case LogSuffix:
		return m.chunks.storedSize()
	case IndexesSuffix:
		return m.indexes.size()
	}
	return -1
}

// Footprint estimates the bytes of memory that m takes.
func (m *Manifest) Footprint() int64 {
	return int64(512 + 2*len(m.Stem) + 16*len(m.Segment.Epochs) + 8*len(m.chunks.ends) + len(m.chunks.TransformedChunks))
}

// manifestJSON has the fields in the plug-in's order. The plug-in refuses others.
type manifestJSON struct {
	Version     string          `json:"version"`
	Chunks      chunkIndex      `json:"chunkIndex"`
	Indexes     indexTable      `json:"segmentIndexes"`
	Compression bool            `json:"compression"`
	Encryption  json.RawMessage `json:"encryption,omitempty"`
	// Metadata is a metadataJSON. Its fields follow the version of Apache Kafka, so unknown ones are skipped.
	Metadata json.RawMessage `json:"remoteLogSegmentMetadata"`
}

type metadataJSON struct {
	SegmentID struct {
		Partition struct {
			TopicID string `json:"topicId"`
			Named   struct {
				Topic     string `json:"topic"`
				Partition int32  `json:"partition"`
			} `json:"topicPartition"`
		} `json:"topicIdPartition"`
		ID string `json:"id"`
	} `json:"remoteLogSegmentId"`
	Start          kafka.Offset      `json:"startOffset"`
	Last           kafka.Offset      `json:"endOffset"`
	MaxTimestamp   kafka.TimestampMs `json:"maxTimestampMs"`
	Broker         kafka.BrokerID    `json:"brokerId"`
	EventTimestamp kafka.TimestampMs `json:"eventTimestampMs"`
	Epochs         epochsJSON        `json:"segmentLeaderEpochs"`
	TxnIndexEmpty  bool              `json:"txnIdxEmpty"`
}

// epochsJSON is an object whose keys are in numeric order, which a Go map would not keep.
type epochsJSON []kafka.EpochStart

func (e epochsJSON) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	for i, entry := range e {
		if i > 0 {
			out = append(out, ',')
		}
		out = fmt.Appendf(out, `"%d":%d`, entry.Epoch, entry.Start)
	}
	return append(out, '}'), nil
}

func (e *epochsJSON) UnmarshalJSON(data []byte) error {
	var starts map[kafka.LeaderEpoch]kafka.Offset
	if err := json.Unmarshal(data, &starts); err != nil {
		return err
	}
	*e = nil
	for epoch, start := range starts {
		*e = append(*e, kafka.EpochStart{Epoch: epoch, Start: start})
	}
	sorting.SortFunc(*e, func(a, b kafka.EpochStart) int { return cmp.Compare(a.Epoch, b.Epoch) })
	return nil
}

// encode returns the manifest object. It refuses one that decodeManifest would not accept.
func (m *Manifest) encode() ([]byte, error) {
	s := m.Segment
	metadata := metadataJSON{
		Start: s.Start, Last: s.Last, MaxTimestamp: s.MaxTimestamp, Broker: s.Broker,
		EventTimestamp: s.EventTimestamp, Epochs: s.Epochs, TxnIndexEmpty: s.TxnIndexEmpty,
	}
	metadata.SegmentID.ID = s.ID.String()
	metadata.SegmentID.Partition.TopicID = s.Partition.ID.String()
	metadata.SegmentID.Partition.Named.Topic = s.Partition.Topic
	metadata.SegmentID.Partition.Named.Partition = s.Partition.Partition
	raw, err := json.Marshal(metadata)
	if err := errors.Join(err, m.check()); err != nil {
		return nil, err
	}
	data, err := json.Marshal(manifestJSON{Version: "1", Chunks: m.chunks, Indexes: m.indexes, Compression: m.Compressed(), Metadata: raw})
	if len(data) > maxManifest {
		return nil, fmt.Errorf("the manifest has more than %d bytes", maxManifest)
	}
	return data, err
}

// decodeManifest returns an ErrDamaged or an ErrUnsupported unless the manifest is consistent.
func decodeManifest(data []byte) (*Manifest, error) {
	m, err := parseManifest(data)
	if err != nil && !errors.Is(err, ErrUnsupported) {
		// Only the text is kept, since the decoder's io.EOF would pass for the end of a log.
		return nil, fmt.Errorf("%w: %.300s", ErrDamaged, err.Error())
	}
	return m, err
}

func parseManifest(data []byte) (*Manifest, error) {
	var j manifestJSON
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&j)
	switch {
	case j.Version != "" && j.Version != "1":
		return nil, fmt.Errorf("%w: the manifest has the version %.20s", ErrUnsupported, strconv.Quote(j.Version))
	case len(j.Encryption) > 0 && string(j.Encryption) != "null":
		return nil, fmt.Errorf("%w: the segment is encrypted", ErrUnsupported)
	case err != nil:
		return nil, err
	case j.Version == "":
		return nil, errors.New("the manifest has no version")
	case j.Compression != (j.Chunks.Type == variableChunks):
		return nil, errors.New("the type of the chunk index does not fit the compression")
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("data follows the manifest")
	}
	if err := j.Chunks.load(); err != nil {
		return nil, err
	}
	segment, err := parseMetadata(j.Metadata)
	if err != nil {
		return nil, fmt.Errorf("remoteLogSegmentMetadata: %w", err)
	}
	segment.Size = int32(j.Chunks.OriginalFileSize)
	m := &Manifest{Segment: segment, chunks: j.Chunks, indexes: j.Indexes}
	if err := m.check(); err != nil {
		return nil, err
	}
	return m, nil
}

func parseMetadata(raw []byte) (remotelog.Segment, error) {
	j := metadataJSON{Start: -1, Last: -1}
	if err := json.Unmarshal(raw, &j); err != nil {
		return remotelog.Segment{}, err
	}
	p := j.SegmentID.Partition
	topicID, topicErr := kafka.ParseUUID(p.TopicID)
	id, idErr := kafka.ParseUUID(j.SegmentID.ID)
	return remotelog.Segment{
		Partition: kafka.TopicIDPartition{ID: topicID, Topic: p.Named.Topic, Partition: p.Named.Partition},
		ID:        id, Start: j.Start, Last: j.Last, MaxTimestamp: j.MaxTimestamp,
		EventTimestamp: j.EventTimestamp, Broker: j.Broker, Epochs: j.Epochs,
		TxnIndexEmpty: j.TxnIndexEmpty, State: remotelog.CopyFinished,
	}, errors.Join(topicErr, idErr)
}

func (m *Manifest) check() error {
	s := m.Segment
	switch {
	case s.Start < 0 || s.Last < s.Start || s.Last == math.MaxInt64 || s.Size < 0:
		return fmt.Errorf("the segment has the offsets %d to %d and %d bytes", s.Start, s.Last, s.Size)
	case len(s.Epochs) == 0:
		return errors.New("the segment has no leader epoch")
	case s.TxnIndexEmpty && m.IndexSize(TxnIndex) > 0:
		return errors.New("the segment has aborted transactions, but its metadata says that it has none")
	}
	return m.indexes.check()
}
