package restore

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/record"
)

func TestWhichRecordsTakeASchemaID(t *testing.T) {
	for key, want := range map[string]schemaIDs{
		`{"keytype":"SCHEMA","subject":"orders"}`:       {".": 7},
		`{"keytype":"SCHEMA","subject":":.eu:orders"}`:  {".": 0, ".eu": 7},
		`{"keytype":"NOOP","context":".eu"}`:            {".": 0, ".eu": 9},
		`{"keytype":"NOOP"}`:                            {".": 0},
		`{"keytype":"CONFIG","subject":":.eu:orders"}`:  {".": 0},
		`{"keytype":"MODE","context":".eu"}`:            {".": 0},
		`{"keytype":"OTHER"}`:                           {},
		`{"KeyType":"SCHEMA"}`:                          {},
		`{"keytype":"SCHEMA","subject":["not a name"]}`: {},
	} {
		ids := schemaIDs{}
		ids.add(&record.Record{Key: []byte(key), Value: []byte(`{"id":7,"maxId":9}`)})
		if !maps.Equal(ids, want) {
			t.Errorf("%s: got %v, want %v", key, ids, want)
		}
	}
}

func TestNoSchemaIDThatTheBackupKnowsIsIssuedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		options  Options
		lostPack int
		want     []string
	}{
		"the newest point":          {want: []string{"note: continues with id 1021"}},
		"an older point":            {options: Options{Generation: 1}, want: []string{"note: continues with id 1021"}},
		"a lost record":             {lostPack: 2, want: []string{"note: continues with id 1012"}},
		"a later record is lost":    {options: Options{Generation: 1}, lostPack: 2, want: []string{"note: continues with id 1012"}},
		"a switch without any loss": {options: Options{Generation: 2, Rules: rulesOf(&Promotion{SourceHasStopped: true})}},
	} {
		t.Run(name, func(t *testing.T) {
			b := restoretest.NewBackup(t)
			id := b.Create("_schemas")
			b.ChangeTopic(id, func(topic *state.Topic) { topic.Role = state.Schemas })
			for i, value := range []string{`{"id":10}`, `{"id":20}`} {
				b.Append(id, record.BatchOptions{}, record.Record{Key: []byte(`{"keytype":"SCHEMA"}`), Value: []byte(value)})
				b.Commit(10 * i)
			}
			if c.lostPack > 0 {
				b.LosePack(c.lostPack)
			}
			p := choose(t, newPlan(b, c.options))
			check(t, p.planCopiedRecords(t.Context()))
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
			if lost := p.Topics[0].damage.offsets() > 0; lost != (int64(c.lostPack) == p.Generation) {
				t.Errorf("the topic lacks %v", p.Topics[0].damage.lost)
			}
		})
	}
}

func TestOnlyARegistrysOwnTopicGetsReservations(t *testing.T) {
	for name, topic := range map[string]*Topic{
		"without a registry's records": {Partitions: 1, schemaIDs: schemaIDs{}},
		"with several partitions":      {Partitions: 2, schemaIDs: schemaIDs{defaultContext: 1}},
	} {
		p := &Plan{}
		check(t, p.planSchemaIDs(t.Context(), topic))
		if len(topic.schemaIDs) > 0 || len(p.Notes) > 0 {
			t.Errorf("%s: %v are reserved: %q", name, topic.schemaIDs, p.Notes)
		}
	}
}

func TestEachContextGetsAReservationWhileIDsAreLeft(t *testing.T) {
	batch, err := schemaIDs{".": 5, ".eu": 0, ".full": 1<<31 - 1}.reservations(0)
	check(t, err)
	var got []string
	check(t, archive.EachRecord(batch, func(r *record.Record) error {
		got = append(got, strings.Split(string(r.Key), `"`)[7])
		return nil
	}))
	if want := []string{"_reserved_by_restore_1005", ":.eu:_reserved_by_restore_1000"}; !slices.Equal(got, want) {
		t.Errorf("the subjects are %q", got)
	}
}

func TestThePlanWarnsOfConnectorsThatAreAheadOfTheirTopics(t *testing.T) {
	const offset = `["jdbc",{"table":"orders"}]`
	with := func(key string, value []byte) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			offsets := &Topic{connectors: map[string]bool{}}
			offsets.addConnector(&record.Record{Key: []byte(key), Value: value})
			p.Topics = append(p.Topics, offsets)
			orders.Kind = state.Unprotected
			orders.Losses = []string{"It is empty."}
		}
	}
	ahead := with(offset, []byte("{}"))
	testReports(t, func(_ *testing.T, p *Plan, orders *Topic) {
		p.review().warnOfConnectors()
		orders.Losses = nil
	}, map[string]planCase{
		"an unprotected topic": {change: ahead, want: []string{"warning: ahead of the restored records: jdbc. One that writes to orders"}},
		"a copied topic":       {change: both(ahead, func(_ *Plan, orders *Topic) { orders.Kind = state.Copied })},
		"a topic of Connect":   {change: both(ahead, func(_ *Plan, orders *Topic) { orders.saved.Role = state.ConnectStatus })},
		"no loss":              {change: both(ahead, func(_ *Plan, orders *Topic) { orders.Losses = nil })},
		"a deleted offset":     {change: with(offset, nil)},
		"a pair of names":      {change: with(`["a","b"]`, []byte("{}"))},
		"a longer list":        {change: with(`["a",{},1]`, []byte("{}"))},
	})
}
