package copying

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
)

// convention is the way in which a framework marks a dead letter.
type convention struct {
	// topic and partition name the headers with the record's origin.
	topic, partition string
	// binary is true if the partition is four big-endian bytes, and false if it is decimal text.
	binary bool
	// mayLackRecord is true if a letter can be a mere notice, without the record's key and value.
	mayLackRecord bool
	// The other headers that the framework adds begin with a prefix that is its own, or else are listed,
	// because applications use similar names.
	prefixes, names []string
}

// springPrefixes also covers retry topics: a record that kept its count of attempts would not be retried.
var springPrefixes = []string{"kafka_dlt-", "kafka_original-", "kafka_exception-", "kafka_key-exception-", "retry_topic-", "springDeserializerException"}

var conventions = []convention{
	{topic: "__connect.errors.topic", partition: "__connect.errors.partition", prefixes: []string{"__connect.errors."}},
	{topic: "__streams.errors.topic", partition: "__streams.errors.partition", prefixes: []string{"__streams.errors."}},
	// Share groups.
	{topic: "__dlq.errors.topic", partition: "__dlq.errors.partition", mayLackRecord: true, prefixes: []string{"__dlq.errors."}},
	{topic: "kafka_dlt-original-topic", partition: "kafka_dlt-original-partition", binary: true, prefixes: springPrefixes},
	{topic: "kafka_original-topic", partition: "kafka_original-partition", binary: true, prefixes: springPrefixes},
	// Spring Cloud Stream.
	{topic: "x-original-topic", partition: "x-original-partition", binary: true,
		names: []string{"x-original-offset", "x-original-timestamp", "x-original-timestamp-type", "x-exception-fqcn", "x-exception-message", "x-exception-stacktrace"}},
	// SmallRye Reactive Messaging, which Quarkus uses.
	{topic: "dead-letter-topic", partition: "dead-letter-partition",
		names: []string{"dead-letter-offset", "dead-letter-reason", "dead-letter-cause", "dead-letter-exception-class-name", "dead-letter-cause-class-name"}},
}

// origin is where a dead letter was read before it failed.
type origin struct {
	convention
	topicName string
	// partitionID is -1 if no header names one.
	partitionID int32
}

var errNoOrigin = errors.New("no header names the topic that it came from. A Connect sink adds one with errors.deadletterqueue.context.headers.enable=true. " +
	"Copy the record to a topic that you name instead")

// errNoRecord keeps an empty letter from taking the place of the record that failed.
var errNoRecord = errors.New("it has no key and no value. A share group copies them only with errors.deadletterqueue.copy.record.enable=true. " +
	"Copy the original record instead, whose offset is in the header __dlq.errors.offset")

// originOf returns the origin that the last such header names: each failure appends its own.
func originOf(headers []client.Header) (origin, error) {
	for _, h := range slices.Backward(headers) {
		i := slices.IndexFunc(conventions, func(c convention) bool { return c.topic == h.Key })
		if i < 0 {
			continue
		}
		if len(h.Value) == 0 {
			return origin{}, fmt.Errorf("its header %s is empty", h.Key)
		}
		partition, err := conventions[i].partitionOf(headers)
		return origin{convention: conventions[i], topicName: string(h.Value), partitionID: partition}, err
	}
	return origin{}, errNoOrigin
}

func (c convention) partitionOf(headers []client.Header) (int32, error) {
	for _, h := range slices.Backward(headers) {
		if h.Key != c.partition {
			continue
		}
		// As four bytes, digits would be a partition above 800 million, so text is never misread.
		if n, err := strconv.ParseUint(string(h.Value), 10, 31); err == nil {
			return int32(n), nil
		}
		if c.binary && len(h.Value) == 4 && h.Value[0] < 0x80 {
			return int32(binary.BigEndian.Uint32(h.Value)), nil
		}
		return 0, fmt.Errorf("its header %s is not the number of a partition", h.Key)
	}
	return -1, nil
}

// withoutFailure returns the headers that the framework did not add.
func (c convention) withoutFailure(headers []client.Header) []client.Header {
	return slices.DeleteFunc(slices.Clone(headers), func(h client.Header) bool {
		return h.Key == c.topic || h.Key == c.partition || slices.Contains(c.names, h.Key) ||
			slices.ContainsFunc(c.prefixes, func(prefix string) bool { return strings.HasPrefix(h.Key, prefix) })
	})
}
