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
	"barnabas/internal/connect/confine"
	"barnabas/internal/security/credentials/oauth"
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

	token  string // the configured one, until it is refused
	tokens *oauth.ClientCredentials

	// renewal is held by the upload that reads or renews storage keys. Uploads use the catalog only
	// while they hold it, and the task's goroutine does not use it while they run.
	renewal chan struct{}
	now     func() time.Time // the clock of storage keys
}

func openCatalog(ctx context.Context, limits *confine.Limits, properties map[string]string) (*catalog, error) {
	c := &catalog{properties: maps.Clone(properties), token: properties["token"], client: limits.HTTPClient(httpclient.Options{
		Timeout: requestTimeout, Proxy: limits.WorkerProxy, HTTP2: true,
		IdleConnections: 2, IdleTimeout: 15 * time.Second,
	})}
	c.renewal = make(chan struct{}, 1)
	c.now = time.Now
	c.base = c.root()
	c.tokens = &oauth.ClientCredentials{Request: c.tokenRequest(), RefreshFactor: 0.8, UntilDiscarded: true}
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
	c.tokens.Request = c.tokenRequest()
	return c, nil
}

func (c *catalog) root() string { return strings.TrimSuffix(c.properties["uri"], "/") + "/v1" }

func (c *catalog) close() { c.client.CloseIdleConnections() }

// catalogError is a response with an error status.
type catalogError struct {
	status  int
	request string
	detail  string // empty if the body is not an error of a catalog
	// redirect is the target of a redirect, without its query, which may hold a token.
	redirect string
}

// ErrorClass implements secrets.Classified.
func (e *catalogError) ErrorClass() string { return fmt.Sprint("HTTP ", e.status, " from the catalog") }

func (e *catalogError) Error() string {
	advice := ""
	if e.status == http.StatusUnauthorized || e.status == http.StatusForbidden {
		advice = "; access is denied, so check the credentials of the catalog and their permissions"
	}
	if e.redirect != "" {
		advice += fmt.Sprintf(", a redirect to %.300q", e.redirect)
	}
	return fmt.Sprintf("the catalog responded to %s with HTTP %d %.500q%s", e.request, e.status, e.detail, advice)
}

// errUnreadable is a response with a success status whose body is not the expected JSON.
var errUnreadable = errors.New("cannot read the catalog's response")

// hasDetail reports whether an error status came with the body that a catalog sends and a proxy does not.
func hasDetail(err error) bool {
	e, ok := errors.AsType[*catalogError](err)
	return ok && e.detail != ""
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
		c.tokens.Discard()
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

func (c *catalog) setHeaders(header http.Header) {
	for name, value := range c.properties {
		if name, ok := strings.CutPrefix(name, "header."); ok {
			header.Set(name, value)
		}
	}
	header.Set("Accept", "application/json")
}

func (c *catalog) send(r *http.Request, out any) error {
	c.setHeaders(r.Header)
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
		refusal := &catalogError{
			status:  response.StatusCode,
			request: request,
			detail:  strings.TrimPrefix(failure.Error.Type+": "+failure.Error.Message, ": "),
		}
		if target, err := response.Location(); err == nil {
			refusal.redirect = target.Scheme + "://" + target.Host + target.Path
		}
		return refusal
	}
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(out); err != nil {
		return fmt.Errorf("%w to %s: %w", errUnreadable, request, err)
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
	if err == nil && l.Metadata.FormatVersion == 0 && l.Metadata.UUID == "" {
		err = errors.New("the catalog's response has no table metadata; check iceberg.catalog.uri and any proxy")
	}
	l.received = c.now()
	l.Metadata.trim()
	return &l, err
}

// update applies changes to a table if the requirements hold and it has not been replaced.
// A proxy may have reported the success, so the caller must load the table to see the result.
func (c *catalog) update(ctx context.Context, id identifier, l *loaded, requirements []object, updates ...any) error {
	return c.post(ctx, id, l, updateBody(l, requirements, updates...), nil)
}

func updateBody(l *loaded, requirements []object, updates ...any) object {
	requirements = append(requirements, object{"type": "assert-table-uuid", "uuid": l.Metadata.UUID})
	return object{"requirements": requirements, "updates": updates}
}

// updateOffsets sends an update that changes offset properties. It succeeds only if the table then has
// the offsets, of which an empty one is absent. It loads the table if the response does not show that.
func (c *catalog) updateOffsets(ctx context.Context, id identifier, l *loaded, body object, offsets map[string]string) error {
	var response struct {
		Metadata struct {
			UUID       string `json:"table-uuid"`
			Properties map[string]string
		}
	}
	err := c.post(ctx, id, l, body, &response)
	if err != nil && !errors.Is(err, errUnreadable) {
		return err
	}
	if err == nil && response.Metadata.UUID == l.Metadata.UUID && hasProperties(response.Metadata.Properties, offsets) {
		return nil
	}
	const unconfirmed = "the response to a change of the table reports success but does not show the change"
	current, err := c.load(ctx, id)
	if err != nil { // Only the text is kept, because this status is not that of the update.
		return fmt.Errorf("%s, and loading the table failed: %s", unconfirmed, err.Error())
	}
	if current.Metadata.UUID != l.Metadata.UUID || !hasProperties(current.Metadata.Properties, offsets) {
		return errors.New(unconfirmed + ", nor does the table; check any proxy or firewall before the catalog")
	}
	return nil
}

// post sends an update. Under OAuth it uses the token that came with the table, and the connector's own if
// that is refused.
func (c *catalog) post(ctx context.Context, id identifier, l *loaded, body object, out any) error {
	if token := l.Config["token"]; token != "" && c.usesOAuth() {
		r, err := c.newRequest(ctx, http.MethodPost, c.tablePath(id), body)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+token)
		if err := c.send(r, out); !tokenRefused(err) && status(err) != http.StatusForbidden {
			return err
		}
	}
	return c.call(ctx, http.MethodPost, c.tablePath(id), body, out)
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
