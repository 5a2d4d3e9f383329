// Package kafkaconn opens the Kafka clients that a connector configures itself, such as that of a signal topic.
//
// Such a client inherits nothing from the worker, so the brokers judge it by the login in its properties. For a
// connector with an owner, that login must be a password or a key in the owner's directory.
package kafkaconn

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/connect/confine"
	"barnabas/internal/security/credentials/props"
)

// dialTimeout is the default of socket.connection.setup.timeout.ms.
const dialTimeout = 10 * time.Second

// CheckLimits returns the mistakes in properties that would reach something of the worker. Their keys begin with prefix.
func CheckLimits(limits *confine.Limits, prefix string, properties client.Properties) error {
	p := props.Map(properties)
	mistakes := []error{limits.CheckLocations(prefix, p)}
	// The client would build providers of its own, which read any file and variable.
	if p.Text("config.providers", "") != "" {
		mistakes = append(mistakes, limits.Refuse(prefix+"config.providers", "config providers other than the worker's"))
	}
	// The other mechanisms read tickets, tokens or a machine role, and contact servers of their own.
	usesPassword := slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}, p.Text("sasl.mechanism", ""))
	if strings.HasPrefix(protocolOf(p), "SASL") && !usesPassword {
		mistakes = append(mistakes, limits.Refuse(prefix+"sasl.mechanism", "a mechanism other than PLAIN and SCRAM"))
	}
	return errors.Join(mistakes...)
}

func protocolOf(p props.Map) string { return strings.ToUpper(p.Text("security.protocol", "")) }

// Check returns the error that a constructor would report. It opens no connection.
func Check(limits *confine.Limits, kind client.Kind, properties client.Properties) error {
	located, err := locate(limits, properties)
	if err != nil {
		return err
	}
	return cloudclient.Check(kind, located)
}

// NewAdmin is client.NewAdmin within limits.
func NewAdmin(limits *confine.Limits, properties client.Properties, options ...client.Option) (*client.Admin, error) {
	return open(limits, cloudclient.NewAdmin, properties, options)
}

// NewProducer is client.NewProducer within limits.
func NewProducer(limits *confine.Limits, properties client.Properties, options ...client.Option) (*client.Producer, error) {
	return open(limits, cloudclient.NewProducer, properties, options)
}

// NewConsumer is client.NewConsumer within limits.
func NewConsumer(limits *confine.Limits, properties client.Properties, options ...client.Option) (*client.Consumer, error) {
	return open(limits, cloudclient.NewConsumer, properties, options)
}

func locate(limits *confine.Limits, properties client.Properties) (client.Properties, error) {
	if err := CheckLimits(limits, "", properties); err != nil {
		return nil, err
	}
	return limits.Locate(properties)
}

func open[C any](limits *confine.Limits, construct cloudclient.Constructor[*C], properties client.Properties, options []client.Option) (*C, error) {
	if limits == nil {
		return construct(properties, options...)
	}
	located, err := locate(limits, properties)
	if err != nil {
		return nil, err
	}
	dialer, err := dialOption(limits, properties)
	if err != nil {
		return nil, err
	}
	return construct(located, append(options, client.EngineOption(dialer))...)
}

// dialOption replaces the dialer that the client derives from its properties, and so must do the TLS handshake too.
func dialOption(limits *confine.Limits, p props.Map) (kgo.Opt, error) {
	dialer := limits.Dialer(net.Dialer{Timeout: dialTimeout})
	if !strings.HasSuffix(protocolOf(p), "SSL") {
		return kgo.Dialer(dialer.DialContext), nil
	}
	stores, err := limits.LoadTLS(p)
	if err != nil {
		return nil, err
	}
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		secure := tls.Dialer{NetDialer: dialer, Config: stores.Client(host)}
		return secure.DialContext(ctx, network, address)
	}), nil
}
