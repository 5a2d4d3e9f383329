package mongosink

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"barnabas/internal/connect/connectors/mongodb/sink/sinktest"
	"barnabas/test/connect/pipeline"
	"barnabas/test/connect/replicaset"
	"barnabas/test/kit"
)

// wholeSet kills and starts all members.
type wholeSet struct{ *replicaset.Set }

func (s wholeSet) Kill() error { return s.each((*kit.MongoDB).Kill) }

func (s wholeSet) Start() error { return s.each((*kit.MongoDB).Start) }

func (s wholeSet) each(do func(*kit.MongoDB) error) error {
	for _, m := range s.Members {
		if err := do(m); err != nil {
			return err
		}
	}
	return nil
}

// history makes records, and keeps what the collections must hold in the end. Each key is changed for about a
// second and then never again, so a write that is lost or overwritten by an older one stays visible.
type history struct {
	random *rand.Rand
	count  int
	latest map[int]int
}

func (h *history) next() (key, value string) {
	h.count++
	id := h.count/10 + h.random.IntN(50)
	key = fmt.Sprintf(`{"_id":%d}`, id)
	if h.random.IntN(400) == 0 {
		delete(h.latest, id)
		return key, ""
	}
	h.latest[id] = h.count
	return key, fmt.Sprintf(`{"n":%d}`, h.count)
}

func TestCollectionEqualsTheTopicAfterKillsFreezesAndElections(t *testing.T) {
	if testing.Short() {
		t.Skip("this test runs in the long form")
	}
	set := replicaset.Start(t, 3)
	p := pipeline.Start(t, 2)
	config := sinktest.Case{Settings: []string{"connector.class=MongoSink", "tasks.max=4", setID + "ProvidedInKeyStrategy", "delete.on.null.values=true",
		"connection.uri=" + set.URI() + "&w=1&serverSelectionTimeoutMS=2000&heartbeatFrequencyMS=500&connectTimeoutMS=2000"}}.Config("faults")
	p.Put("mongo", config)
	h := &history{random: rand.New(rand.NewPCG(1, 2)), latest: map[int]int{}}
	stop := p.Stream(h.next)
	for round, faults := range []int{3, 3, 3, 1, 10} { // the last round also restarts the whole set
		p.AwaitCommitted()
		disruptPrimary(p, set, round)
		p.Disrupt(faults, uint64(round), wholeSet{Set: set})
	}
	stop()
	p.AwaitCommitted()
	got := read(t, set.Client.Database("faults").Collection(pipeline.Topic))
	for _, id := range slices.Sorted(maps.Keys(h.latest)) {
		if got[id] != h.latest[id] {
			t.Errorf("document %d is from record %d, want %d", id, got[id], h.latest[id])
		}
	}
	if len(got) != len(h.latest) {
		t.Errorf("%d documents, want %d", len(got), len(h.latest))
	}
	t.Logf("%d records, %d documents", h.count, len(got))
}

// disruptPrimary causes an election.
func disruptPrimary(p *pipeline.Pipeline, set *replicaset.Set, round int) {
	primary := set.Primary()
	switch round {
	case 0, 4:
		set.StepDown()
	case 1:
		p.Must(primary.Freeze())
		p.AwaitCommitted()
		p.Must(primary.Thaw())
	case 2:
		p.Must(primary.Kill())
		p.AwaitCommitted()
		p.Must(primary.Start())
	default: // The primary takes writes that no other member gets, and has to roll them back.
		others := slices.DeleteFunc(slices.Clone(set.Members), func(m *kit.MongoDB) bool { return m == primary })
		for _, m := range others {
			p.Must(m.Kill())
		}
		p.AwaitTrace("mongo", "cannot be reached")
		p.Must(primary.Kill())
		for _, m := range others {
			p.Must(m.Start())
		}
		p.AwaitCommitted()
		p.Must(primary.Start())
	}
}

func read(t *testing.T, from *mongo.Collection) map[int]int {
	cursor, err := from.Find(t.Context(), bson.D{})
	must(t, err)
	var documents []struct {
		ID int `bson:"_id"`
		N  int `bson:"n"`
	}
	must(t, cursor.All(t.Context(), &documents))
	found := map[int]int{}
	for _, d := range documents {
		found[d.ID] = d.N
	}
	return found
}
