// Package restproxy is a REST proxy with the HTTP interfaces of Confluent's, versions 2 and 3. It
// works against any Kafka cluster.
//
// Packages apiv2 and apiv3 have the handlers, and package backend what they share. The proxy's only
// state is the consumer instances of version 2.
package restproxy

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/httpd"
	"barnabas/internal/restproxy/apiv2"
	"barnabas/internal/restproxy/apiv3"
	"barnabas/internal/restproxy/backend"
)

// readyTimeout bounds the request by which /readyz checks the cluster.
const readyTimeout = 2 * time.Second

// Run serves a REST proxy until ctx ends.
func Run(ctx context.Context, properties map[string]string, env httpd.Environment) (err error) {
	c, err := readConfig(properties, env.Log)
	if err != nil {
		return err
	}
	b, err := backend.Open(c.backend)
	if err != nil {
		return err
	}
	defer func() {
		// No client is waiting for the records that are still on their way.
		closing, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if closeErr := b.Close(closing); !errors.Is(closeErr, context.DeadlineExceeded) {
			err = errors.Join(err, closeErr)
		}
	}()
	v2 := apiv2.New(b, c.consumers)
	defer v2.Close()
	service := httpd.Service{Name: "rest_proxy", Title: "Barnabas REST proxy", Version: env.Version, ContentType: "application/json", Rewrite: dropKafkaPrefix,
		Ready: func() error {
			limited, cancel := context.WithTimeout(ctx, readyTimeout)
			defer cancel()
			_, err := b.Admin.DescribeCluster(limited)
			return err
		},
		Collectors: []prometheus.Collector{prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "rest_proxy_consumers", Help: "Consumer instances and event streams."},
			func() float64 { return float64(v2.Consumers()) })}}
	if c.v2 {
		service.Routes = v2.Routes()
	}
	if c.v3 {
		service.Routes = append(service.Routes, apiv3.Routes(b)...)
	}
	server, err := httpd.Start(c.http, service, env.Log)
	if err != nil {
		return err
	}
	env.Ready(server.URLs())
	<-ctx.Done()
	return server.Close()
}

// dropKafkaPrefix serves version 3 also under /kafka/v3, where Confluent's brokers have it.
func dropKafkaPrefix(r *http.Request) {
	if strings.HasPrefix(r.URL.EscapedPath(), "/kafka/v3/") {
		r.URL.Path, r.URL.RawPath = strings.TrimPrefix(r.URL.Path, "/kafka"), strings.TrimPrefix(r.URL.RawPath, "/kafka")
	}
}
