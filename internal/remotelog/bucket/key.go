package bucket

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// Suffix tells the three objects of a segment apart.
type Suffix string

// The suffixes, in the order in which the objects are written.
const (
	LogSuffix      Suffix = ".log"
	IndexesSuffix  Suffix = ".indexes"
	ManifestSuffix Suffix = ".rsm-manifest"
)

// Stem is the whole key of a segment's objects, without the suffix.
type Stem string

// Key returns the key of one object.
func (s Stem) Key(suffix Suffix) string { return string(s) + string(suffix) }

// Name is what the key of an object says about its segment.
type Name struct {
	Partition kafka.TopicIDPartition
	Start     kafka.Offset
	ID        kafka.UUID
}

// NameOf returns the name of a segment.
func NameOf(s remotelog.Segment) Name { return Name{Partition: s.Partition, Start: s.Start, ID: s.ID} }

// String returns the key without prefix and suffix.
func (n Name) String() string {
	return fmt.Sprintf("%s%020d-%s", PartitionDir(n.Partition), n.Start, n.ID)
}

// TopicDir returns the text with which the names of a topic's objects begin, for List.
func TopicDir(topic string, id kafka.UUID) string { return topic + "-" + id.String() + "/" }

// PartitionDir returns the text with which the names of a partition's objects begin, for List.
func PartitionDir(p kafka.TopicIDPartition) string {
	return TopicDir(p.Topic, p.ID) + strconv.Itoa(int(p.Partition)) + "/"
}

// ParseName reads an entry of List. It reports false for an object that is not part of a segment.
func ParseName(text string) (Name, Suffix, bool) {
	const idLength, offsetLength = 22, 20
	dir, rest, _ := strings.Cut(text, "/")
	number, file, _ := strings.Cut(rest, "/")
	if len(dir) < idLength+2 || len(file) < offsetLength+1+idLength {
		return Name{}, "", false
	}
	suffix := Suffix(file[offsetLength+1+idLength:])
	topicID, topicErr := kafka.ParseUUID(dir[len(dir)-idLength:])
	partition, partitionErr := strconv.ParseUint(number, 10, 31)
	start, startErr := strconv.ParseUint(file[:offsetLength], 10, 63)
	id, idErr := kafka.ParseUUID(file[offsetLength+1:][:idLength])
	n := Name{
		Partition: kafka.TopicIDPartition{ID: topicID, Topic: dir[:len(dir)-idLength-1], Partition: int32(partition)},
		Start:     kafka.Offset(start),
		ID:        id,
	}
	known := suffix == LogSuffix || suffix == IndexesSuffix || suffix == ManifestSuffix
	if !known || errors.Join(topicErr, partitionErr, startErr, idErr) != nil || n.String()+string(suffix) != text {
		return Name{}, "", false
	}
	return n, suffix, true
}

// Stem returns where the objects of a segment are. Its custom metadata may override the prefix and the rest.
func (b *Bucket) Stem(s remotelog.Segment) (Stem, error) {
	if s.Partition.Topic == "" || strings.Contains(s.Partition.Topic, "/") {
		return "", fmt.Errorf("%w: remote segment %s has the topic name %q", objectstore.ErrInvalid, s.ID, s.Partition.Topic)
	}
	l := location{prefix: b.layout.Prefix, name: NameOf(s).String()}
	if len(s.Custom) > 0 && !l.override(s.Custom) {
		return "", fmt.Errorf("%w: the custom metadata of remote segment %s is malformed", objectstore.ErrInvalid, NameOf(s))
	}
	return Stem(l.prefix + l.name), nil
}

type location struct{ prefix, name string }

// The tags of the plug-in's custom metadata that hold a compact string. Tag 0 is a size.
const (
	prefixTag = 1
	nameTag   = 2
)

// override applies custom metadata, which is a section of tagged fields. It reports whether that is valid.
func (l *location) override(custom []byte) bool {
	count, rest, ok := cutUvarint(custom)
	for ; ok && count > 0; count-- {
		var tag uint64
		var field []byte
		tag, field, rest, ok = cutField(rest)
		if !ok || (tag != prefixTag && tag != nameTag) {
			continue
		}
		length, text, valid := cutUvarint(field)
		if !valid || length != uint64(len(text))+1 {
			return false
		}
		if tag == prefixTag {
			l.prefix = string(text)
		} else {
			l.name = string(text)
		}
	}
	return ok && len(rest) == 0
}

func cutField(b []byte) (tag uint64, field, rest []byte, ok bool) {
	tag, rest, hasTag := cutUvarint(b)
	size, rest, hasSize := cutUvarint(rest)
	if !hasTag || !hasSize || size > uint64(len(rest)) {
		return 0, nil, nil, false
	}
	return tag, rest[:size], rest[size:], true
}

func cutUvarint(b []byte) (value uint64, rest []byte, ok bool) {
	value, n := binary.Uvarint(b)
	if n <= 0 {
		return 0, nil, false
	}
	return value, b[n:], true
}
