package mirror

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"

	"barnabas/client"
)

// The formats use the types of Kafka's protocol without flexible versions. The values of
// checkpoints and heartbeats begin with this version.
const formatVersion = 0

var errFormat = errors.New("the record does not have MirrorMaker's format")

// offsetPair is an offset in the source and one in the target.
type offsetPair struct{ upstream, downstream int64 }

func appendPartition(b []byte, p client.TopicPartition) []byte {
	return kbin.AppendInt32(kbin.AppendString(b, p.Topic), p.Partition)
}

func readPartition(r *kbin.Reader) client.TopicPartition {
	return client.TopicPartition{Topic: r.String(), Partition: r.Int32()}
}

func (o offsetPair) append(b []byte) []byte {
	return kbin.AppendInt64(kbin.AppendInt64(b, o.upstream), o.downstream)
}

// decodeSync returns the source partition and the offsets of an offset sync.
func decodeSync(key, value []byte) (client.TopicPartition, offsetPair, error) {
	k := kbin.Reader{Src: key}
	v := kbin.Reader{Src: value}
	partition := readPartition(&k)
	pair := offsetPair{upstream: v.Int64(), downstream: v.Int64()}
	if !k.Ok() || !v.Ok() || pair.upstream < 0 || pair.downstream < 0 {
		return partition, pair, errFormat
	}
	return partition, pair, nil
}

// checkpointKey names a group and a partition of the target.
type checkpointKey struct {
	group string
	client.TopicPartition
}

// checkpoint is a group's offset in the source with its translation.
type checkpoint struct {
	offsetPair
	metadata string
}

func (k checkpointKey) encode() []byte {
	return appendPartition(kbin.AppendString(nil, k.group), k.TopicPartition)
}

func (c checkpoint) encode() []byte {
	return kbin.AppendString(c.append(kbin.AppendInt16(nil, formatVersion)), c.metadata)
}

func decodeCheckpoint(key, value []byte) (checkpointKey, checkpoint, error) {
	k := kbin.Reader{Src: key}
	v := kbin.Reader{Src: value}
	version := v.Int16()
	id := checkpointKey{group: k.String(), TopicPartition: readPartition(&k)}
	c := checkpoint{upstream: v.Int64(), downstream: v.Int64(), metadata: v.String()}
	if !k.Ok() || !v.Ok() || version != formatVersion {
		return id, c, errFormat
	}
	return id, c, nil
}

func encodeHeartbeat(source, target string, unixMs int64) (key, value []byte) {
	return kbin.AppendString(kbin.AppendString(nil, source), target), binary.BigEndian.AppendUint64(kbin.AppendInt16(nil, formatVersion), uint64(unixMs))
}
