package deadletters

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/topicfit"
)

const (
	// maxTargets bounds the topics that the headers of one plan may name.
	maxTargets = 1000
	// A batch of one record is larger than the record's data by at most batchOverhead, and headerOverhead for each header.
	// The first includes the header returnedHeader.
	batchOverhead, headerOverhead = 170, 6
)

// target is a topic that letters name as their origin.
type target struct {
	kmsg.MetadataResponseTopic
	// problem, if not nil, is why no letter can be written to it.
	problem   error
	config    topicfit.Config
	schemas   topicfit.Schemas
	placement *topicfit.Placement
	decoder   *recordtext.Decoder
	history   *history
}

// target looks up a topic that a header names. It fails only for a reason that is not the topic's.
func (p *Plan) target(ctx context.Context, name string) (*target, error) {
	if known, ok := p.targets[name]; ok {
		return known, nil
	}
	if len(p.targets) == maxTargets {
		return nil, adminops.Refuse(kerr.InvalidRequest, "The letters came from more than %d topics. Select fewer.", maxTargets)
	}
	topic, err := p.mailbox.describe(ctx, name)
	t := &target{MetadataResponseTopic: topic, history: newHistory()}
	switch {
	case errors.Is(err, client.ErrUnknownTopic):
		t.problem = fmt.Errorf("its headers name the topic %.249q, which does not exist", name)
	case errors.Is(err, kerr.TopicAuthorizationFailed), err == nil && deniesWrite(topic):
		t.problem = fmt.Errorf("you may not write to the topic %.249q", name)
	case err != nil:
		return nil, err
	case adminops.IsInternal(topic), name == p.mailbox.ledger.topic:
		// Whoever wrote the letter chose that name, so the user's rights are not lent to it for the state of a service.
		t.problem = fmt.Errorf("its headers name the internal topic %q. If that is right, copy the record to it by name", name)
	case len(topic.Partitions) == 0:
		t.problem = fmt.Errorf("the topic %q has no partitions", name)
	default:
		err = t.examine(ctx, p.mailbox.clients)
		if err != nil {
			return nil, err
		}
	}
	p.targets[name] = t
	return t, nil
}

// deniesWrite is false for the lowest integer, which stands for operations that are not reported.
func deniesWrite(topic kmsg.MetadataResponseTopic) bool {
	return topic.AuthorizedOperations != math.MinInt32 && topic.AuthorizedOperations&(1<<kmsg.ACLOperationWrite) == 0
}

func (t *target) examine(ctx context.Context, clients Clients) (err error) {
	recent, _ := topicfit.ReadSample(ctx, clients.Conn.Engine, *t.Topic)
	t.config = topicfit.ReadConfig(ctx, clients.Admin, *t.Topic)
	t.schemas = topicfit.ReadSchemas(ctx, clients.Registry, *t.Topic, recent)
	t.placement = topicfit.NewPlacement(recent, len(t.Partitions))
	t.decoder, err = recordtext.NewDecoder(recordline.NewFinder(clients.Registry), recordtext.Part{}, recordtext.Part{})
	return err
}

func (t *target) isCompacted() bool { return strings.Contains(t.config["cleanup.policy"], "compact") }

// place sets a step's destination. It fails for a record that the topic would refuse, which would abort the
// transaction of the others.
func (t *target) place(s *Step, from origin) error {
	if t.problem != nil {
		return t.problem
	}
	partition, err := t.partitionOf(s, from)
	if err != nil {
		return err
	}
	r := &s.record
	i := slices.IndexFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == partition })
	size := int64(recordBytes(r.Key, r.Value, r.Headers) + batchOverhead + headerOverhead*len(r.Headers))
	switch {
	case i < 0:
		return fmt.Errorf("the topic %s has no partition %d", *t.Topic, partition)
	case t.Partitions[i].Leader < 0:
		return fmt.Errorf("partition %d of %s has no leader", partition, *t.Topic)
	case r.Key == nil && t.isCompacted():
		return fmt.Errorf("it has no key, which the compacted topic %s requires", *t.Topic)
	case len(t.config) > 0 && size > t.config.MaxMessageBytes():
		return fmt.Errorf("it needs max.message.bytes=%d on %s, which has %d", size, *t.Topic, t.config.MaxMessageBytes())
	}
	s.ToPartition = partition
	r.Topic = *t.Topic
	r.Partition = &partition
	return nil
}

// partitionOf returns the original partition, unless none is known or an edit has changed the key.
func (t *target) partitionOf(s *Step, from origin) (int32, error) {
	switch {
	case from.partition >= 0 && (s.record.Key == nil || !s.hasNewKey()):
		return from.partition, nil
	case s.record.Key == nil: // such records stay together, so that they keep their order
		return s.Partition % int32(len(t.Partitions)), nil
	}
	return t.placement.Partition(s.record.Key, s.record.Value)
}

// classify finds out whether a newer record of its key would supersede a letter.
func (t *target) classify(ctx context.Context, s *Step) {
	original := *s.letter
	original.Topic = *t.Topic // whose subjects decide about data that may be an integer
	written := client.Record{Topic: *t.Topic, Key: s.record.Key, Value: s.record.Value, Headers: s.record.Headers}
	s.key = readKey(ctx, t.decoder, &written)
	s.change = readChange(ctx, t.decoder, &original)
	if s.change.meaning == event && s.Edited { // the letter may have been too damaged to tell
		s.change = readChange(ctx, t.decoder, &written)
	}
	s.meaning = s.change.meaning
	s.doubt = s.change.unreadable
	switch {
	case s.meaning != event:
	case t.isCompacted():
		s.meaning = state
	case len(t.config) == 0:
		s.doubt = fmt.Errorf("the configuration of %s cannot be read, so it may be compacted", *t.Topic)
	}
}
