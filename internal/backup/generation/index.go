package generation

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

const (
	version = 1
	// maxIndexSize limits an index, before and after decompression.
	maxIndexSize = 1 << 30
	// maxRecordsObject is twice the size of the largest topic that 0.3 copied.
	maxRecordsObject = 512 << 20
)

// Index is a generation without the records of its compacted topics.
//
// Time is when the backup began, by the clock of the tool. A null name in a quota is the default entity of its
// type.
type Index struct {
	Version   int       `json:"version"`
	Number    int64     `json:"generation"`
	Time      time.Time `json:"time"`
	ClusterID string    `json:"clusterId"`
	// InternalTopics are the ids of the topics that are not backed up. They identify a cluster whose
	// successor was formatted with the same cluster id.
	InternalTopics []state.ID `json:"internalTopicIds,omitempty"`
	// Lacks says what the backup could not read. A generation without any is complete.
	Lacks  []string `json:"lacks,omitempty"`
	Topics []Topic  `json:"topics,omitempty"`
	// Authorizer is set if the cluster has one.
	Authorizer bool `json:"authorizer,omitempty"`
	// ACLsUnknown is set if the ACLs could not be read.
	ACLsUnknown bool          `json:"aclsUnknown,omitempty"`
	ACLs        []state.ACL   `json:"acls,omitempty"`
	Quotas      []state.Quota `json:"quotas,omitempty"`
	Groups      []Group       `json:"groups,omitempty"`
	// Users are the names of the SCRAM users. Their credentials cannot be exported.
	Users []string `json:"scramUsers,omitempty"`
}

// Topic is a topic at the time of a backup.
//
// Kind is "tiered", "copied" or "unprotected". Inherited has cleanup.policy, retention.ms and retention.bytes where
// they apply. Partitions has one entry for each partition, in order.
type Topic struct {
	Name     string   `json:"name"`
	ID       state.ID `json:"id"`
	Replicas int      `json:"replicationFactor"`
	// LeaderEpoch is the highest of its partitions.
	LeaderEpoch kafka.LeaderEpoch `json:"leaderEpoch"`
	// Configs are set on the topic. Inherited has the values of state.KeptKeys that come from the brokers.
	Configs   map[string]string `json:"configs,omitempty"`
	Inherited map[string]string `json:"inherited,omitempty"`
	Kind      state.Kind        `json:"records"`
	// Reason says why the records are unprotected, or for a tiered topic why its new records are.
	Reason string `json:"reason,omitempty"`
	// Secrets is set if the copied records are Connect's configurations.
	Secrets    bool        `json:"secrets,omitempty"`
	Partitions []Partition `json:"partitions"`
}

// Partition is a partition at the time of a backup. It is zero where that is unknown.
//
// That is so in an unprotected topic, and if its leader did not respond. End is the high watermark, or for a copied
// topic the last stable offset. Epochs are the leader's from the log start on, and identify the history that the
// committed offsets belong to.
type Partition struct {
	LogStart kafka.Offset `json:"logStart,omitempty"`
	End      kafka.Offset `json:"end,omitempty"`
	// Uploaded is the end, exclusive, of the remote segments of the history that Epochs describes.
	Uploaded kafka.Offset  `json:"uploaded,omitempty"`
	Epochs   []state.Epoch `json:"epochs,omitempty"`
	// Newest is the largest timestamp of the copied records, or of the last remote segment.
	Newest  kafka.TimestampMs `json:"newestTimestamp,omitempty"`
	Records *Records          `json:"object,omitempty"`
}

// Records describes the object with the records of one partition.
type Records struct {
	// SHA256 is the hash of the object in hexadecimal, and also its name.
	SHA256 string `json:"sha256"`
	Count  int64  `json:"count"`
}

// Group is the configuration and the offsets of a group.
type Group struct {
	ID      string            `json:"id"`
	Configs map[string]string `json:"configs,omitempty"`
	Offsets []Offset          `json:"offsets,omitempty"`
	// ShareOffsets are the start offsets of a share group, with state.NoStart for a partition that reported none.
	ShareOffsets []Offset `json:"shareOffsets,omitempty"`
}

// Offset is a committed offset, or a start offset of a share group.
type Offset struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Offset    kafka.Offset `json:"offset"`
	Metadata  string       `json:"metadata,omitempty"`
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
		knownKind := t.Kind == state.Tiered || t.Kind == state.Copied || t.Kind == state.Unprotected
		if kafka.CheckTopicName(t.Name) != nil || len(t.Partitions) == 0 || !knownKind {
			return nil, fmt.Errorf("topic %q is invalid", t.Name)
		}
	}
	return &x, nil
}
