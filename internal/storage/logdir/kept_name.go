package logdir

import (
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"

	"barnabas/internal/protocol/kafka"
)

// KeptKind says what is known of the records in a kept file.
type KeptKind uint8

// The kinds of kept files, the less valuable one first.
const (
	// KeptUnconfirmed records were not known to be committed, or were below the leader's log start.
	KeptUnconfirmed KeptKind = iota
	// KeptCommitted records were removed by a truncation below the high watermark.
	KeptCommitted
)

// String is the kind's part of a name.
func (k KeptKind) String() string { return [...]string{"unconfirmed", "committed"}[k] }

// KeptName is the name of a file with batches that a truncation removed from a replica:
//
//	<topic>-<partition>.<time>.<first offset>.<kind>.cut
//
// The file is in the log directory itself, so that it outlasts the replica's directory. Apache
// Kafka and Scan ignore files there.
type KeptName struct {
	// Partition has at most maxKeptTopic characters of the topic.
	Partition kafka.TopicPartition
	// Time is that of the truncation, in milliseconds. All of its files have the same.
	Time  time.Time
	First kafka.Offset
	Kind  KeptKind
}

const (
	// maxKeptTopic leaves space within maxName for the other parts and a temporary suffix.
	maxKeptTopic = 180
	keptTime     = "20060102T150405.000Z"
)

// String is the name of the file.
func (n KeptName) String() string {
	topic := n.Partition.Topic[:min(len(n.Partition.Topic), maxKeptTopic)]
	return fmt.Sprintf("%s-%d.%s.%020d.%s.cut", topic, n.Partition.Partition, n.Time.UTC().Format(keptTime), n.First, n.Kind)
}

var keptName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(.+)-(\d+)\.(\d{8}T\d{6}\.\d{3}Z)\.(\d{20})\.(unconfirmed|committed)\.cut$`)
})

// ParseKeptName is the inverse of KeptName.String. ok is false for any other name.
func ParseKeptName(name string) (n KeptName, ok bool) {
	m := keptName().FindStringSubmatch(name)
	if m == nil {
		return n, false
	}
	partition, partitionErr := strconv.ParseInt(m[2], 10, 32)
	at, timeErr := time.Parse(keptTime, m[3])
	first, firstErr := strconv.ParseInt(m[4], 10, 64)
	n = KeptName{Partition: kafka.TopicPartition{Topic: m[1], Partition: int32(partition)}, Time: at, First: kafka.Offset(first)}
	if m[5] == KeptCommitted.String() {
		n.Kind = KeptCommitted
	}
	return n, partitionErr == nil && timeErr == nil && firstErr == nil && n.String() == name
}
