// Package restproxy is a REST proxy with the HTTP interfaces of Confluent's, versions 2 and 3. It
// works against any Kafka cluster.
//
// Packages apiv2 and apiv3 have the handlers, package backend what they share, and package members
// the rule for unknown members of a body. The proxy's only state is the consumer instances of
// version 2 and, if it acts as its callers, their clients.
package restproxy

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/apiv2"
	"barnabas/internal/services/restproxy/apiv3"
	"barnabas/internal/services/restproxy/backend"
)

// readyTimeout bounds the request by which /readyz checks the cluster.
const readyTimeout = 2 * time.Second

// Run serves a REST proxy until ctx ends.
func Run(ctx context.Context, properties map[string]string, env httpd.Environment) (err error) {
	c, err := readConfig(properties, env.Log)
	if err != nil {
		return err
	}
	own, err := openSession(c, c.backend)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.close()) }()
	ready := func(ctx context.Context) error {
		_, err := own.backend.Admin.DescribeCluster(ctx)
		return err
	}
	service := httpd.Service{Name: "rest_proxy", Title: "Barnabas REST proxy", Version: env.Version, ContentType: "application/json", Rewrite: dropKafkaPrefix,
		Routes: own.routes,
		Ready: func() error {
			limited, cancel := context.WithTimeout(ctx, readyTimeout)
			defer cancel()
			return ready(limited)
		},
		Collectors: []prometheus.Collector{prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "rest_proxy_consumers", Help: "Consumer instances and event streams."},
			func() float64 { return float64(len(c.consumers.Slots)) })}}
	if c.http.Authentication.ByService {
		// The proxy's own session has checked the clients' properties, and serves no request.
		cs := newCallers(c)
		service.Routes = cs.serve(own.routes)
		service.Authenticate = cs.authenticate
		ready = cs.reachable
		defer cs.close()
	} else if c.http.Authentication.Users != nil {
		service.Routes = watchUsers(own.routes, c.http.Authentication)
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
		r.URL.Path = strings.TrimPrefix(r.URL.Path, "/kafka")
		r.URL.RawPath = strings.TrimPrefix(r.URL.RawPath, "/kafka")
	}
}

// session is the clients and the consumer instances of one Kafka user, with the routes that use
// them. All sessions have their routes in the same order.
type session struct {
	backend *backend.Backend
	v2      *apiv2.API
	routes  []httpd.Route
}

func openSession(c config, clients backend.Config) (*session, error) {
	b, err := backend.Open(clients)
	if err != nil {
		return nil, err
	}
	s := &session{backend: b, v2: apiv2.New(b, c.consumers)}
	if c.v2 {
		s.routes = s.v2.Routes()
	}
	if c.v3 {
		s.routes = append(s.routes, apiv3.Routes(b)...)
	}
	return s, nil
}

// close closes the instances and the clients. No request may be in progress.
func (s *session) close() error {
	s.v2.Close()
	// No client is waiting for the records that are still on their way.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := s.backend.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}
