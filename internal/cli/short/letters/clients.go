package letters

import (
	"maps"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/deadletters"
)

// readTimeout outlasts a transaction with the default timeout whose producer has died.
const readTimeout = 80 * time.Second

func newClients(c *short.Call) (clients deadletters.Clients, err error) {
	admin, err := c.Admin()
	if err != nil {
		return clients, err
	}
	given, err := c.ClientProperties()
	if err != nil {
		return clients, err
	}
	delete(given, "group.id")
	delete(given, "transactional.id")
	with := func(own client.Properties) client.Properties {
		all := maps.Clone(given)
		maps.Copy(all, own)
		return all
	}
	clients = deadletters.Clients{
		Admin: admin.Admin, Conn: admin.Conn, Timeout: readTimeout,
		NewConsumer: func(own client.Properties) (*client.Consumer, error) {
			return tool.OpenConsumer(c.IO, with(own), client.ReportProgress())
		},
		NewProducer: func(own client.Properties) (*client.Producer, error) { return tool.OpenProducer(c.IO, with(own)) },
	}
	clients.Registry, err = c.OptionalRegistry()
	return clients, err
}
