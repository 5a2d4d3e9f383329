package adminops

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

// IsInternal reports whether a topic belongs to Kafka or, by the convention of a leading underscore,
// to a service such as the schema registry.
func IsInternal(t kmsg.MetadataResponseTopic) bool {
	return t.IsInternal || strings.HasPrefix(*t.Topic, "_")
}

// NoSuchTopic returns the Refusal of a topic that does not exist.
func NoSuchTopic(name string) error {
	return Refuse(kerr.UnknownTopicOrPartition, "There is no topic %q.", name)
}

// CheckDeletable refuses the topics of Kafka's coordinators, which a broker would delete.
func CheckDeletable(t kmsg.MetadataResponseTopic) error {
	if t.IsInternal {
		return Refuse(kerr.InvalidRequest, "%s holds the state of Kafka's coordinators, so it is not deleted.", *t.Topic)
	}
	return nil
}

// CheckGrowable refuses more partitions in the topics of Kafka's coordinators.
func CheckGrowable(t kmsg.MetadataResponseTopic) error {
	if t.IsInternal {
		return Refuse(kerr.InvalidRequest, "More partitions in %s would make the coordinators lose their state.", *t.Topic)
	}
	return nil
}

// MetadataSource is adminconn.Conn.Metadata or a function like it.
type MetadataSource func(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)

// AwaitPartitions waits a short time until every broker shows the wanted number of partitions in
// each topic, so that the user's next request does not reach one that lags behind the controller.
// The change has succeeded in any case.
func AwaitPartitions(ctx context.Context, conn *adminconn.Conn, metadata MetadataSource, topics []string, wanted func(count int) bool) {
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	cluster, err := metadata(ctx, []string{})
	if err != nil {
		return
	}
	outdated := func(t kmsg.MetadataResponseTopic) bool {
		return t.ErrorCode != kerr.TopicAuthorizationFailed.Code && !wanted(len(t.Partitions))
	}
	lags := func(b kmsg.MetadataResponseBroker) bool {
		m, err := adminconn.MetadataRequest(topics).RequestWith(ctx, conn.Engine.Broker(int(b.NodeID)))
		return err == nil && slices.ContainsFunc(m.Topics, outdated)
	}
	for slices.ContainsFunc(cluster.Brokers, lags) && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
}
