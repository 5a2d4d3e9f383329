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

	"barnabas/internal/base/retry"
	"barnabas/internal/cli/profile"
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
	// token is sent in place of a password, unless it is empty.
	token string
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
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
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
	case response.StatusCode == http.StatusUnauthorized && c.base.User == nil && c.token == "":
		return httpd.Errorf(http.StatusUnauthorized, "The worker at %s needs a login. The %s of a profile gets Kafka's user and password, over HTTPS or on this machine. "+
			"Any other login is connect.%s=USER:PASSWORD in the profile, or a file of --command-config.", c.base, profile.ConnectKey, profile.LoginKey)
	case response.StatusCode >= 400 && json.Unmarshal(text, &failure) == nil && failure.Message != "":
		return &failure
	}
	return fmt.Errorf("the response of %s has status %d and is not that of a Connect worker", c.base.Redacted(), response.StatusCode)
}
