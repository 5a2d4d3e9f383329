package tool

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafkaclient "barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/config/properties"
	"barnabas/internal/kafka"
)

// APIVersionsRequest names the software that asks, without which nobody answers.
func APIVersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "barnabas", kafka.Release
	return req
}

// ReadProperties reads a file of properties, "" for none, and sets what pairs of
// "name=value" say.
func ReadProperties(file string, pairs []string) (map[string]string, error) {
	props := map[string]string{}
	if file != "" {
		list, err := properties.Read(file)
		if err != nil {
			return nil, err
		}
		props = properties.Map(list)
	}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		if name == "" {
			return nil, fmt.Errorf("Invalid property: %s", pair)
		}
		props[name] = value
	}
	return props, nil
}

// ConnectAdmin opens a client to the cluster of --bootstrap-server by the properties
// of --command-config, and waits until a node answers. The context ends after so long, 0
// for what default.api.timeout.ms says; done releases both.
func ConnectAdmin(set *options.Set, o IO, atMost time.Duration) (ctx context.Context, cl *kgo.Client, done func(), err error) {
	props, err := ReadProperties(set.Get("command-config"), nil)
	if err != nil {
		return nil, nil, nil, err
	}
	props["bootstrap.servers"] = set.Get("bootstrap-server")
	if atMost == 0 {
		if atMost, err = kafkaclient.APITimeout(props); err != nil {
			return nil, nil, nil, AsConfigError(err)
		}
	}
	if cl, err = Open(kafkaclient.ForAdmin, props, o); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(o.Context, atMost)
	done = func() { cancel(); cl.Close() }
	if err := waitForCluster(ctx, cl, o); err != nil {
		done()
		return nil, nil, nil, err
	}
	return ctx, cl, done, nil
}

// Open opens a client; properties that have no effect are logged.
func Open(kind kafkaclient.Kind, props map[string]string, o IO, more ...kgo.Opt) (*kgo.Client, error) {
	cl, warnings, err := kafkaclient.New(kind, props, more...)
	if o.ServerProperties {
		warnings = nil
	}
	for _, w := range warnings {
		o.Logf("WARN", "barnabas.client", "%s", w)
	}
	return cl, AsConfigError(err)
}

// AdminTimeout is how long an administrative call may take (default.api.timeout.ms
// of Apache's admin client).
const AdminTimeout = 60 * time.Second
