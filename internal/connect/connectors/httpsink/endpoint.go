package httpsink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
	"barnabas/internal/connect/confine"
	"barnabas/internal/security/credentials/props"
)

// maxResponseBytes limits what is read of a response's headers, and of its decompressed body.
const maxResponseBytes = 64 << 10

type connectionSettings struct {
	connectTimeout, requestTimeout time.Duration
	proxy                          *url.URL // nil without a proxy
	// tls holds Kafka's ssl.* properties.
	tls    props.Map
	limits *confine.Limits
}

func (s *connectionSettings) define(k *connect.Keys) {
	var host, user, password string
	var port int
	k.Group("Connections")
	k.Millis(&s.connectTimeout, "http.connect.timeout.ms", 30*time.Second, "The time limit for opening a connection.").Min(1)
	k.Millis(&s.requestTimeout, "http.request.timeout.ms", 30*time.Second, "The time limit of a whole request, with its connection and its response.").Min(1)
	k.String(&host, "http.proxy.host", "", "The host of an HTTP proxy for the API and the token endpoint.")
	k.Int(&port, "http.proxy.port", 0, "The port of the proxy.").Min(0).Max(65535)
	k.String(&user, "http.proxy.user", "", "The user for the proxy.")
	k.Password(&password, "http.proxy.password", "The password for the proxy.")
	const noFilter = "addresses are not filtered; records cannot change the host, and redirects are not followed"
	k.Refuse("connection.disallow.", noFilter, "false")
	k.Refuse("connection.allow.cidr.ranges", noFilter)
	k.Validate(func() (err error) {
		if host == "" {
			return nil
		}
		if port == 0 {
			return connect.Invalid("http.proxy.port", "it is required with http.proxy.host")
		}
		s.proxy, err = parseURL("http://" + net.JoinHostPort(strings.TrimPrefix(host, "http://"), strconv.Itoa(port)))
		if err != nil || s.proxy.Path != "" {
			return connect.Invalid("http.proxy.host", "it must be a host name or an IP address")
		}
		if user != "" {
			s.proxy.User = url.UserPassword(user, password)
		}
		return nil
	})
	s.defineTLS(k)
}

func (s *connectionSettings) defineTLS(k *connect.Keys) {
	var ssl map[string]string
	var checkHost bool
	k.Group("TLS")
	k.Prefixed(&ssl, "https.ssl.", "The ssl.* properties of a Kafka client, for https URLs: truststore.location, keystore.location, their passwords, enabled.protocols and so on.")
	k.Bool(&checkHost, "https.host.verifier.enabled", true, "False accepts a trusted certificate for any host name.").Importance("LOW")
	k.NoEffect("it selects a part of Java's TLS", "https.ssl.provider", "https.ssl.keymanager.algorithm", "https.ssl.trustmanager.algorithm", "https.ssl.secure.random.implementation")
	k.Validate(func() error {
		s.tls = props.Map{}
		for name, value := range ssl {
			s.tls["ssl."+name] = value
		}
		if !checkHost {
			s.tls["ssl.endpoint.identification.algorithm"] = ""
		}
		return s.limits.CheckLocations("https.", s.tls)
	})
}

// endpoint is a server, and the only one to which its client connects.
type endpoint struct {
	client *http.Client
	origin url.URL
	// name is the scheme and the host, which is all that messages show of an address (invariant 7).
	name string
}

// open reads the TLS stores. It does not connect.
func (s *connectionSettings) open(server *url.URL) (*endpoint, error) {
	options := httpclient.Options{
		Timeout: s.requestTimeout, ConnectTimeout: s.connectTimeout, HandshakeTimeout: s.connectTimeout,
		IdleConnections: 1, IdleTimeout: 30 * time.Second, MaxHeaderBytes: maxResponseBytes,
	}
	if s.proxy != nil {
		options.Proxy = http.ProxyURL(s.proxy)
	}
	if server.Scheme == "https" {
		stores, err := s.limits.LoadTLS(s.tls)
		if err != nil {
			return nil, connect.Fatal(fmt.Errorf("https.ssl.*: %w", err))
		}
		options.TLS = stores.Client(server.Hostname())
	}
	origin := url.URL{Scheme: server.Scheme, User: server.User, Host: server.Host}
	return &endpoint{client: s.limits.HTTPClient(options), origin: origin, name: server.Scheme + "://" + server.Host}, nil
}

// request is an HTTP request. Its target is an encoded path and query.
type request struct {
	method, target string
	header         http.Header
	body           []byte
}

// response is an HTTP response with the start of its body. The zero value stands for none.
type response struct {
	status int
	header http.Header
	body   []byte
}

// exchange sends a request. An error means that no complete response has arrived.
func (e *endpoint) exchange(ctx context.Context, r request) (response, error) {
	got, err := e.roundTrip(ctx, r)
	if err == nil {
		return got, nil
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return response{}, fmt.Errorf("%s cannot be reached: %w", e.name, err)
}

func (e *endpoint) roundTrip(ctx context.Context, r request) (response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, e.origin.String()+r.target, bytes.NewReader(r.body))
	if err != nil {
		return response{}, err
	}
	out.Header = r.header
	if host := r.header.Get("Host"); host != "" {
		out.Host = host
	}
	in, err := e.client.Do(out)
	if err != nil {
		return response{}, err
	}
	body, err := io.ReadAll(io.LimitReader(in.Body, maxResponseBytes))
	return response{status: in.StatusCode, header: in.Header, body: body}, errors.Join(err, in.Body.Close())
}

// describe returns an error for a response that is no success, without the response's text.
func (e *endpoint) describe(status int) error {
	message := strings.TrimSpace(fmt.Sprintf("%s responded with %d %s", e.name, status, http.StatusText(status)))
	if status >= 300 && status < 400 {
		message += "; redirects are not followed, so configure the final URL"
	}
	return statusError{message: message, status: status}
}

// statusError is a response that is no success.
type statusError struct {
	message string
	status  int
}

func (e statusError) Error() string { return e.message }

// ErrorClass implements secrets.Classified.
func (e statusError) ErrorClass() string { return fmt.Sprint("HTTP ", e.status) }
