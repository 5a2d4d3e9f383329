package inspect

import (
	"log/slog"
	"maps"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
)

// NewCluster returns the Cluster of an admin client that was opened with the shared properties.
func NewCluster(admin *client.Admin, conn *adminconn.Conn, shared client.Properties) *Cluster {
	// The admin client has warned about the properties already, and callers report failures themselves.
	discardLogs := client.Logger(slog.New(slog.DiscardHandler))
	merged := func(own client.Properties) client.Properties {
		all := maps.Clone(shared)
		for _, key := range []string{"group.id", "transactional.id", "key.serializer", "value.serializer", "key.deserializer", "value.deserializer"} {
			delete(all, key)
		}
		maps.Copy(all, own)
		return all
	}
	return &Cluster{
		Admin:      admin,
		Conn:       conn,
		Properties: merged,
		NewAdmin: func(own client.Properties, more ...client.Option) (*client.Admin, error) {
			return client.NewAdmin(merged(own), append(more, discardLogs)...)
		},
		NewConsumer: func(own client.Properties, more ...client.Option) (*client.Consumer, error) {
			return client.NewConsumer(merged(own), append(more, discardLogs)...)
		},
		NewProducer: func(own client.Properties, more ...client.Option) (*client.Producer, error) {
			return client.NewProducer(merged(own), append(more, discardLogs)...)
		},
	}
}
