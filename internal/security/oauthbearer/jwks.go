package oauthbearer

import (
	"cmp"
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/textfile"
	"barnabas/internal/security/credentials/tlsconfig"
)

const (
	maxKeySetBytes = 1 << 20
	maxKeys        = 100
	minRSABits     = 2048
	// minRefetch is the least time between two reads for unknown key ids, which anyone can send.
	minRefetch = 10 * time.Second
	// refetchWait is how long a login waits for such a read.
	refetchWait = 3 * time.Second
	// failedRefresh is the longest time from a refresh that failed to the next.
	failedRefresh = time.Minute
	fetchTimeout  = 20 * time.Second
)

// keySet holds the keys of a JWKS. One goroutine reads it again, by the clock and on demand.
type keySet struct {
	open func(context.Context) (io.ReadCloser, error)
	now  func() time.Time
	log  *slog.Logger
	wake chan struct{}
	stop context.CancelFunc
	done chan struct{}

	mu        sync.Mutex
	keys      []jose.JSONWebKey // guarded by mu; the slice is never changed
	demanded  time.Time         // guarded by mu; when an unknown key id last caused a read
	refetched chan struct{}     // guarded by mu; closes at the end of that read, then nil
}

func openKeySet(o Options) (*keySet, error) {
	s := &keySet{now: o.Now, log: o.Log, wake: make(chan struct{}, 1), done: make(chan struct{})}
	location, err := url.Parse(o.Settings.Text(JWKSKey, ""))
	var retryTimeout time.Duration
	switch {
	case err != nil || !slices.Contains([]string{"http", "https", "file"}, location.Scheme):
		return nil, errors.New("must be an http, https or file URL")
	case location.Scheme == "file":
		s.open = func(context.Context) (io.ReadCloser, error) { return os.Open(cmp.Or(location.Path, location.Opaque)) }
	default:
		secure, err := tlsconfig.Load(o.JAAS)
		if err != nil {
			return nil, fmt.Errorf("the ssl.* options of the login module: %w", err)
		}
		transport := httpclient.New(httpclient.Options{TLS: secure.Client(location.Hostname()), MaxHeaderBytes: 64 << 10}).Transport
		s.open = func(ctx context.Context) (io.ReadCloser, error) { return get(ctx, transport, location) }
		retryTimeout = duration(o.Settings, "jwks.endpoint.retry.backoff.max.ms", 10_000, time.Millisecond)
	}
	if err := s.loadFirst(duration(o.Settings, "jwks.endpoint.retry.backoff.ms", 100, time.Millisecond), retryTimeout); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	go s.refresh(ctx, max(duration(o.Settings, "jwks.endpoint.refresh.ms", 3_600_000, time.Millisecond), 100*time.Millisecond))
	return s, nil
}

// get uses the transport directly, which follows no redirect: only the allowed URL is read.
func get(ctx context.Context, transport http.RoundTripper, location *url.URL) (io.ReadCloser, error) {
	request := &http.Request{Method: http.MethodGet, URL: location, Header: http.Header{"Accept": {"application/json"}}}
	response, err := transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("HTTP status %d", response.StatusCode), response.Body.Close())
	}
	return response.Body, nil
}

// loadFirst reads the key set. After a failure it retries with a doubling pause until retryTimeout has
// passed, and then returns the last error. With a retryTimeout of zero it tries once.
func (s *keySet) loadFirst(pause, retryTimeout time.Duration) error {
	deadline := time.Now().Add(retryTimeout)
	for pause = max(pause, time.Millisecond); ; pause *= 2 {
		err := s.load(context.Background())
		left := time.Until(deadline)
		if err == nil || left <= 0 {
			return err
		}
		time.Sleep(min(pause, left))
	}
}

// load replaces the keys with those of a well-formed set. A set without a usable key is an
// error, but it too replaces them: the issuer has withdrawn its keys.
func (s *keySet) load(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	source, err := s.open(ctx)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(source, maxKeySetBytes+1))
	err = errors.Join(err, source.Close())
	if err != nil {
		return err
	}
	keys, err := parseKeys(data)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.keys = keys
	s.mu.Unlock()
	if len(keys) == 0 {
		return fmt.Errorf("the key set has no public key for signatures (RSA needs %d bits)", minRSABits)
	}
	return nil
}

// parseKeys skips keys that are malformed, symmetric, weak or not for signatures.
func parseKeys(data []byte) (keys []jose.JSONWebKey, err error) {
	if len(data) > maxKeySetBytes {
		return nil, fmt.Errorf("the key set is larger than %d bytes", maxKeySetBytes)
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(data, &set) != nil || set.Keys == nil { // the error would quote the data
		return nil, errors.New("the content is not a JSON Web Key Set")
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("the key set has more than %d keys", maxKeys)
	}
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || (key.Use != "" && key.Use != "sig") {
			continue
		}
		key = key.Public()
		if k, isRSA := key.Key.(*rsa.PublicKey); key.Valid() && (!isRSA || k.N.BitLen() >= minRSABits) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func (s *keySet) refresh(ctx context.Context, every time.Duration) {
	defer close(s.done)
	timer := time.NewTimer(every)
	defer timer.Stop()
	for {
		demanded := false
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-s.wake:
			demanded = true
		}
		next := every
		if err := s.load(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("the key set of OAUTHBEARER could not be refreshed", "error", err)
			next = min(every, failedRefresh)
		}
		timer.Reset(next)
		if demanded {
			s.mu.Lock()
			close(s.refetched)
			s.refetched = nil
			s.mu.Unlock()
		}
	}
}

// find returns the keys with an id, or all if it is empty. If there are none, it waits briefly
// for the set to be read again, because the issuer may have a new key.
func (s *keySet) find(id string) []jose.JSONWebKey {
	if found := s.current(id); len(found) > 0 {
		return found
	}
	now := s.now()
	s.mu.Lock()
	if s.refetched == nil && now.Sub(s.demanded) >= minRefetch {
		s.demanded = now
		s.refetched = make(chan struct{})
		s.wake <- struct{}{} // it has room while refetched is nil
	}
	refetched := s.refetched
	s.mu.Unlock()
	if refetched != nil {
		select {
		case <-refetched:
		case <-s.done:
		case <-time.After(refetchWait):
		}
	}
	return s.current(id)
}

func (s *keySet) current(id string) (found []jose.JSONWebKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.keys {
		if id == "" || key.KeyID == id {
			found = append(found, key)
		}
	}
	return found
}

func (s *keySet) close() {
	s.stop()
	<-s.done
}
