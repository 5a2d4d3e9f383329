package importer

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// transport is the cluster as an Importer uses it.
type transport interface {
	Metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)
	// Produce makes one attempt.
	Produce(ctx context.Context, broker int32, request *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error)
	Close()
}

// connection sends requests with ClientID. It borrows the connections of a consumer that consumes
// nothing, which have the user's security settings and none of those for producing.
type connection struct {
	*adminconn.Conn
	owner  *client.Consumer
	epochs *inspect.LeaderEpochs
}

func connect(cluster *inspect.Cluster) (*connection, error) {
	conn := &adminconn.Conn{Timeout: cluster.Conn.Timeout}
	keepEngine := client.Option(func(s *clientopt.Settings) {
		s.OnConsumerConn = func(engine adminconn.Engine) { conn.Engine = engine }
	})
	owner, err := cluster.NewConsumer(client.Properties{"client.id": ClientID}, keepEngine)
	if err != nil {
		return nil, err
	}
	return &connection{Conn: conn, owner: owner, epochs: &cluster.ResetEpochs}, nil
}

// Metadata reports a partition as having no leader if its leader epoch is from before its last Reset, because that
// leader may still have the old log.
func (c *connection) Metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	metadata, err := c.Conn.Metadata(ctx, topics)
	if err != nil {
		return nil, err
	}
	for _, t := range metadata.Topics {
		for n := range t.Partitions {
			p := &t.Partitions[n]
			if kafka.LeaderEpoch(p.LeaderEpoch) < c.epochs.Of(kafka.TopicIDPartition{ID: t.TopicID, Topic: *t.Topic, Partition: p.Partition}) {
				p.Leader = int32(kafka.NoBroker)
			}
		}
	}
	return metadata, nil
}

func (c *connection) Produce(ctx context.Context, broker int32, request *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error) {
	return request.RequestWith(ctx, c.Engine.Broker(int(broker)))
}

func (c *connection) Close() {
	_ = c.owner.Close() // it has no group to leave and nothing to commit
}
