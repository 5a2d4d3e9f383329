package generation

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	version = 1
	// maxIndexSize limits an index, before and after decompression.
	maxIndexSize = 1 << 30
)

// Index is a generation without the records of its compacted topics.
type Index struct {
	Version   int       `json:"version"`
	Number    int64     `json:"generation"`
	Time      time.Time `json:"time"`
	ClusterID string    `json:"clusterId"`
	// InternalTopics are the ids of the topics that are not backed up. They identify a cluster whose
	// successor was formatted with the same cluster id.
	InternalTopics []ID `json:"internalTopicIds,omitempty"`
	// Lacks says what the backup could not read. A generation without any is complete.
	Lacks  []string `json:"lacks,omitempty"`
	Topics []Topic  `json:"topics,omitempty"`
	// Authorizer is set if the cluster has one.
	Authorizer bool `json:"authorizer,omitempty"`
	// ACLsUnknown is set if the ACLs could not be read.
	ACLsUnknown bool    `json:"aclsUnknown,omitempty"`
	ACLs        []ACL   `json:"acls,omitempty"`
	Quotas      []Quota `json:"quotas,omitempty"`
	Groups      []Group `json:"groups,omitempty"`
	// Users are the names of the SCRAM users. Their credentials cannot be exported.
	Users []string `json:"scramUsers,omitempty"`
}

// ID is a topic id in its text form.
type ID kafka.UUID

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	parsed, err := kafka.ParseUUID(string(text))
	*id = ID(parsed)
	return err
}

func (id ID) String() string { return kafka.UUID(id).String() }

// Kind says where the records of a topic are.
type Kind string

// The kinds of topics.
const (
	Tiered      Kind = "tiered"      // in remote segments
	Copied      Kind = "copied"      // in the generation
	Unprotected Kind = "unprotected" // only on the brokers
)

// Topic is a topic at the time of a backup.
type Topic struct {
	Name     string `json:"name"`
	ID       ID     `json:"id"`
	Replicas int    `json:"replicationFactor"`
	// LeaderEpoch is the highest of its partitions.
	LeaderEpoch kafka.LeaderEpoch `json:"leaderEpoch"`
	// Configs are set on the topic. Inherited has the values of KeptKeys that come from the brokers.
	Configs   map[string]string `json:"configs,omitempty"`
	Inherited map[string]string `json:"inherited,omitempty"`
	Kind      Kind              `json:"records"`
	// Reason says why the records are unprotected, or for a tiered topic why its new records are.
	Reason string `json:"reason,omitempty"`
	// Secrets is set if the copied records are Connect's configurations.
	Secrets    bool        `json:"secrets,omitempty"`
	Partitions []Partition `json:"partitions"`
}

// KeptKeys returns the keys that decide which records a topic keeps. Other defaults of the new
// cluster must not delete what a restore brings back.
func KeptKeys() []string { return []string{"cleanup.policy", "retention.bytes", "retention.ms"} }

// Partition is a partition at the time of a backup. It is zero where that is unknown.
type Partition struct {
	LogStart kafka.Offset `json:"logStart,omitempty"`
	End      kafka.Offset `json:"end,omitempty"`
	// Uploaded is the end, exclusive, of the remote segments of the history that Epochs describes.
	Uploaded kafka.Offset `json:"uploaded,omitempty"`
	Epochs   []Epoch      `json:"epochs,omitempty"`
	// Newest is the largest timestamp of the copied records, or of the last remote segment.
	Newest  kafka.TimestampMs `json:"newestTimestamp,omitempty"`
	Records *Records          `json:"object,omitempty"`
}

// Epoch is a leader epoch and its first offset.
type Epoch struct {
	Epoch kafka.LeaderEpoch `json:"epoch"`
	Start kafka.Offset      `json:"start"`
}

// History returns the history that the partition's leader had.
func (p Partition) History() remotelog.History {
	h := remotelog.History{LogStart: p.LogStart, LocalStart: p.LogStart, LogEnd: p.End}
	for _, e := range p.Epochs {
		h.Epochs = append(h.Epochs, kafka.EpochStart(e))
	}
	return h
}

// ACL has the fields of client.ACL.
type ACL struct {
	ResourceType string `json:"resourceType"`
	ResourceName string `json:"resourceName"`
	PatternType  string `json:"patternType"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
}

// Quota is the quotas of one entity. A nil name is the default of its type.
type Quota struct {
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}

// Group is the configuration and the offsets of a group.
type Group struct {
	ID      string            `json:"id"`
	Configs map[string]string `json:"configs,omitempty"`
	Offsets []Offset          `json:"offsets,omitempty"`
	// ShareOffsets are the start offsets of a share group, with NoStart for a partition that reported
	// none. They are not in Offsets, because an older release would commit them for a consumer group.
	ShareOffsets []Offset `json:"shareOffsets,omitempty"`
}

// NoStart is the offset of a share group's partition whose start offset is unknown.
const NoStart kafka.Offset = -1

// Offset is a committed offset, or a start offset of a share group.
type Offset struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Offset    kafka.Offset `json:"offset"`
	Metadata  string       `json:"metadata,omitempty"`
}

func (x *Index) encode() ([]byte, error) {
	x.Version = version
	text, err := json.Marshal(x)
	if err != nil {
		return nil, err
	}
	if len(text) > maxIndexSize {
		return nil, fmt.Errorf("the index has %d bytes, and the limit is %d", len(text), maxIndexSize)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(text)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}

func decodeIndex(data []byte) (*Index, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	// The checksum is compared at the end of the stream, so all of it is read before it is parsed.
	text, err := io.ReadAll(io.LimitReader(r, maxIndexSize+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxIndexSize {
		return nil, fmt.Errorf("it has more than %d bytes", maxIndexSize)
	}
	var x Index
	if err := json.Unmarshal(text, &x); err != nil {
		return nil, err
	}
	if x.Version != version {
		return nil, fmt.Errorf("it has version %d, and this release reads version %d", x.Version, version)
	}
	for _, t := range x.Topics {
		if kafka.CheckTopicName(t.Name) != nil || len(t.Partitions) == 0 || (t.Kind != Tiered && t.Kind != Copied && t.Kind != Unprotected) {
			return nil, fmt.Errorf("topic %q is invalid", t.Name)
		}
	}
	return &x, nil
}
