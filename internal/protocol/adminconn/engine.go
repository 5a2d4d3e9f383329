package adminconn

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Engine is a franz-go client that is used for its connections. The methods are those of
// kgo.Client. Types hold an Engine and not a *kgo.Client, because every package that can reach
// that type compiles its generic parts again (docs/design/build-time.md).
type Engine interface {
	kmsg.Requestor
	Broker(id int) kmsg.Requestor
	SeedBrokers() []kmsg.Requestor
	DiscoveredBrokers() []kmsg.Requestor
	ForceMetadataRefresh()
	Ping(ctx context.Context) error
	OptValue(option any) any
	Context() context.Context
	Close()
}

// NewEngine returns a client as an Engine.
func NewEngine(client *kgo.Client) Engine { return engine{client} }

// ClientOf returns the client that NewEngine was given.
func ClientOf(e Engine) *kgo.Client { return e.(engine).client }

type engine struct{ client *kgo.Client }

func (e engine) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	return e.client.Request(ctx, request)
}

func (e engine) Broker(id int) kmsg.Requestor        { return e.client.Broker(id) }
func (e engine) SeedBrokers() []kmsg.Requestor       { return requestors(e.client.SeedBrokers()) }
func (e engine) DiscoveredBrokers() []kmsg.Requestor { return requestors(e.client.DiscoveredBrokers()) }
func (e engine) ForceMetadataRefresh()               { e.client.ForceMetadataRefresh() }
func (e engine) Ping(ctx context.Context) error      { return e.client.Ping(ctx) }
func (e engine) OptValue(option any) any             { return e.client.OptValue(option) }
func (e engine) Context() context.Context            { return e.client.Context() }
func (e engine) Close()                              { e.client.Close() }

func requestors(brokers []*kgo.Broker) []kmsg.Requestor {
	all := make([]kmsg.Requestor, len(brokers))
	for i, broker := range brokers {
		all[i] = broker
	}
	return all
}
