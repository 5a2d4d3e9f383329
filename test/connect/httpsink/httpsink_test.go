// Package httpsink tests the HTTP sink in real workers, against servers of the test.
//
//	go test ./httpsink -short     one worker: dead letters, reports, and a long Retry-After
//	go test ./httpsink -seed 7    also 20 kills and freezes
package httpsink

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/test/connect/pipeline"
	"barnabas/test/kit"
)

var seed = flag.Uint64("seed", 1, "chooses the records, and the workers that are killed")

const class = "io.confluent.connect.http.HttpSinkConnector"

type event struct {
	Key string
	N   int
	Bad bool
}

// api is a server whose data survives its restarts. It takes batches at /events and single items at /items/KEY.
type api struct {
	address string
	server  *httptest.Server

	mu     sync.Mutex
	events map[int]string // guarded by mu; the key of each number
	items  map[string]int // guarded by mu; the last write wins
	calls  int            // guarded by mu
}

func (a *api) Start() error {
	listener, err := net.Listen("tcp", a.address)
	if err != nil {
		return err
	}
	a.server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: a}}
	a.server.Start()
	return nil
}

func (a *api) Kill() error {
	err := a.server.Config.Close()
	a.server.Close()
	return err
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch []event
	err := json.NewDecoder(r.Body).Decode(&batch)
	if err != nil && r.Method != http.MethodDelete {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls++
	if a.calls%997 == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, e := range batch {
		if e.Bad {
			w.WriteHeader(http.StatusUnprocessableEntity)
			return
		}
	}
	key := strings.TrimPrefix(r.URL.Path, "/items/")
	switch r.Method {
	case http.MethodDelete:
		delete(a.items, key)
	case http.MethodPut:
		a.items[key] = batch[0].N
	default:
		for _, e := range batch {
			a.events[e.N] = e.Key
		}
	}
}

// source makes records, and knows what the API must have in the end.
type source struct {
	random     *rand.Rand
	count, bad int
	events     map[int]string
	items      map[string]int
}

func (s *source) next() (key, value string) {
	s.count++
	// The keys drift, so that later records do not repair what a fault has done.
	key = fmt.Sprint(s.count/5 + s.random.IntN(200))
	switch {
	case s.count%250 == 0:
		s.bad++
		return key, `{"bad":true}`
	case s.count%5 == 0:
		delete(s.items, key)
		return key, ""
	}
	s.events[s.count] = key
	s.items[key] = s.count
	return key, fmt.Sprintf(`{"key":%q,"n":%d}`, key, s.count)
}

// nextGood returns a record that the API accepts. The offset of a bad record is committed only after one.
func (s *source) nextGood() (key, value string) {
	if (s.count+1)%250 == 0 {
		s.count++
	}
	return s.next()
}

// stream sends about 80 records a second until stop is called. That is fewer than Pipeline.Stream
// sends, because a sink that makes one request for each record must keep up on a busy machine.
func stream(p *pipeline.Pipeline, from *source) (stop func()) {
	var running sync.WaitGroup
	done := make(chan struct{})
	ticks := time.Tick(50 * time.Millisecond)
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-ticks:
			}
			if err := p.Send(4, from.next); err != nil {
				p.Error(err)
				return
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
	p.Cleanup(stop)
	return stop
}

func TestNothingIsLost(t *testing.T) {
	workers := 3
	faults := 20
	if testing.Short() {
		workers = 1
		faults = 0
	}
	p := pipeline.Start(t, workers)
	ports, err := kit.FreePorts(1)
	p.Must(err)
	target := &api{address: fmt.Sprint("127.0.0.1:", ports[0]), events: map[int]string{}, items: map[string]int{}}
	p.Must(target.Start())
	t.Cleanup(func() { p.Must(target.Kill()) })
	want := &source{random: rand.New(rand.NewPCG(*seed, 2)), events: map[int]string{}, items: map[string]int{}}
	p.Must(p.Send(2000, want.next))
	p.Must(p.Send(50, want.nextGood))
	config := pipeline.With(map[string]string{"connector.class": class}, "request.body.format=json", "retry.backoff.ms=20", "max.retries=1", "errors.tolerance=all")
	p.Put("events", pipeline.With(config, "http.api.url=http://"+target.address+"/events", "batch.max.size=50", "tasks.max=2", "behavior.on.error=log",
		"errors.deadletterqueue.topic.name=dead", "errors.deadletterqueue.topic.replication.factor=1",
		"reporter.bootstrap.servers="+p.Bootstrap, "reporter.result.topic.name=${connector}-done", "confluent.license="))
	p.Put("items", pipeline.With(config, "http.api.url=http://"+target.address+"/items/${key}", "request.method=PUT", "behavior.on.null.values=delete"))
	p.AwaitCommitted()
	if faults > 0 {
		stop := stream(p, want)
		p.Disrupt(faults, *seed, target)
		stop()
		p.Must(p.Send(50, want.nextGood))
		p.AwaitCommitted()
	}
	checkRetryAfter(p)

	target.mu.Lock()
	defer target.mu.Unlock()
	if !maps.Equal(target.events, want.events) {
		t.Errorf("the API has %d events, want %d", len(target.events), len(want.events))
	}
	// HTTP has no fencing, so the one request that a frozen task had begun can arrive after later ones.
	stale := differences(target.items, want.items)
	if len(stale) > faults/2 {
		t.Errorf("after %d freezes these items differ: %.1000s", faults/2, fmt.Sprint(stale))
	}
	for topic, least := range map[string]int{"dead": want.bad, "events-error": want.bad, "events-done": len(want.events)} {
		if got := p.Ends(topic, 1)[client.TopicPartition{Topic: topic}]; got < int64(least) || (faults == 0 && got != int64(least)) {
			t.Errorf("%s has %d records, want %d", topic, got, least)
		}
	}
	t.Logf("%d records, %d events, %d items, of which %d differ", want.count, len(want.events), len(want.items), len(stale))
}

func differences(got, want map[string]int) (keys []string) {
	all := maps.Clone(got)
	maps.Copy(all, want)
	for key := range all {
		if got[key] != want[key] {
			keys = append(keys, key)
		}
	}
	return keys
}

// A task that left its group while it waited would be opened again, and would send the request too early.
func checkRetryAfter(p *pipeline.Pipeline) {
	const wait = 6 * time.Second
	var mu sync.Mutex
	var times []time.Time
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		times = append(times, time.Now())
		if len(times) == 1 {
			w.Header().Set("Retry-After", fmt.Sprint(wait.Seconds()))
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	defer server.Close()
	p.Put("limited", pipeline.With(map[string]string{"connector.class": class}, "http.api.url="+server.URL, "batch.max.size=500", "retry.backoff.ms=20",
		"consumer.override.max.poll.interval.ms=4000"))
	if state := p.AwaitTrace("limited", "429 Too Many Requests"); state != "RUNNING" {
		p.Errorf("the task is %s", state)
	}
	p.AwaitCommitted()
	mu.Lock()
	defer mu.Unlock()
	if waited := times[1].Sub(times[0]); waited < wait {
		p.Errorf("the request was repeated after %v", waited)
	}
}
