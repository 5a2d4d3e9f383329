package dev

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/retry"
	"barnabas/internal/cli/secure"
)

// workerClient calls the REST API of the cluster's Connect worker.
type workerClient struct {
	url  string
	http *http.Client
	// password is that of demoUser, or empty.
	password string
}

func (c *cluster) newWorkerClient(url string) (*workerClient, error) {
	w := &workerClient{url: url}
	options := httpclient.Options{Timeout: serviceStartTimeout}
	if c.secure {
		trusted, err := os.ReadFile(c.security().File(secure.TrustFile))
		if err != nil {
			return nil, err
		}
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		if !options.TLS.RootCAs.AppendCertsFromPEM(trusted) {
			return nil, fmt.Errorf("%s holds no certificate", c.security().File(secure.TrustFile))
		}
		w.password = c.logins.Passwords[demoUser]
	}
	w.http = httpclient.New(options)
	return w, nil
}

// putConnector creates or changes a connector. It waits for a worker that is starting or rebalancing.
func (w *workerClient) putConnector(ctx context.Context, name string, config map[string]string) error {
	body, err := json.Marshal(config)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(serviceStartTimeout); ; retry.Sleep(ctx, 100*time.Millisecond) {
		status, response, err := w.put(ctx, "/connectors/"+name+"/config", body)
		if err != nil || status == http.StatusOK || status == http.StatusCreated {
			return err
		}
		if temporary := status == http.StatusConflict || status >= 500; !temporary || time.Now().After(deadline) {
			return fmt.Errorf("status %d: %s", status, response)
		}
	}
}

func (w *workerClient) put(ctx context.Context, path string, body []byte) (status int, text []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, w.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if w.password != "" {
		request.SetBasicAuth(demoUser, w.password)
	}
	response, err := w.http.Do(request)
	if err != nil {
		return 0, nil, err
	}
	text, err = io.ReadAll(io.LimitReader(response.Body, 4<<10))
	return response.StatusCode, text, errors.Join(err, response.Body.Close())
}
