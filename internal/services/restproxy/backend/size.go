package backend

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/httpd"
)

const (
	// batchOverhead is the size of a record batch's header.
	batchOverhead = 61
	// maxRecordOverhead is what the producer assumes for a record's length, attributes, timestamp and offset.
	maxRecordOverhead = 21
	// bufferOverhead is what a record takes of buffer.memory beside its bytes.
	bufferOverhead = 70
)

// sizer measures records as the producer and a broker do. The producer limits an estimate of the size before
// compression, and a broker the exact size after it.
type sizer struct {
	maxRequestSize, bufferMemory int64
	compressor                   kgo.Compressor // the producer's, or nil
}

func newSizer(producer *client.Producer, properties client.Properties) *sizer {
	number := func(name string, fallback int64) int64 {
		if n, err := strconv.ParseInt(strings.TrimSpace(properties[name]), 10, 64); err == nil {
			return n
		}
		return fallback
	}
	s := &sizer{maxRequestSize: number("max.request.size", 1<<20), bufferMemory: number("buffer.memory", 32<<20)}
	s.compressor, _ = producer.Engine().OptValue(kgo.WithCompressor).(kgo.Compressor)
	return s
}

// check returns why a record is too large for the producer or for a topic's limit, or nil. Other records do not matter,
// because the producer keeps a batch of several within that limit.
func (s *sizer) check(r *client.ProducerRecord, topicLimit int64) error {
	payload, lengths := measure(r)
	estimate := batchOverhead + maxRecordOverhead + lengths + payload
	switch {
	case estimate > s.maxRequestSize:
		return tooLarge(estimate, "the proxy's producer.max.request.size", s.maxRequestSize)
	case bufferOverhead+payload > s.bufferMemory:
		return tooLarge(bufferOverhead+payload, "the proxy's producer.buffer.memory", s.bufferMemory)
	case estimate <= topicLimit:
		return nil
	}
	if size := s.batchSize(r); size > topicLimit {
		return httpd.Errorf(CodeKafkaRefused, "The record is too large: it takes %d bytes, which is more than max.message.bytes of topic %s.", size, r.Topic)
	}
	return nil
}

func tooLarge(size int64, name string, limit int64) error {
	return httpd.Errorf(CodeKafkaRefused, "The record is too large: it takes %d bytes, and %s is %d.", size, name, limit)
}

// measure returns the bytes of a record's key, value and headers, and those of their lengths.
func measure(r *client.ProducerRecord) (payload, lengths int64) {
	add := func(n int) {
		payload += int64(n)
		lengths += int64(kbin.VarintLen(int32(n)))
	}
	add(len(r.Key))
	add(len(r.Value))
	lengths += int64(kbin.VarintLen(int32(len(r.Headers))))
	for _, h := range r.Headers {
		add(len(h.Key))
		add(len(h.Value))
	}
	return payload, lengths
}

// batchSize returns the size of the batch in which the producer sends a record alone.
func (s *sizer) batchSize(r *client.ProducerRecord) int64 {
	const leadingFields = 3 // the attributes, and differences of 0 for the timestamp and the offset
	payload, lengths := measure(r)
	record := kmsg.Record{Length: int32(leadingFields + lengths + payload), Key: r.Key, Value: r.Value}
	size := kbin.VarintLen(record.Length) + int(record.Length)
	if s.compressor == nil {
		return int64(batchOverhead + size)
	}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	if compressed, _ := s.compressor.Compress(new(bytes.Buffer), record.AppendTo(make([]byte, 0, size))); compressed != nil {
		size = min(size, len(compressed))
	}
	return int64(batchOverhead + size)
}
