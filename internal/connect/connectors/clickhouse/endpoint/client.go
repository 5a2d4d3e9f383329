package endpoint

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/connect/confine"
)

const (
	// maxResponse bounds the result of a query, such as the columns of a table.
	maxResponse = 16 << 20
	// idleTimeout is below the shortest default of the server's keep_alive_timeout, which is 3 s.
	idleTimeout = 2 * time.Second
)

// Config describes a server.
type Config struct {
	// Address is HOST:PORT.
	Address        string
	User, Password string
	// TLS is nil for plain HTTP, and Proxy for a direct connection.
	TLS   *tls.Config
	Proxy *url.URL
	// QueryTimeout bounds connecting and each Query, and ExecTimeout each Exec. Zero means no limit.
	QueryTimeout, ExecTimeout time.Duration
	// Settings are sent with every statement.
	Settings map[string]string
	// Limits are those of the connector's owner, or nil.
	Limits *confine.Limits
}

// Client is a pool of connections to one server.
type Client struct {
	config Config
	url    string
	client *http.Client
}

// New returns a client. It does no I/O.
func New(config Config) *Client {
	c := &Client{config: config, url: "http://" + config.Address}
	if config.TLS != nil {
		c.url = "https://" + config.Address
	}
	c.client = config.Limits.HTTPClient(httpclient.Options{
		Proxy: http.ProxyURL(config.Proxy), TLS: config.TLS, ConnectTimeout: config.QueryTimeout, HandshakeTimeout: config.QueryTimeout,
		IdleConnections: http.DefaultMaxIdleConnsPerHost, IdleTimeout: idleTimeout, NoCompression: true,
	})
	return c
}

// Close closes the connections.
func (c *Client) Close() { c.client.CloseIdleConnections() }

// Identifier quotes the name of a database, table or column.
func Identifier(name string) string { return quote(name, '`') }

// Literal quotes a string.
func Literal(text string) string { return quote(text, '\'') }

func quote(text string, mark byte) string {
	b := append(make([]byte, 0, len(text)+2), mark)
	for _, c := range []byte(text) {
		switch {
		case c == mark || c == '\\':
			b = append(b, '\\', c)
		case c < ' ':
			b = fmt.Appendf(b, `\x%02x`, c)
		default:
			b = append(b, c)
		}
	}
	return string(append(b, mark))
}

// Query runs a SELECT and decodes each row into a T, as package json does. Its errors are of type *Error.
func Query[T any](ctx context.Context, c *Client, query string) ([]T, error) {
	body, err := c.post(ctx, c.config.QueryTimeout, payload{statement: query + " FORMAT JSONEachRow"})
	if err != nil {
		return nil, err
	}
	var rows []T
	for line := range bytes.Lines(body) {
		var row T
		if json.Unmarshal(line, &row) != nil {
			return nil, c.responseError(http.StatusOK, "", line)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// Exec runs a statement without a result, such as an INSERT with its data. The settings take precedence over
// those of Config. Its errors are of type *Error; after one, the transport may still read the data.
func (c *Client) Exec(ctx context.Context, statement string, settings map[string]string, data []byte) error {
	body, err := c.post(ctx, c.config.ExecTimeout, payload{statement: statement, settings: settings, data: data})
	// A statement with ON CLUSTER lists the hosts. Otherwise a body is a late exception, or not from ClickHouse.
	if err == nil && len(bytes.TrimSpace(body)) > 0 && (strings.HasPrefix(statement, "INSERT") || bytes.Contains(body, []byte("DB::Exception"))) {
		return c.responseError(http.StatusOK, "", body)
	}
	return err
}

// payload is a statement with its settings, and the data of an insert.
type payload struct {
	statement string
	settings  map[string]string
	data      []byte
}

// body returns the statement and the data, which for the server begins after the first newline that follows the format's
// name. The statement is not part of the URL, where the columns of a wide table would exceed the limit of a load balancer.
func (p payload) body() (_ io.ReadCloser, length int64) {
	head := p.statement
	if len(p.data) > 0 {
		head += "\n"
	}
	return io.NopCloser(io.MultiReader(strings.NewReader(head), bytes.NewReader(p.data))), int64(len(head) + len(p.data))
}

func (c *Client) post(ctx context.Context, timeout time.Duration, p payload) ([]byte, error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	values := url.Values{"wait_end_of_query": {"1"}}
	for _, settings := range [...]map[string]string{c.config.Settings, p.settings} {
		for name, value := range settings {
			values.Set(name, value)
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/?"+values.Encode(), nil)
	if err != nil {
		return nil, &Error{Class: Permanent, text: "the address of ClickHouse, " + c.url + ", is not valid"}
	}
	request.Body, request.ContentLength = p.body()
	request.GetBody = func() (io.ReadCloser, error) { // The transport replaces an idle connection that the server has closed.
		body, _ := p.body()
		return body, nil
	}
	request.SetBasicAuth(c.config.User, c.config.Password)
	request.Header.Set("Content-Type", "application/octet-stream")
	request.Header.Set("User-Agent", "barnabas-connect")
	response, err := c.client.Transport.RoundTrip(request) // It follows no redirect, which would take the password along.
	if err != nil {
		return nil, c.transportError(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return nil, c.transportError(err)
	}
	if code := response.Header.Get("X-ClickHouse-Exception-Code"); code != "" || response.StatusCode != http.StatusOK {
		return nil, c.responseError(response.StatusCode, code, body)
	}
	return body, nil
}
