// Package kubeapi sends JSON requests to the API server of Kubernetes, for the commands that the Helm
// chart runs. Of the objects, it knows only the Location that a pod reports.
package kubeapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// accountDir is where Kubernetes mounts the credentials of a pod's service account.
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	// RequestTimeout bounds each request.
	RequestTimeout   = 30 * time.Second
	maxResponseBytes = 32 << 20
)

// ErrNotFound is in the error of a request for an object that does not exist.
var ErrNotFound = errors.New("not found")

// Client sends requests with the token of a service account. It is safe for concurrent use.
type Client struct {
	HTTP *http.Client
	// URL is that of the API server, and Namespace that of the account.
	URL, Namespace string
	TokenFile      string
}

// InPod returns a client with the service account of this process's pod.
func InPod() (*Client, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if host == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST is not set: the command runs only in a pod")
	}
	namespace, err := os.ReadFile(filepath.Join(accountDir, "namespace"))
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(filepath.Join(accountDir, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s/ca.crt has no certificate", accountDir)
	}
	return &Client{
		HTTP:      &http.Client{Timeout: RequestTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
		URL:       "https://" + net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT")),
		Namespace: strings.TrimSpace(string(namespace)),
		TokenFile: filepath.Join(accountDir, "token"),
	}, nil
}

// Send sends body as JSON and decodes the response into result. Both may be nil. A PATCH is a merge patch.
func (c *Client) Send(ctx context.Context, method, path string, body, result any) error {
	request, err := c.newRequest(ctx, method, path, body)
	if err != nil {
		return err
	}
	return c.do(request, result)
}

// Apply is a server-side apply of an object's fields in the name of manager. It creates an absent object.
func (c *Client) Apply(ctx context.Context, path, manager string, object, result any) error {
	request, err := c.newRequest(ctx, http.MethodPatch, path+"?fieldManager="+url.QueryEscape(manager), object)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/apply-patch+yaml")
	return c.do(request, result)
}

// refusal is a response whose status is not a success.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

func (r refusal) Is(target error) bool {
	return target == ErrNotFound && r.status == http.StatusNotFound
}

func (c *Client) do(request *http.Request, result any) error {
	method := request.Method
	path := request.URL.RequestURI()
	response, err := c.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // it is only read
	decoder := json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes))
	if response.StatusCode/100 != 2 {
		var status struct{ Message string }
		_ = decoder.Decode(&status) // a proxy's page has no message
		return refusal{status: response.StatusCode, text: fmt.Sprintf("%s %s: %s", method, path, cmp.Or(status.Message, response.Status))}
	}
	if result == nil {
		return nil
	}
	if err := decoder.Decode(result); err != nil {
		return fmt.Errorf("%s %s: %w", method, path, err)
	}
	return nil
}

func (c *Client) newRequest(ctx context.Context, method, path string, body any) (*http.Request, error) {
	token, err := os.ReadFile(c.TokenFile) // the kubelet renews it
	if err != nil {
		return nil, err
	}
	var content []byte
	if body != nil {
		content, err = json.Marshal(body)
		if err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.URL+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return request, nil
}
