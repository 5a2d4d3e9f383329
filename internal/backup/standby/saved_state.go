package standby

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// This file specifies the records of __barnabas_standby. A key is a kind, a slash, and the JSON of what the record
// is about. A value is JSON, and a tombstone removes the entry. Ids are 22 characters of unpadded URL-safe base64,
// and times follow RFC 3339. Optional fields are left out if they are empty or false.
//
//	standby/""      {"version":1,"backup":"AQAAAAAAAAAAAAAAAAAAAA","cluster":"MkU3OEVBNTcwNTJENDM2Qg","point":42}
//	topic/"orders"  {"id":"AgAAAAAAAAAAAAAAAAAAAA","source":"AwAAAAAAAAAAAAAAAAAAAA","extents":{"0":[{"copy":7,"from":0}]}}
//	promotion/0     {"topics":["orders"],"parts":[{"point":42,"topics":["orders"]}],"finished":"2027-01-02T03:04:05Z"}
//
//   - standby/"" has a savedStandby. Its version is 1, and applies to all records. completeUpTo is when the newest
//     point began that is a cut, and that was applied without a failure.
//     topicConfigs has the settings that replace those of each topic, here and in a promotion.
//   - topic/"NAME" has a savedTopic, which does not apply to a topic with another id. An extent says which copy of
//     the backup has the offsets that begin at "from".
//   - acl/ACL has false before a writer creates this ACL on the standby, and true once it exists. A writer may
//     delete it. ACL has resourceType, resourceName, patternType, principal, host, operation and permission, in that order.
//   - quota/{"entity":ENTITY,"key":KEY} has true. A writer sets this quota on the standby, and may change it.
//     ENTITY is a string with the JSON of a map from entity types to names, in which null is the default.
//   - denial/ACL has true. A promotion creates this ACL at the source, so it must not reach the standby.
//   - end/{"promotion":NUMBER,"topic":NAME,"partition":NUMBER} has an ends.Partition. It applies only if its point is
//     that of a part of the promotion. A finished promotion has hasEnds if it has saved these records.
//   - promotion/NUMBER has a promotion, and the numbers begin at 0.
//
// In a promotion, topics, exclude and deleted are the command's selection; without topics and deleted, it is the
// whole cluster. parts has at least one point, each with the topics that are promoted from it, or with those to
// exclude. planned is set if the source takes part. offsetMargin is the requested margin, or -1 for an estimate.
// withoutBackup is set once it has used the saved point in place of the backup.
// finished is when the last topic was released; without it, the promotion is running or was interrupted. losses has
// the first 20 losses of its result, as sentences.
//
// A reader ignores unknown fields. It refuses the whole state if a record has an unknown kind, another version or a
// malformed value, because that record may be a promotion.

// stateVersion is the version of the records in kafka.StandbyStateTopic.
const stateVersion = 1

// maxStateRecord limits a record of the state. That of a topic takes about 40 bytes for each partition.
const maxStateRecord = "8388608"

// The kinds of records. A key is its kind, a slash, and the JSON of what the record is about.
const (
	kindStandby   = "standby"
	kindTopic     = "topic"
	kindACL       = "acl"
	kindEnd       = "end"
	kindQuota     = "quota"
	kindDenial    = "denial"
	kindPromotion = "promotion"
)

// savedState is the content of kafka.StandbyStateTopic.
type savedState struct {
	// standby is zero until a follower has read a backup.
	standby savedStandby
	topics  map[string]savedTopic
	// acls and quotas are those that were created in the standby (invariant 3). denials were created in the source.
	acls, denials map[state.ACL]bool
	quotas        map[apply.Quota]bool
	ends          map[endKey]ends.Partition
	// promotions are numbered from 0.
	promotions map[int]savedPromotion
}

// savedStandby says what the standby follows, and how.
type savedStandby struct {
	Version int `json:"version"`
	// Backup is the id of the journal, and Cluster that of its source.
	Backup  state.ID `json:"backup"`
	Cluster string   `json:"cluster"`
	// Point is the last one that a follower has begun to apply. CompleteUpTo is that of Status.
	Point        int64     `json:"point"`
	CompleteUpTo time.Time `json:"completeUpTo,omitzero"`
	// These are the follower's options, which a promotion takes over.
	Replicas int               `json:"replicationFactor,omitempty"`
	SkipACLs bool              `json:"skipAcls,omitempty"`
	Configs  map[string]string `json:"topicConfigs,omitempty"`
}

// equal compares what would be stored.
func (s savedStandby) equal(other savedStandby) bool {
	hasSameConfigs := maps.Equal(s.Configs, other.Configs)
	s.Configs = other.Configs
	return hasSameConfigs && reflect.DeepEqual(s, other)
}

// savedTopic describes the topic of the standby that has the id ID.
type savedTopic struct {
	ID     state.ID `json:"id"`
	Source state.ID `json:"source"`
	// Extents has, for each partition with records, the backup's copies from which it is loaded.
	Extents map[int32][]state.Extent `json:"extents,omitempty"`
}

// change is a record of the state. A nil value deletes it.
type change struct {
	kind           string
	subject, value any
}

func newSavedState() *savedState {
	return &savedState{topics: map[string]savedTopic{}, acls: map[state.ACL]bool{}, denials: map[state.ACL]bool{},
		quotas: map[apply.Quota]bool{}, ends: map[endKey]ends.Partition{}, promotions: map[int]savedPromotion{}}
}

var errNoState = errors.New("the cluster is no standby, because it has no topic " + kafka.StandbyStateTopic)

func hasSavedState(ctx context.Context, cluster *inspect.Cluster) (bool, error) {
	_, err := cluster.Topic(ctx, kafka.StandbyStateTopic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return false, nil
	}
	return err == nil, err
}

// readSavedState returns errNoState if no follower has run in the cluster.
func readSavedState(ctx context.Context, cluster *inspect.Cluster) (*savedState, error) {
	topic, err := cluster.Topic(ctx, kafka.StandbyStateTopic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil, errNoState
	}
	if err != nil {
		return nil, err
	}
	ranges, err := cluster.Ranges(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic.Name, err)
	}
	s := newSavedState()
	if err := cluster.Read(ctx, ranges, func(r *client.Record) error { return s.apply(r.Key, r.Value) }); err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic.Name, err)
	}
	return s, nil
}

// createStateTopic does nothing if the topic exists.
func createStateTopic(ctx context.Context, cluster *inspect.Cluster) error {
	replicas, err := adminops.ChooseReplicas(ctx, cluster.Admin, kafka.StandbyStateTopic, adminops.UnsetReplicas)
	if err != nil {
		return err
	}
	err = cluster.Admin.CreateTopics(ctx, client.NewTopic{Name: kafka.StandbyStateTopic, Partitions: 1, ReplicationFactor: replicas,
		Configs: map[string]string{"cleanup.policy": "compact", "segment.bytes": maxStateRecord, "max.message.bytes": maxStateRecord, "flush.messages": "1"}})
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	return await(ctx, cluster, func() error {
		_, err := cluster.Topic(ctx, kafka.StandbyStateTopic)
		return err
	})
}

// apply takes in one record. It fails for any that it does not understand, because that may be a promotion.
func (s *savedState) apply(key, value []byte) (err error) {
	switch kind, subject, _ := strings.Cut(string(key), "/"); kind {
	case kindStandby:
		s.standby = savedStandby{}
		err = json.Unmarshal(value, &s.standby)
		if err == nil && s.standby.Version != stateVersion {
			err = fmt.Errorf("it has version %d, and this release reads version %d", s.standby.Version, stateVersion)
		}
	case kindTopic:
		err = applyTo(s.topics, subject, value)
	case kindACL:
		err = applyTo(s.acls, subject, value)
	case kindEnd:
		err = applyTo(s.ends, subject, value)
	case kindQuota:
		err = applyTo(s.quotas, subject, value)
	case kindDenial:
		err = applyTo(s.denials, subject, value)
	case kindPromotion:
		err = cmp.Or(applyTo(s.promotions, subject, value), s.checkPromotions())
	default:
		err = errors.New("its kind is unknown")
	}
	if err != nil {
		return fmt.Errorf("the record with the key %.200q: %w", key, err)
	}
	return nil
}

func (s *savedState) checkPromotions() error {
	for _, promotion := range s.promotions {
		if len(promotion.Parts) == 0 {
			return errors.New("it has no restore point")
		}
	}
	return nil
}

func applyTo[K comparable, V any](table map[K]V, subject string, value []byte) error {
	var key K
	if err := json.Unmarshal([]byte(subject), &key); err != nil {
		return err
	}
	if value == nil {
		delete(table, key)
		return nil
	}
	var decoded V
	if err := json.Unmarshal(value, &decoded); err != nil {
		return err
	}
	table[key] = decoded
	return nil
}

func (c change) encode() (key, value []byte, err error) {
	subject, err := json.Marshal(c.subject)
	if err == nil && c.value != nil {
		value, err = json.Marshal(c.value)
	}
	return append([]byte(c.kind+"/"), subject...), value, err
}

// write returns when the standby has the changes. After an error, the state must be read again.
func (s *savedState) write(ctx context.Context, producer *client.Producer, changes []change) error {
	results := make(chan error, len(changes))
	for _, c := range changes {
		key, value, err := c.encode()
		if err == nil {
			err = s.apply(key, value)
		}
		if err != nil {
			return err
		}
		record := client.ProducerRecord{Topic: kafka.StandbyStateTopic, Key: key, Value: value}
		producer.Send(ctx, record, func(_ client.RecordMetadata, err error) { results <- err })
	}
	for range changes {
		select {
		case err := <-results:
			if err != nil {
				return fmt.Errorf("write to topic %s: %w", kafka.StandbyStateTopic, err)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// checkBackup keeps the first half of invariant 8. The numbers of copies and points mean nothing in another
// journal, and its first points have less than the standby.
func (s *savedState) checkBackup(backup state.ID, cluster string) error {
	if s.standby.Version == 0 || s.standby.Backup == backup {
		return nil
	}
	return fmt.Errorf("the standby follows the backup %s of cluster %s, and the store has the backup %s of cluster %s. "+
		"Check the store's address. To follow the other backup, delete the standby's held topics and %s first",
		s.standby.Backup, s.standby.Cluster, backup, cluster, kafka.StandbyStateTopic)
}
