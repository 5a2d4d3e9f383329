package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
)

const (
	requestTimeout = time.Minute
	maxResponse    = 256 << 20
	// maxListed bounds the namespaces and the tables that a search of the catalog visits.
	maxListed = 100_000
)

// catalog is a client of an Iceberg REST catalog.
type catalog struct {
	client *http.Client
	// properties are the catalog's defaults, then the connector's properties, then the catalog's overrides.
	properties map[string]string
	base       string // with the prefix

	token   string
	expires time.Time // zero if unknown

	// renewal is held by the upload that reads or renews storage keys. Uploads use the catalog only
	// while they hold it, and the task's goroutine does not use it while they run.
	renewal chan struct{}
	now     func() time.Time // the clock of storage keys
}

func openCatalog(ctx context.Context, properties map[string]string) (*catalog, error) {
	c := &catalog{properties: maps.Clone(properties), token: properties["token"], client: httpclient.New(httpclient.Options{
		Timeout: requestTimeout, Proxy: http.ProxyFromEnvironment, HTTP2: true,
		IdleConnections: 2, IdleTimeout: 15 * time.Second,
	})}
	c.renewal = make(chan struct{}, 1)
	c.now = time.Now
	c.base = c.root()
	path := "/config"
	if warehouse := properties["warehouse"]; warehouse != "" {
		path += "?warehouse=" + url.QueryEscape(warehouse)
	}
	var config struct{ Defaults, Overrides map[string]string }
	if err := c.call(ctx, http.MethodGet, path, nil, &config); err != nil {
		c.close()
		if status(err) == http.StatusNotFound {
			err = fmt.Errorf("%w; check iceberg.catalog.uri and iceberg.catalog.warehouse", err)
		}
		return nil, classify(err)
	}
	for _, layer := range []map[string]string{config.Defaults, properties, config.Overrides} {
		maps.Copy(c.properties, layer)
	}
	c.base = strings.TrimSuffix(c.root()+"/"+strings.Trim(c.properties["prefix"], "/"), "/")
	return c, nil
}

func (c *catalog) root() string { return strings.TrimSuffix(c.properties["uri"], "/") + "/v1" }

func (c *catalog) close() { c.client.CloseIdleConnections() }

// catalogError is a response with an error status.
type catalogError struct {
	status  int
	request string
	detail  string
}

func (e *catalogError) Error() string {
	advice := ""
	if e.status == http.StatusUnauthorized || e.status == http.StatusForbidden {
		advice = "; access is denied, so check the credentials of the catalog and their permissions"
	}
	return fmt.Sprintf("the catalog responded to %s with HTTP %d %.500q%s", e.request, e.status, e.detail, advice)
}

// status returns the HTTP status of an error of the catalog, or zero.
func status(err error) int {
	if e, ok := errors.AsType[*catalogError](err); ok {
		return e.status
	}
	return 0
}

// classify marks the responses that will not change by themselves as fatal.
func classify(err error) error {
	if s := status(err); s >= 300 && s < 500 && s != http.StatusConflict && s != http.StatusRequestTimeout && s != http.StatusTooManyRequests {
		return connect.Fatal(err)
	}
	return err
}

// call sends a request, and once more with a new token if the old one is refused.
func (c *catalog) call(ctx context.Context, method, path string, in, out any) error {
	for renewed := false; ; renewed = true {
		r, err := c.newRequest(ctx, method, path, in)
		if err != nil {
			return err
		}
		if err := c.authorize(ctx, r); err != nil {
			return err
		}
		err = c.send(r, out)
		if !tokenRefused(err) || renewed || c.properties["credential"] == "" {
			return err
		}
		c.token = ""
	}
}

func tokenRefused(err error) bool {
	const tokenExpired = 419
	return status(err) == http.StatusUnauthorized || status(err) == tokenExpired
}

func (c *catalog) newRequest(ctx context.Context, method, path string, in any) (*http.Request, error) {
	var body []byte
	if in != nil {
		body = []byte(jsonText(in))
	}
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, connect.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	return r, nil
}

func (c *catalog) send(r *http.Request, out any) error {
	for name, value := range c.properties {
		if name, ok := strings.CutPrefix(name, "header."); ok {
			r.Header.Set(name, value)
		}
	}
	r.Header.Set("Accept", "application/json")
	response, err := c.client.Do(r)
	if err != nil {
		return fmt.Errorf("the catalog cannot be reached: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	request := r.Method + " " + r.URL.EscapedPath()
	if response.StatusCode/100 != 2 {
		var failure struct {
			Error struct{ Type, Message string }
		}
		_ = json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&failure) // A proxy sends only a status.
		return &catalogError{
			status:  response.StatusCode,
			request: request,
			detail:  strings.TrimPrefix(failure.Error.Type+": "+failure.Error.Message, ": "),
		}
	}
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(out); err != nil {
		return fmt.Errorf("read the catalog's response to %s: %w", request, err)
	}
	return nil
}

// escape also encodes "+", which servers written in Java would read as a space.
func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

func (c *catalog) escapeNamespace(levels []string) string {
	escaped := make([]string, len(levels))
	for i, level := range levels {
		escaped[i] = escape(level)
	}
	return strings.Join(escaped, cmp.Or(c.properties["namespace-separator"], "%1F"))
}

// identifier is the namespace of a table, followed by its name.
type identifier []string

func (id identifier) namespace() []string { return id[:len(id)-1] }

func (id identifier) String() string { return strings.Join(id, ".") }

func (c *catalog) tablesPath(namespace []string) string {
	return "/namespaces/" + c.escapeNamespace(namespace) + "/tables"
}

func (c *catalog) tablePath(id identifier) string {
	return c.tablesPath(id.namespace()) + "/" + escape(id[len(id)-1])
}

// loaded is the catalog's description of a table.
type loaded struct {
	Metadata    metadata          `json:"metadata"`
	Config      map[string]string `json:"config"`
	Credentials []struct {
		Prefix string            `json:"prefix"`
		Config map[string]string `json:"config"`
	} `json:"storage-credentials"`

	received time.Time
}

func (c *catalog) load(ctx context.Context, id identifier) (*loaded, error) {
	var l loaded
	err := c.call(ctx, http.MethodGet, c.tablePath(id)+"?snapshots=refs", nil, &l)
	l.received = c.now()
	l.Metadata.trim()
	return &l, err
}

// update applies changes to a table if the requirements hold and it has not been replaced.
// Under OAuth it uses the token that came with the table, and the connector's own if that is refused.
func (c *catalog) update(ctx context.Context, id identifier, l *loaded, requirements []object, updates ...any) error {
	requirements = append(requirements, object{"type": "assert-table-uuid", "uuid": l.Metadata.UUID})
	body := object{"requirements": requirements, "updates": updates}
	if token := l.Config["token"]; token != "" && c.usesOAuth() {
		r, err := c.newRequest(ctx, http.MethodPost, c.tablePath(id), body)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+token)
		if err := c.send(r, nil); !tokenRefused(err) && status(err) != http.StatusForbidden {
			return err
		}
	}
	return c.call(ctx, http.MethodPost, c.tablePath(id), body, nil)
}

// create succeeds also if another task has just created the table.
func (c *catalog) create(ctx context.Context, id identifier, s *schema, partitioning spec, properties map[string]string) error {
	for i := range id.namespace() {
		err := c.call(ctx, http.MethodPost, "/namespaces", object{"namespace": id[:i+1], "properties": object{}}, nil)
		// A user who may not create namespaces may still create tables in one that exists.
		if s := status(err); err != nil && s != http.StatusConflict && s != http.StatusForbidden {
			return err
		}
	}
	all := map[string]string{"format-version": "2"}
	maps.Copy(all, properties)
	err := c.call(ctx, http.MethodPost, c.tablesPath(id.namespace()),
		object{"name": id[len(id)-1], "schema": s.json(), "partition-spec": partitioning, "properties": all}, nil)
	if status(err) == http.StatusConflict {
		return nil
	}
	return err
}

// list returns all tables that the user may see. Without a page token, a catalog returns whole lists.
func (c *catalog) list(ctx context.Context) (tables []identifier, err error) {
	for queue, visited := [][]string{nil}, 0; len(queue) > 0; queue, visited = queue[1:], visited+1 {
		if visited+len(queue)+len(tables) > maxListed {
			return nil, fmt.Errorf("the catalog has more than %d namespaces and tables", maxListed)
		}
		var found struct {
			Namespaces  [][]string
			Identifiers []struct{ Name string }
		}
		parent := queue[0]
		paths := []string{"/namespaces"}
		if parent != nil {
			paths = []string{"/namespaces?parent=" + c.escapeNamespace(parent), c.tablesPath(parent)}
		}
		for _, path := range paths {
			if err := c.call(ctx, http.MethodGet, path, nil, &found); err != nil && (parent == nil || !hidden(err)) {
				return nil, err
			}
		}
		for _, child := range found.Namespaces {
			if len(child) > len(parent) {
				queue = append(queue, child)
			}
		}
		for _, table := range found.Identifiers {
			tables = append(tables, append(parent[:len(parent):len(parent)], table.Name))
		}
	}
	return tables, nil
}

func hidden(err error) bool {
	return status(err) == http.StatusNotFound || status(err) == http.StatusForbidden
}
