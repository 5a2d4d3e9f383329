package task

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/services/access"
	"barnabas/serde"
)

// Most converters put a key's schema, or its id, into the key's bytes. After a change of that schema, as when a
// column is widened, Kafka takes the same key for another: it goes to another partition, where nothing orders it
// after its earlier records, and compaction keeps those. A source stops before it writes the first such key.
//
// The old bytes cannot be kept in general, because the old schema need not hold the new values. The earlier
// key comes from the attempt itself or else from the end of the topic, so the offsets need no state for it.

const (
	// lastKeyWait bounds the requests for the last key of a topic.
	lastKeyWait = 5 * time.Second
	// lastKeyPartitions bounds the partitions, and lastKeyRecords the offsets of each, in which it is sought.
	lastKeyPartitions, lastKeyRecords = 32, 16
)

// keyRoute is the topic of a record before and after its transforms. Keys of one route have one meaning.
type keyRoute struct{ from, to string }

// sentKey is the first key that a route has had with its present schema.
type sentKey struct {
	route   keyRoute
	schema  *connect.Schema
	encoded []byte
}

// keyHistory is what an attempt knows of the keys that it has written.
type keyHistory struct {
	routes bounded.Map[keyRoute, *sentKey]
	last   *sentKey // that of the last record, or nil
	// resumed is set if earlier attempts may have written keys, unless their topics have proved unreadable.
	resumed bool
}

// checkKeySchema fails if the key in scratch is written differently from the earlier ones of its topic.
// Added is the schema that the key had before the transforms, or nil.
func (s *source) checkKeySchema(record *connect.Record, added *connect.Schema) error {
	schema := record.Key.Schema()
	if schema == nil || s.parts[0] < 0 || s.KeySchemaChanges == "accept" {
		return nil
	}
	route := keyRoute{from: s.addedTopic, to: s.lastTopic.name}
	if s.keys.last == nil || s.keys.last.route != route {
		s.keys.last, _ = bounded.Get(&s.keys.routes, route)
	}
	earlier := s.keys.last
	if earlier != nil && (earlier.schema == schema || earlier.schema.Equal(schema)) {
		earlier.schema = schema
		return nil
	}
	route.from = strings.Clone(route.from)
	next := &sentKey{route: route, schema: schema, encoded: bytes.Clone(s.scratch[:s.parts[0]])}
	if err := s.compareKeys(earlier, next, added); err != nil {
		return err
	}
	s.keys.last = next
	bounded.Put(&s.keys.routes, route, next, maxTopics)
	return nil
}

// compareKeys takes a nil earlier for the first key of a route.
func (s *source) compareKeys(earlier, next *sentKey, added *connect.Schema) error {
	if (earlier == nil && !s.keys.resumed) || !canChangeWithSchema(next.schema.Type()) {
		return nil
	}
	topic := next.route.to
	key, err := s.decodeKey(topic, next.encoded)
	if err != nil || !canChangeWithSchema(key.Type()) {
		return err
	}
	var encoded []byte
	switch {
	case earlier != nil && earlier.schema.Name() != next.schema.Name() && next.schema.Type() == connect.Struct:
		return nil // another kind of key
	case earlier != nil:
		encoded = earlier.encoded
	case next.route.from != topic && !hasSchemaName(key, added):
		return nil // the topic's last key may be that of another table
	}
	if !s.dependsOnKeyBytes(topic) {
		return nil
	}
	if earlier == nil {
		encoded = s.readLastKey(topic)
	}
	old, err := s.decodeKey(topic, encoded)
	if err != nil || !isRewritten(old, key) {
		return err
	}
	return connect.Fatal(fmt.Errorf("the schema of the keys for the topic %s has changed, and with it their bytes. A key's new records would not follow its old ones "+
		"in one partition, nor replace them in compaction, so a copy could keep stale or deleted rows. Let the consumers catch up, and set key.schema.changes=accept; "+
		"see barnabas manual connect/delivery#keys-whose-schema-changes", topic))
}

// canChangeWithSchema reports whether keys of a type have fields or a width. A Map is a struct in JSON without a schema.
func canChangeWithSchema(t connect.Type) bool {
	return t == connect.Struct || t == connect.Map || (t >= connect.Int8 && t <= connect.Int64)
}

func hasSchemaName(key connect.Value, schema *connect.Schema) bool {
	return key.Schema() != nil && schema != nil && schema.Name() != "" && key.Schema().Name() == schema.Name()
}

// isRewritten reports whether two decoded keys are of one kind, and equal values would have different bytes in them.
func isRewritten(old, key connect.Value) bool {
	switch {
	case old.IsNull() || key.IsNull() || !canChangeWithSchema(old.Type()):
		return false
	case old.Schema() != nil && key.Schema() != nil:
		sameKind := (old.Type() == connect.Struct) == (key.Type() == connect.Struct) && old.Schema().Name() == key.Schema().Name()
		return sameKind && !old.Schema().Equal(key.Schema())
	}
	return old.Type() == connect.Map && key.Type() == connect.Map && !slices.Equal(memberNames(old), memberNames(key))
}

func memberNames(object connect.Value) (names []string) {
	pairs := object.Elements()
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i].Type() == connect.String {
			names = append(names, pairs[i].Text())
		}
	}
	return names
}

// decodeKey returns null for bytes that the key's converter cannot read, which another converter or producer has written.
func (s *source) decodeKey(topic string, encoded []byte) (connect.Value, error) {
	if encoded == nil {
		return connect.Value{}, nil
	}
	key, err := s.Key.Instance.Decode(&serde.Site{Context: s.ctx, Topic: topic, Key: true}, encoded)
	switch {
	case isOutage(err):
		return connect.Value{}, fmt.Errorf("compare the keys of the topic %s: %w", topic, err)
	case err != nil:
		return connect.Value{}, nil
	}
	return key.Clone(), nil // the converter may reuse its memory
}

// dependsOnKeyBytes reports whether a topic has several partitions or is compacted. It assumes so if it cannot tell.
func (s *source) dependsOnKeyBytes(topic string) bool {
	ctx, cancel := context.WithTimeout(s.ctx, lastKeyWait)
	defer cancel()
	depends := false
	r := s.owner.runner
	err := r.withAdmin(r.adminProperties(&s.Settings), func(admin *client.Admin) error {
		described, err := admin.DescribeTopics(ctx, topic)
		depends = len(described[topic].Partitions) > 1
		if err != nil || depends {
			return err
		}
		resource := client.TopicConfigs(topic)
		configs, err := admin.DescribeConfigs(ctx, resource)
		depends = slices.ContainsFunc(configs[resource], func(entry client.ConfigEntry) bool {
			return entry.Name == "cleanup.policy" && strings.Contains(entry.Value, "compact")
		})
		return err
	})
	return depends || (err != nil && !errors.Is(err, client.ErrUnknownTopic))
}

// readLastKey returns the newest key at the end of a topic, or nil. A source needs no right to read its topics, so a failure is only logged.
func (s *source) readLastKey(topic string) []byte {
	const unnoticed = "the connector cannot read its topic, so a change of its keys' schema while it was stopped is not noticed"
	if !s.rights.has(access.OnTopic(kmsg.ACLOperationRead, topic)) {
		s.WarnOnce(unnoticed, "topic", topic, "error", "its owner lacks READ on the topic")
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, lastKeyWait)
	defer cancel()
	properties := merged(s.owner.runner.consumerProperties(&s.Settings, s.clientID("keys")),
		client.Properties{"isolation.level": "read_uncommitted", "auto.offset.reset": "earliest", "allow.auto.create.topics": "false"})
	delete(properties, "group.id")
	consumer, err := cloudclient.NewConsumer(properties, client.Logger(s.owner.log), client.ReportProgress())
	var key []byte
	if err == nil {
		key, err = newestKey(ctx, consumer, topic)
		err = errors.Join(err, consumer.Close())
	}
	if err != nil && !errors.Is(err, client.ErrUnknownTopic) {
		s.keys.resumed = errors.Is(err, client.ErrTopicAuthorization) // any other failure could cost a wait for each topic
		s.WarnOnce(unnoticed, "topic", topic, "error", err)
	}
	return key
}

func newestKey(ctx context.Context, consumer *client.Consumer, topic string) (key []byte, err error) {
	infos, err := consumer.PartitionsFor(ctx, topic)
	if err != nil || len(infos) == 0 {
		return nil, err
	}
	var partitions []client.TopicPartition
	for i := range min(len(infos), lastKeyPartitions) {
		partitions = append(partitions, client.TopicPartition{Topic: topic, Partition: int32(i)})
	}
	starts, startErr := consumer.BeginningOffsets(ctx, partitions...)
	ends, endErr := consumer.EndOffsets(ctx, partitions...)
	partitions = slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return starts[p] >= ends[p] })
	if err := errors.Join(startErr, endErr); err != nil || len(partitions) == 0 {
		return nil, err
	}
	if err := consumer.Assign(partitions...); err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if err := consumer.Seek(p, max(starts[p], ends[p]-lastKeyRecords)); err != nil {
			return nil, err
		}
	}
	var newest time.Time
	for len(partitions) > 0 {
		records, err := consumer.Poll(ctx)
		if err != nil {
			return key, err
		}
		for r := range records.All() {
			if r.Key != nil && !r.Timestamp.Before(newest) {
				key = bytes.Clone(r.Key)
				newest = r.Timestamp
			}
		}
		next := records.NextOffsets()
		partitions = slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return next[p].Offset >= ends[p] })
	}
	return key, nil
}
