package herder

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

const (
	signatureHeader = "X-Connect-Authorization"
	algorithmHeader = "X-Connect-Request-Signature-Algorithm"
	// versionHeader holds the version of the configuration from which tasks were planned.
	versionHeader    = "X-Barnabas-Config-Version"
	defaultAlgorithm = "HmacSHA256"
	// maxPeerResponse bounds what is read of the leader's error response.
	maxPeerResponse = 16 << 10
)

// hashOf returns the hash of an HMAC algorithm by its Java name, or nil.
func hashOf(algorithm string) func() hash.Hash {
	switch strings.ToLower(algorithm) {
	case "hmacsha1":
		return sha1.New
	case "hmacsha224":
		return sha256.New224
	case "hmacsha256":
		return sha256.New
	case "hmacsha384":
		return sha512.New384
	case "hmacsha512":
		return sha512.New
	}
	return nil
}

func sign(algorithm string, key, body []byte) []byte {
	mac := hmac.New(hashOf(algorithm), key)
	mac.Write(body)
	return mac.Sum(nil)
}

// peerRequest is a request to /connectors/{connector}/{operation} on the leader.
type peerRequest struct {
	method, connector, operation string
	body                         []byte
	version                      int64
}

// onLeader calls local on the leader, and sends the request to the leader on any other worker.
func (w *worker) onLeader(ctx context.Context, local func() error, request peerRequest) error {
	v, err := w.awaitLeader(ctx)
	if err == nil {
		return local()
	}
	if _, elsewhere := errors.AsType[*Redirect](err); !elsewhere {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*writeTimeout)
	defer cancel()
	go func() { // A leader that hangs is not waited for once the group has replaced it.
		_, _ = w.await(ctx, func(now view) bool { return now.leaderURL != v.leaderURL })
		cancel()
	}()
	return w.send(ctx, v, request)
}

func (w *worker) send(ctx context.Context, v view, r peerRequest) error {
	// Dots are escaped so that the names "." and ".." are not read as relative paths.
	address := v.leaderURL + "connectors/" + strings.ReplaceAll(url.PathEscape(r.connector), ".", "%2E") + "/" + r.operation + "?forward=false"
	request, err := http.NewRequestWithContext(ctx, r.method, address, bytes.NewReader(r.body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(versionHeader, strconv.FormatInt(r.version, 10))
	if key := w.configs.Snapshot().SessionKey.Key; key != nil {
		request.Header.Set(signatureHeader, base64.StdEncoding.EncodeToString(sign(w.Group.SignatureAlgorithm, key, r.body)))
		request.Header.Set(algorithmHeader, w.Group.SignatureAlgorithm)
	}
	response, err := w.HTTP.Do(request)
	if err != nil {
		return fmt.Errorf("the leader is not reachable at its advertised URL (rest.advertised.host.name and rest.advertised.port): %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode/100 == 2 {
		return nil
	}
	var refusal httpd.Error
	_ = json.NewDecoder(io.LimitReader(response.Body, maxPeerResponse)).Decode(&refusal) // The status is enough.
	return fmt.Errorf("the leader %s responded with status %d: %s", v.leaderURL, response.StatusCode, refusal.Message)
}

// ownedTasks is the body with the tasks of an owned connector. A leader of release 0.5 refuses it. It would store
// an array in the form that its own kind runs unconfined.
type ownedTasks struct {
	Tasks []map[string]string `json:"barnabas.owned"`
}

// publishTasks has the leader write tasks that were planned from a version of a connector.
func (w *worker) publishTasks(ctx context.Context, c *store.Connector, tasks []map[string]string) error {
	tasks = append([]map[string]string{}, tasks...)
	value := any(tasks)
	if c.Owner() != "" {
		value = ownedTasks{Tasks: tasks}
	}
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return w.onLeader(ctx, func() error { return w.writeTasks(ctx, c.Name, c.Version, tasks) },
		peerRequest{method: http.MethodPost, connector: c.Name, operation: "tasks", body: body, version: c.Version})
}

// decodeTasks reads a body of publishTasks. It returns nil for any other.
func decodeTasks(body []byte) []map[string]string {
	var tasks []map[string]string
	if json.Unmarshal(body, &tasks) == nil {
		return tasks
	}
	var owned ownedTasks
	if json.Unmarshal(body, &owned) == nil {
		return owned.Tasks
	}
	return nil
}

// admit checks that a request comes from a worker of the group, and that this one is the leader.
func (w *worker) admit(ctx context.Context, r SignedRequest) error {
	if w.Group == nil {
		return badRequest("A standalone worker accepts no requests from other workers")
	}
	v, err := w.awaitLeader(ctx)
	if _, elsewhere := errors.AsType[*Redirect](err); err != nil && !elsewhere {
		return err
	}
	if v.signed {
		if err := w.verify(r); err != nil {
			return err
		}
	}
	return withoutRedirect(err)
}

func (w *worker) verify(r SignedRequest) error {
	algorithm := r.Header.Get(algorithmHeader)
	key := w.configs.Snapshot().SessionKey.Key
	signature, err := base64.StdEncoding.DecodeString(r.Header.Get(signatureHeader))
	switch {
	case err != nil:
		return badRequest("The signature of the internal request is not base64")
	case algorithm == "" || len(signature) == 0:
		return badRequest("Internal request missing required signature")
	case !slices.Contains(w.Group.VerificationAlgorithms, algorithm):
		return badRequest("The signature algorithm of the internal request is not in inter.worker.verification.algorithms")
	case key == nil:
		return httpd.Errorf(http.StatusServiceUnavailable, "This worker has not read a session key from the config topic yet")
	case !hmac.Equal(signature, sign(algorithm, key, r.Body)):
		return httpd.Errorf(http.StatusForbidden, "Internal request contained invalid signature.")
	}
	return nil
}

func withoutRedirect(err error) error {
	if redirect, is := errors.AsType[*Redirect](err); is {
		return conflict("%s", redirect.Reason)
	}
	return err
}

func (w *worker) PutTaskConfigs(ctx context.Context, name string, r SignedRequest) error {
	if err := w.admit(ctx, r); err != nil {
		return err
	}
	tasks := decodeTasks(r.Body)
	if tasks == nil || len(tasks) > store.MaxTasks {
		return badRequest("The body must be an array of at most %d task configurations", store.MaxTasks)
	}
	version, _ := strconv.ParseInt(r.Header.Get(versionHeader), 10, 64) // Without it, any version is accepted.
	return withoutRedirect(w.writeTasks(ctx, name, version, tasks))
}

func (w *worker) FenceZombies(ctx context.Context, name string, r SignedRequest) error {
	if err := w.admit(ctx, r); err != nil {
		return err
	}
	return withoutRedirect(w.fence(ctx, name))
}
