package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
)

const (
	// requestTimeout is longer than the worker's own, whose message says more.
	requestTimeout = 100 * time.Second
	// rebalanceWait is how long a request is repeated that the worker refuses during a rebalance.
	rebalanceWait    = 30 * time.Second
	maxResponseBytes = 64 << 20
)

// client makes requests to one worker.
type client struct {
	ctx  context.Context
	http *http.Client
	base *url.URL
}

func parseURL(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") || base.RawQuery != "" || base.Fragment != "" {
		return nil, errors.New("--url must be http://HOST:PORT or https://HOST:PORT")
	}
	return base, nil
}

func newClient(ctx context.Context, address, configFile string) (*client, error) {
	base, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	var list []properties.Property
	if configFile != "" {
		list, err = properties.Read(configFile)
		if err != nil {
			return nil, fmt.Errorf("--command-config must be a file with a login, or with the ssl.* keys for https: %w", err)
		}
	}
	values := properties.Map(list)
	hasLogin := strings.Contains(values["basic.auth.user.info"], ":")
	// A file with ssl.* keys shows that its password is not meant to be sent in the clear.
	if configFile != "" && base.Scheme != "https" && (!hasLogin || len(values) > 1) {
		return nil, errors.New("--command-config needs an https --url, unless it has only basic.auth.user.info")
	}
	return newClientWith(ctx, base, values)
}

// newClientWith returns a client with the login and the ssl.* keys of values.
func newClientWith(ctx context.Context, base *url.URL, values map[string]string) (_ *client, err error) {
	if user, password, hasLogin := strings.Cut(values["basic.auth.user.info"], ":"); hasLogin {
		base.User = url.UserPassword(user, password)
	}
	c := &client{ctx: ctx, base: base}
	c.http, err = rest.NewClient(values)
	if err != nil {
		return nil, err
	}
	c.http.Timeout = requestTimeout
	return c, nil
}

func connectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }

func hasStatus(err error, status int) bool {
	failure, ok := errors.AsType[*httpd.Error](err)
	return ok && failure.Code == status
}

// do sends body as JSON and decodes the response into result. Either may be nil. A refusal is an
// *httpd.Error.
func (c *client) do(method, path string, body, result any) (err error) {
	var text []byte
	if body != nil {
		text, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(rebalanceWait); ; {
		err = c.send(method, path, text, result)
		if !hasStatus(err, http.StatusConflict) || strings.Contains(err.Error(), "already exists") ||
			time.Now().After(deadline) || !retry.Sleep(c.ctx, 250*time.Millisecond) {
			return err
		}
	}
}

func (c *client) send(method, path string, body []byte, result any) error {
	request, err := http.NewRequestWithContext(c.ctx, method, c.base.String()+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", rest.ContentType)
	response, err := c.http.Do(request)
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("no response from a worker at %s (--url): %w", c.base.Redacted(), wrapped.Err)
	} else if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	err = errors.Join(err, response.Body.Close())
	if err != nil {
		return fmt.Errorf("the response of %s: %w", c.base.Redacted(), err)
	}
	var failure httpd.Error
	switch {
	case response.StatusCode < 300 && (result == nil || json.Unmarshal(text, result) == nil):
		return nil
	case response.StatusCode >= 400 && json.Unmarshal(text, &failure) == nil && failure.Message != "":
		return &failure
	}
	return fmt.Errorf("the response of %s has status %d and is not that of a Connect worker", c.base.Redacted(), response.StatusCode)
}
