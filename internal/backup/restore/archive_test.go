package restore

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
)

var errStore = errors.New("the store has failed")

func generationKey(number int64) string {
	return fmt.Sprintf("%s%010d/index.json.gz", generation.Dir, number)
}

// addGeneration stores a point in the format of 0.3, which has one topic.
func (b *backup) addGeneration(number int64, at int, topic string, lacks ...string) {
	index := generation.Index{Version: 1, Number: number, Time: second(at), Lacks: lacks,
		Topics: []generation.Topic{{Name: topic, ID: state.ID{3}, Kind: state.Copied, Partitions: []generation.Partition{{}}}}}
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	check(b.t, errors.Join(json.NewEncoder(w).Encode(index), w.Close()))
	b.store.Set(generationKey(number), data.Bytes())
}

// failReads makes the store fail to read the objects whose names have a suffix.
func failReads(store *memstore.Store, suffix string) {
	store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		if r.Op != memstore.List && strings.HasSuffix(r.Key, suffix) {
			return memstore.Fault{Err: errStore}
		}
		return memstore.Fault{}
	})
}

func TestWhichPointOfAJournalAndOfGenerationsIsRestored(t *testing.T) {
	continuous := func(b *backup) { b.commit(100) }
	single := func(b *backup) {
		b.Cluster.Chosen = false
		b.commit(100)
	}
	noJournal := func(*backup) {}
	damaged := func(b *backup) { b.store.Set(generationKey(13), []byte("damaged")) }
	for name, c := range map[string]struct {
		change  func(*backup)
		options Options
		want    string
	}{
		"the newest generation":             {change: noJournal, want: "point 13"},
		"a generation by time":              {change: noJournal, options: Options{At: second(60)}, want: "point 12"},
		"a time before all":                 {change: noJournal, options: Options{At: second(0)}, want: "no restore point at or before"},
		"an unknown number":                 {change: noJournal, options: Options{Generation: 5}, want: "generation 5 cannot be read"},
		"the last generation with a topic":  {change: noJournal, options: Options{Topics: []string{"old"}}, want: "point 12"},
		"not one after the time":            {change: noJournal, options: Options{Topics: []string{"new"}, At: second(60)}, want: "point 12"},
		"a damaged newest generation":       {change: damaged, want: "generation 13 cannot be read"},
		"the same, by time":                 {change: damaged, options: Options{At: second(300)}, want: "point 12"},
		"a failure of the store":            {change: func(b *backup) { failReads(b.store, generationKey(13)) }, options: Options{At: second(300)}, want: errStore.Error()},
		"a continuous backup always wins":   {change: continuous, want: "point 1"},
		"a generation beside it by number":  {change: continuous, options: Options{Generation: 12}, want: "point 12"},
		"a time before the journal":         {change: continuous, options: Options{At: second(60)}, want: "point 12"},
		"a generation after a single point": {change: single, want: "point 13"},
		"a single point after a generation": {change: single, options: Options{At: second(110)}, want: "point 1"},
		"a damaged journal is not passed over": {want: "damaged", change: func(b *backup) {
			b.commit(100)
			b.store.Set(b.keys("entries")[0], []byte("x"))
		}},
		"the same journal, by time": {options: Options{At: second(300)}, want: "damaged", change: func(b *backup) {
			b.commit(100)
			b.store.Set(b.keys("entries")[0], []byte("x"))
		}},
	} {
		b := newBackup(t)
		b.addGeneration(11, 40, "old")
		b.addGeneration(12, 50, "old")
		b.addGeneration(13, 200, "new")
		c.change(b)
		p := b.newPlan(c.options)
		err := p.choosePoint(t.Context())
		if got := fmt.Sprint("point ", p.Generation); (err == nil && got != c.want) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %s and %v, want %s", name, got, err, c.want)
		}
	}
}

func TestAnIncompleteGenerationIsCompleteUpToAnEarlierOne(t *testing.T) {
	b := newBackup(t)
	b.addGeneration(1, 10, "orders")
	b.addGeneration(2, 20, "orders", "the ACLs")
	b.addGeneration(3, 30, "orders", "the ACLs")
	b.addGeneration(4, 40, "orders")
	p := choose(t, b.newPlan(Options{Generation: 3}))
	for _, step := range []func(context.Context) error{p.findDamage, p.planCopiedRecords, p.describePoint, p.describeUndecided} {
		check(t, step(t.Context()))
	}
	wantReport(t, p.findings, p.Notes, "loss: lacks the ACLs", "note: complete only up to "+formatTime(second(10)))
}

func TestThePointsAfterADamagedEntryAreALoss(t *testing.T) {
	b, orders, _ := threePoints(t)
	b.Positions[state.PositionKey{Group: "billing", Topic: orders}] = state.Position{}
	b.commit(130)
	b.store.Set(b.keys("entries")[2], []byte("damaged"))
	const lost = "loss: The restore points after 2 cannot be read"
	wantReport(t, choose(t, b.newPlan(Options{})).findings, nil, lost)
	groups, _ := b.newGroupPlan(Options{})
	wantReport(t, groups.findings, nil, lost)
	groups, _ = b.newGroupPlan(Options{Generation: 1})
	wantReport(t, groups.findings, nil)
}

func TestThePlanWarnsOfCopiedRecordsThatTheRetentionWouldDelete(t *testing.T) {
	const day = 24 * hour
	for name, c := range map[string]struct {
		key, value string
		promotion  *Promotion
		want       []string
	}{
		"no limit":                  {key: "retention.ms", value: "-1"},
		"within the retention":      {key: "retention.ms", value: fmt.Sprint(30 * day * 1000)},
		"the first records":         {key: "retention.ms", value: fmt.Sprint(15 * day * 1000), want: []string{"warning: its first records"}},
		"the whole point":           {key: "retention.ms", value: "1000", want: []string{"warning: the whole restore point is"}},
		"too many bytes":            {key: "retention.bytes", value: "1", want: []string{"warning: more than retention.bytes"}},
		"few bytes":                 {key: "retention.bytes", value: "1000000"},
		"a standby's first records": {key: "retention.ms", value: fmt.Sprint(15 * day * 1000), promotion: &Promotion{}},
		"a standby's whole point":   {key: "retention.ms", value: "1000", promotion: &Promotion{}, want: []string{"warning: will delete all its records"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBackup(t)
			b.write(b.create("orders"), -10*day, 0)
			b.create("without-records")
			b.commit(0)
			p := choose(t, b.newPlan(Options{Rules: rulesOf(c.promotion)}))
			p.defaults = map[string]string{"cleanup.policy": "delete", c.key: c.value}
			check(t, p.planCopiedRecords(t.Context()))
			for _, topic := range p.Topics {
				p.add(topic.findings)
			}
			wantReport(t, p.findings, nil, c.want...)
		})
	}
}
