package kit

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const metadataTopic = "__cluster_metadata"

// Comparison counts what WaitEqualReplicas found equal.
type Comparison struct {
	Partitions int // with the metadata log
	Batches    int // of one replica each
	Compacted  int // partitions that were compared by content
}

// WaitEqualReplicas waits until the replicas of every partition, internal topics
// included, hold the same batches on disk, byte for byte, from the log start offset
// to the same end. Where compaction has left different batches, the replicas must
// agree on the end, on every record that both have, and on the last value of each
// key. Replicas of tiered topics are compared from the highest local log start.
// The metadata log keeps growing, so it must be equal where the copies overlap.
// All nodes must be running and clients must have stopped writing.
func (c *Cluster) WaitEqualReplicas() (result Comparison, err error) {
	err = c.Await("equal replicas", func() (err error) {
		result, err = c.CompareReplicas()
		return err
	})
	return result, err
}

// CompareReplicas is one attempt of WaitEqualReplicas. It needs only the nodes' ids,
// directories and addresses, so it also serves nodes that the kit has not started.
func (c *Cluster) CompareReplicas() (result Comparison, err error) {
	partitions, err := c.Brokers()[0].Partitions()
	if err != nil {
		return result, err
	}
	for _, p := range partitions {
		if err := c.comparePartition(p, &result); err != nil {
			return result, fmt.Errorf("%s: %w", p, err)
		}
	}
	err = c.compareMetadataLogs(&result)
	return result, err
}

func (c *Cluster) comparePartition(p Partition, result *Comparison) error {
	leader := c.Node(p.Leader)
	if leader == nil {
		return errors.New("there is no leader")
	}
	start, err := logStartOffset(leader, p)
	if err != nil {
		return err
	}
	if topicConfig(leader, p.Topic, "remote.storage.enable") == "true" {
		start, err = c.commonLocalStart(p, start)
		if err != nil {
			return err
		}
	}
	want, err := readLog(filepath.Join(leader.DataDir(), p.String()), start)
	if err != nil {
		return err
	}
	byContent := false
	for _, id := range p.Replicas {
		got, err := readLog(filepath.Join(c.Node(id).DataDir(), p.String()), start)
		if err != nil {
			return err
		}
		err = equalBatches(want, got)
		if err != nil && (hasGaps(want, start) || hasGaps(got, start)) && isCompacted(leader, p.Topic) {
			byContent = true
			err = equalContent(want, got)
		}
		if err != nil {
			return fmt.Errorf("leader %d and replica %d: %w", leader.ID, id, err)
		}
	}
	result.Partitions++
	result.Batches += len(want)
	if byContent {
		result.Compacted++
	}
	return nil
}

func (c *Cluster) compareMetadataLogs(result *Comparison) error {
	seen := map[int64]batch{}
	for _, n := range c.Nodes {
		log, err := readLog(filepath.Join(n.DataDir(), metadataTopic+"-0"), 0)
		if err != nil {
			return err
		}
		for _, b := range log {
			for offset := b.baseOffset(); offset <= b.lastOffset(); offset++ {
				if other, ok := seen[offset]; ok && !bytes.Equal(b, other) {
					return fmt.Errorf("metadata log: node %d has %v, another node has %v", n.ID, b, other)
				}
				seen[offset] = b
			}
		}
	}
	result.Partitions++
	return nil
}

func logStartOffset(leader *Node, p Partition) (int64, error) {
	earliest := kmsg.NewListOffsetsRequestTopicPartition()
	earliest.Partition = p.Index
	earliest.Timestamp = -2
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{earliest}}}
	resp, err := Request[*kmsg.ListOffsetsResponse](leader.Address(), req)
	if err != nil {
		return 0, err
	}
	listed := resp.Topics[0].Partitions[0]
	return listed.Offset, kerr.ErrorForCode(listed.ErrorCode)
}

// isCompacted reports whether a broker confirms that cleanup.policy includes compact.
func isCompacted(broker *Node, topic string) bool {
	return strings.Contains(topicConfig(broker, topic, "cleanup.policy"), "compact")
}

// topicConfig returns the value of a topic's key, or "" if the broker gives none.
func topicConfig(broker *Node, topic, key string) string {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{key}}}
	resp, err := Request[*kmsg.DescribeConfigsResponse](broker.Address(), req)
	if err != nil || len(resp.Resources[0].Configs) == 0 || resp.Resources[0].Configs[0].Value == nil {
		return ""
	}
	return *resp.Resources[0].Configs[0].Value
}

// commonLocalStart returns the first offset from start on that all replicas of a tiered partition
// have on disk. Because they may have no batch in common, it also checks that their ends are equal.
func (c *Cluster) commonLocalStart(p Partition, start int64) (int64, error) {
	var ends []int64
	for _, id := range p.Replicas {
		dir := filepath.Join(c.Node(id).DataDir(), p.String())
		first, err := LocalStart(dir)
		if err != nil {
			return 0, err
		}
		log, err := readLog(dir, 0)
		if err != nil {
			return 0, err
		}
		end := first
		if len(log) > 0 {
			end = log[len(log)-1].lastOffset() + 1
		}
		start = max(start, first)
		ends = append(ends, end)
	}
	if slices.Min(ends) != slices.Max(ends) {
		return 0, fmt.Errorf("replicas %v end at %v", p.Replicas, ends)
	}
	return start, nil
}

// LocalStart returns the base offset of the first segment in a partition directory.
func LocalStart(dir string) (int64, error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if base, ok := strings.CutSuffix(entry.Name(), ".log"); ok {
			return strconv.ParseInt(base, 10, 64)
		}
	}
	return 0, errors.Join(err, fmt.Errorf("%s has no segment", dir))
}

// batch is a record batch as it is stored.
type batch []byte

const (
	batchPrefixBytes = 12 // base offset and length
	batchHeaderBytes = 61
)

func (b batch) int32At(at int) int64 { return int64(int32(binary.BigEndian.Uint32(b[at:]))) }
func (b batch) baseOffset() int64    { return int64(binary.BigEndian.Uint64(b)) }
func (b batch) lastOffset() int64    { return b.baseOffset() + b.int32At(23) }
func (b batch) records() int64       { return b.int32At(57) }

// hasDeleteHorizon reports whether the cleaner has rewritten the batch to date its
// tombstones or its marker.
func (b batch) hasDeleteHorizon() bool { return b[22]&0x40 != 0 }

func (b batch) String() string {
	return fmt.Sprintf("batch %d-%d (leader epoch %d, %d records, %d bytes, CRC %x)", b.baseOffset(), b.lastOffset(), b.int32At(12), b.records(), len(b), []byte(b[17:21]))
}

// readLog reads the batches of a partition directory that end at or after an offset.
func readLog(dir string, from int64) (log []batch, err error) {
	entries, err := os.ReadDir(dir) // sorted by name, and so by base offset
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".log" {
			continue
		}
		file := filepath.Join(dir, entry.Name())
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for len(data) > 0 {
			size := 0
			if len(data) >= batchHeaderBytes {
				size = batchPrefixBytes + int(batch(data).int32At(8))
			}
			if size < batchHeaderBytes || size > len(data) {
				return nil, fmt.Errorf("%s ends in %d bytes that are no batch", file, len(data))
			}
			if b := batch(data[:size]); b.lastOffset() >= from {
				log = append(log, b)
			}
			data = data[size:]
		}
	}
	return log, nil
}

func equalBatches(a, b []batch) error {
	for i := range min(len(a), len(b)) {
		if !bytes.Equal(a[i], b[i]) {
			return fmt.Errorf("%v differs from %v", a[i], b[i])
		}
	}
	return equalEnd(a, b)
}

func equalEnd(a, b []batch) error {
	end := func(log []batch) int64 {
		if len(log) == 0 {
			return -1
		}
		return log[len(log)-1].lastOffset()
	}
	if end(a) != end(b) {
		return fmt.Errorf("the last offsets are %d and %d", end(a), end(b))
	}
	return nil
}

// hasGaps reports whether a log shows traces of compaction.
func hasGaps(log []batch, next int64) bool {
	for _, b := range log {
		if b.baseOffset() > next || b.records() != b.lastOffset()-b.baseOffset()+1 || b.hasDeleteHorizon() {
			return true
		}
		next = b.lastOffset() + 1
	}
	return false
}

// content is what compaction preserves of a log, with records as text.
type content struct {
	byOffset map[int64]string
	latest   map[string]string // of each key that is not deleted; aborted records do not count
}

func equalContent(a, b []batch) error {
	x, errA := readContent(a)
	y, errB := readContent(b)
	if err := errors.Join(errA, errB, equalEnd(a, b)); err != nil {
		return err
	}
	for _, offset := range slices.Sorted(maps.Keys(x.byOffset)) {
		if other, ok := y.byOffset[offset]; ok && other != x.byOffset[offset] {
			return fmt.Errorf("record %s differs from %s", x.byOffset[offset], other)
		}
	}
	for _, latest := range []map[string]string{x.latest, y.latest} {
		for key := range latest {
			if x.latest[key] != y.latest[key] {
				return fmt.Errorf("the last records of key %q are {%s} and {%s}", key, x.latest[key], y.latest[key])
			}
		}
	}
	return nil
}

func readContent(log []batch) (content, error) {
	var data []byte
	for _, b := range log {
		data = append(data, b...)
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: data}, kgo.DefaultDecompressor(), nil)
	c := content{byOffset: map[int64]string{}, latest: map[string]string{}}
	decided := map[string]bool{}
	aborted := map[int64]bool{} // by producer id: its next marker aborts
	for _, r := range slices.Backward(fetched.Records) {
		text := fmt.Sprintf("offset %d epoch %d producer %d time %d key %q value %q headers %q",
			r.Offset, r.LeaderEpoch, r.ProducerID, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
		c.byOffset[r.Offset] = text
		switch key := string(r.Key); {
		case r.Attrs.IsControl():
			aborted[r.ProducerID] = bytes.Equal(r.Key, []byte{0, 0, 0, 0})
		case decided[key] || (r.Attrs.IsTransactional() && aborted[r.ProducerID]):
		default:
			decided[key] = true
			if r.Value != nil {
				c.latest[key] = text
			}
		}
	}
	return c, fetched.Err
}
