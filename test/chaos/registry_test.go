package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// registered is a version of a subject, as the registry reports it.
type registered struct {
	Subject, Schema string
	Version, ID     int
}

// registrations are the versions that a registry has acknowledged.
type registrations struct {
	mu    sync.Mutex
	all   []registered
	tries int
}

func (r *registrations) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.all)
}

// run registers schemas until ctx ends. Writers share subjects, and every fourth schema is one that
// the others register too. A writer does not repeat a request whose outcome is unknown.
func (r *registrations) run(ctx context.Context, t *testing.T, writer int, instances []*kit.Service) {
	rng := rand.New(rand.NewPCG(*seed, uint64(writer)))
	for i := 0; ctx.Err() == nil; i++ {
		field := fmt.Sprintf("f%d_%d", writer, i)
		if i%4 == 0 {
			field = fmt.Sprint("shared", i)
		}
		v := registered{Subject: fmt.Sprint("s", i/8, "-", rng.IntN(2)),
			Schema: `{"type":"record","name":"R","fields":[{"name":"` + field + `","type":"int","default":0}]}`}
		status, response, err := instances[rng.IntN(len(instances))].Call("POST /subjects/"+v.Subject+"/versions", "", fmt.Sprintf(`{"schema":%q}`, v.Schema))
		var got registered
		switch {
		case err != nil || status >= 500:
			time.Sleep(10 * time.Millisecond)
		case status != 200 || json.Unmarshal([]byte(response), &got) != nil:
			t.Errorf("registering %+v: %d %s", v, status, response)
			return
		}
		r.mu.Lock()
		r.tries++
		if got.ID != 0 {
			v.ID = got.ID
			v.Version = got.Version
			r.all = append(r.all, v)
		}
		r.mu.Unlock()
	}
}

// check returns what an instance lacks or has wrong. It may have more than was acknowledged.
func (r *registrations) check(instance *kit.Service) error {
	var listed []registered
	status, response, err := instance.Call("GET /schemas", "", "")
	if err != nil || json.Unmarshal([]byte(response), &listed) != nil {
		return fmt.Errorf("listing schemas: %d %s %v", status, response, err)
	}
	has := map[registered]bool{}
	schemas := map[int]string{}
	ids := map[string]int{}
	last := map[string]int{}
	for _, v := range listed {
		if other, taken := schemas[v.ID]; taken && other != v.Schema {
			return fmt.Errorf("id %d has two schemas: %s and %s", v.ID, other, v.Schema)
		}
		if other, known := ids[v.Schema]; known && other != v.ID {
			return fmt.Errorf("%s has the ids %d and %d", v.Schema, other, v.ID)
		}
		last[v.Subject]++
		if v.Version != last[v.Subject] {
			return fmt.Errorf("%+v should be version %d", v, last[v.Subject])
		}
		has[v] = true
		schemas[v.ID] = v.Schema
		ids[v.Schema] = v.ID
	}
	for _, v := range r.all {
		if !has[v] {
			return fmt.Errorf("%+v was acknowledged, and is lost or renumbered", v)
		}
	}
	return nil
}

// TestRegistryKeepsWhatItAcknowledged kills in turn a registry instance, the leader of the schemas
// topic and the transaction coordinator, while six writers register through three instances.
func TestRegistryKeepsWhatItAcknowledged(t *testing.T) {
	t.Log("seed", *seed)
	binary, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	c := startCluster(t)
	dir := t.TempDir()
	start := func() *kit.Service {
		s, err := binary.StartService(t, dir, "schema-registry", "kafkastore.bootstrap.servers="+c.Bootstrap())
		check(t, err)
		return s
	}
	instances := []*kit.Service{start(), start(), start()}
	var acknowledged registrations
	var writers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer writers.Wait()
	defer stop()
	for writer := range 6 {
		writers.Go(func() { acknowledged.run(ctx, t, writer, instances) })
	}
	rng := rand.New(rand.NewPCG(*seed, 100))
	progress := func() {
		goal := acknowledged.count() + 10 + rng.IntN(20)
		testwait.Until(t, fmt.Sprint(goal, " registrations"), func() bool {
			if t.Failed() {
				t.Fatalf("registrations have stopped at %d", acknowledged.count())
			}
			return acknowledged.count() >= goal
		})
	}
	for kill := range *kills {
		progress()
		var victim interface {
			Kill() error
			Start() error
		} = instances[rng.IntN(len(instances))]
		switch kill % 4 {
		case 1:
			victim, err = c.Leader("_schemas", 0)
		case 3:
			victim, err = c.TransactionCoordinator("schema-registry-_schemas")
		}
		check(t, err)
		check(t, victim.Kill())
		progress()
		check(t, victim.Start())
		check(t, c.WaitFullISR())
	}
	progress()
	stop()
	writers.Wait()
	// A new instance has only what the topic holds. An old one may be behind for a moment.
	for _, instance := range append(instances, start()) {
		check(t, c.Await("the acknowledged schemas at "+instance.URL, func() error { return acknowledged.check(instance) }))
	}
	t.Logf("%d of %d registrations were acknowledged over %d kills", acknowledged.count(), acknowledged.tries, *kills)
}
