package eventtime

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
)

// metadataVersion is the version of Kafka Streams' format for the metadata of a committed
// offset. It is, in base64: the version, the partition's time in 8 bytes, and optionally a
// count in 4 bytes and that many entries of a name (4-byte length) and an 8-byte number.
const metadataVersion = 2

// MaxMetadataBytes is the default of offset.metadata.max.bytes.
const MaxMetadataBytes = 4096

// entryBytes is the size of an entry without its name, before base64.
const entryBytes = 12

// Metadata returns the metadata to commit with the offset of an input.
func (in *Input) Metadata(entries map[string]int64) string { return encodeMetadata(in.time, entries) }

// MetadataBytes returns the size of the metadata with some entries.
func MetadataBytes(entries map[string]int64) int { return len(encodeMetadata(0, entries)) }

func encodeMetadata(partitionTime int64, entries map[string]int64) string {
	b := binary.BigEndian.AppendUint64([]byte{metadataVersion}, uint64(partitionTime))
	names := slices.Sorted(maps.Keys(entries))
	if len(names) > 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(len(names)))
	}
	for _, name := range names {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(name))), name...)
		b = binary.BigEndian.AppendUint64(b, uint64(entries[name]))
	}
	return base64.StdEncoding.EncodeToString(b)
}

// decodeMetadata returns -1 and no entries for text that is not in the format, such as the empty
// metadata that an offset reset leaves.
func decodeMetadata(text string) (partitionTime int64, entries map[string]int64) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) < 9 {
		return -1, nil
	}
	if version := b[0]; version < 1 || version > metadataVersion {
		return -1, nil
	}
	partitionTime = max(int64(binary.BigEndian.Uint64(b[1:])), -1)
	entries = map[string]int64{}
	for b = b[min(13, len(b)):]; len(b) >= 12; {
		n := uint64(binary.BigEndian.Uint32(b))
		if n > uint64(len(b)-12) {
			break
		}
		entries[string(b[4:4+n])] = int64(binary.BigEndian.Uint64(b[4+n:]))
		b = b[12+n:]
	}
	return partitionTime, entries
}
