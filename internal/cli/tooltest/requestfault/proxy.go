package requestfault

import (
	"context"
	"fmt"
	"sync"
	"testing"
)

// kind is a way in which a request fails.
type kind string

const (
	// passed is the kind of a request that does not fail.
	passed kind = ""
	// refused has no effect, and gets an error for the request as a whole.
	refused kind = "refused"
	// entriesRefused has no effect, and gets an error for each topic, partition or other entry.
	entriesRefused kind = "entries refused"
	// dropped closes the connection before the request has an effect.
	dropped kind = "dropped"
	// responseLost closes the connection after the request has had its effect.
	responseLost kind = "response lost"
)

// fault is the failure of one request. With the zero value, none fails.
type fault struct {
	request string // such as "CreatePartitions 2"
	kind    kind
}

func (f fault) String() string { return f.request + " " + string(f.kind) }

// Proxy stands between one run of a command and its servers, and fails at most one request.
type Proxy struct {
	t     *testing.T
	fault fault
	// ctx ends with the run, and with it all listeners and connections.
	ctx     context.Context
	stop    context.CancelFunc
	serving sync.WaitGroup

	mu       sync.Mutex
	ports    map[string]int32 // guarded by mu; the proxy's port for the address of a broker
	counts   map[string]int   // guarded by mu; the requests so far, by API
	previous string           // guarded by mu; the content of the last request
	possible []fault          // guarded by mu; the faults that the requests so far can have
	fired    bool             // guarded by mu
}

func newProxy(t *testing.T, f fault) *Proxy {
	p := &Proxy{t: t, fault: f, ports: map[string]int32{}, counts: map[string]int{}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	t.Cleanup(p.close)
	return p
}

// close waits for the proxy's goroutines, so its fields can then be read without the lock.
func (p *Proxy) close() {
	p.stop()
	p.serving.Wait()
}

// decide counts a request that can fail in some ways, and returns how it fails. A request with the
// content of the one before it is a poll. It is not counted, so a slow machine does not get more runs.
func (p *Proxy) decide(api, content string, kinds []kind) kind {
	p.mu.Lock()
	defer p.mu.Unlock()
	if content == p.previous {
		return passed
	}
	p.previous = content
	p.counts[api]++
	request := fmt.Sprint(api, " ", p.counts[api])
	for _, k := range kinds {
		p.possible = append(p.possible, fault{request: request, kind: k})
	}
	for _, k := range kinds {
		if p.fault == (fault{request: request, kind: k}) {
			p.fired = true
			return k
		}
	}
	return passed
}
