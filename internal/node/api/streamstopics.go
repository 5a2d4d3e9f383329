package api

import (
	"cmp"
	"fmt"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/broker/coordinator/streamsgroup/topology"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// streamsCreateRecords bounds the metadata records of one CreateTopics request, below the
	// controller's limit. Later heartbeats create the remaining topics.
	streamsCreateRecords = 5000
	// A status names at most this many topics that were denied, and that failed.
	shownDenials  = 100
	shownFailures = 3
)

// createStreamsTopics starts to create the missing internal topics of a streams group, as the
// client's principal. It returns a sentence on what prevents that, or "". As in Apache Kafka,
// a client that may not create all of them creates none, and a topic that failed is tried
// again after two heartbeat intervals.
func (b *Broker) createStreamsTopics(c *call, missing []topology.InternalTopic, heartbeatIntervalMs int32) string {
	if denied := c.deniedCreations(missing); len(denied) > 0 {
		return "Unauthorized to CREATE on topics " + phrase.FirstFew(denied, shownDenials, ",") + "."
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = 30_000
	var failures []string
	records := 0
	for _, topic := range missing {
		if reason, ok := b.creationFailures.find(topic.Name, c.Arrived); ok {
			failures = append(failures, fmt.Sprintf("%s (%s)", topic.Name, reason))
			continue
		}
		size := 1 + int(topic.Partitions) + len(topic.Configs)
		if (records == 0 || records+size <= streamsCreateRecords) && b.autoCreate.begin(topic.Name, c.Arrived) {
			records += size
			req.Topics = append(req.Topics, newStreamsTopic(topic))
		}
	}
	if len(req.Topics) > 0 {
		pause := 2 * time.Duration(heartbeatIntervalMs) * time.Millisecond
		b.sendCreation(c.Arrived, req, c, func(topic, reason string) {
			b.creationFailures.add(topic, reason, time.Now().Add(pause))
		})
	}
	if len(failures) == 0 {
		return ""
	}
	return "Creation failed: " + phrase.FirstFew(failures, shownFailures, ", ") + "."
}

// deniedCreations returns the topics that the client may not create. The controller checks again.
func (c *call) deniedCreations(topics []topology.InternalTopic) []string {
	if c.allowsCluster(kmsg.ACLOperationCreate) {
		return nil
	}
	var denied []string
	for _, topic := range topics {
		if !c.mayTopic(kmsg.ACLOperationCreate, topic.Name) {
			denied = append(denied, topic.Name)
		}
	}
	return denied
}

func newStreamsTopic(topic topology.InternalTopic) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = topic.Name
	t.NumPartitions = topic.Partitions
	t.ReplicationFactor = cmp.Or(topic.ReplicationFactor, -1)
	for _, config := range topic.Configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Key, Value: &config.Value})
	}
	return t
}

// failureReason is the text of a topic's error in a response of the controller.
func failureReason(t kmsg.CreateTopicsResponseTopic) string {
	if t.ErrorMessage != nil && *t.ErrorMessage != "" {
		return *t.ErrorMessage
	}
	return kafka.ErrorCode(t.ErrorCode).String()
}
