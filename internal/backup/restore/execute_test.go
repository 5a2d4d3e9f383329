package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func TestAPlanWithAProblemIsNotExecuted(t *testing.T) {
	p, _ := newOrdersPlan()
	p.Problem("The topic exists.")
	if _, err := p.Execute(t.Context()); err == nil {
		t.Error("the execution has succeeded")
	}
}

func TestATopicThatHasFailedOrFinishedGetsNoFurtherStep(t *testing.T) {
	errStep := errors.New("the step has failed")
	extents := []progress.Extent{{}}
	e := &execution{Plan: &Plan{Topics: []*Topic{
		{Name: "good", method: byImport, extents: extents},
		{Name: "bad", method: byImport, extents: extents},
		{Name: "finished", method: byImport, extents: extents, Phase: progress.Done},
		{Name: "refused", method: byImport},
		{Name: "produced", method: byProducer, extents: extents},
	}}}
	e.eachTopic(t.Context(), e.remaining(byImport), func(_ context.Context, topic *Topic) error {
		return map[string]error{"bad": errStep}[topic.Name]
	})
	if got := e.remaining(byImport); !slices.Equal(got, e.Topics[:1]) {
		t.Errorf("%d topics remain after one has failed", len(got))
	}
	err := runForAll(t.Context(), e.remaining(byImport), func(context.Context, []*Topic) error { return errStep })
	if got := e.remaining(byImport, byProducer); !errors.Is(err, errStep) || !slices.Equal(got, e.Topics[4:]) {
		t.Errorf("%d topics remain after the import has failed with %v", len(got), err)
	}
}

func TestAnImportContinuesAtTheEndOfTheTarget(t *testing.T) {
	p, _ := newOrdersPlan()
	for end, want := range map[kafka.Offset]map[state.PartitionID]kafka.Offset{0: {restoretest.OrdersAtPoint: 10}, 99: {restoretest.OrdersAtPoint: 99}, 100: {}} {
		if got := firstMissing(p.Topics, map[kafka.TopicPartition]kafka.Offset{{Topic: "orders"}: end}); !maps.Equal(got, want) {
			t.Errorf("after %d: %v", end, got)
		}
	}
}

func TestARestoreAtNewOffsetsNoticesTheRecordsOfAnotherClient(t *testing.T) {
	for name, c := range map[string]struct {
		last *client.Record
		want error
	}{
		"its own last record": {last: &client.Record{Offset: 1, Key: []byte("b"), Value: []byte("b")}},
		"a deleted one":       {},
		"another key":         {last: &client.Record{Offset: 1, Key: []byte("x"), Value: []byte("b")}, want: errOtherWriter},
		"another value":       {last: &client.Record{Offset: 1, Key: []byte("b"), Value: []byte("x")}, want: errOtherWriter},
	} {
		l := &loader{written: 2, last: c.last, positions: []kafka.Offset{10, 11, 15, 16}, translated: map[kafka.Offset]kafka.Offset{}}
		check(t, l.load(nil, &record.Record{Offset: 10, Key: []byte("a"), Value: []byte("a")}))
		if l.checkCounted() == nil {
			t.Errorf("%s: a loss may be skipped while the written records are counted", name)
		}
		if err := l.load(nil, &record.Record{Offset: 15, Key: []byte("b"), Value: []byte("b")}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v", name, err)
		}
		if want := (map[kafka.Offset]kafka.Offset{10: 0, 11: 1, 15: 1}); !maps.Equal(l.translated, want) || l.checkCounted() != nil {
			t.Errorf("%s: the positions become %v", name, l.translated)
		}
	}
}

func TestOnlyARegistrysTopicMayHaveMoreRecordsThanThePoint(t *testing.T) {
	for name, c := range map[string]struct {
		written kafka.Offset
		ids     schemaIDs
		want    error
	}{
		"as many":      {written: 5},
		"more":         {written: 6, want: errOtherWriter},
		"reservations": {written: 6, ids: schemaIDs{defaultContext: 1}},
	} {
		_, orders := newOrdersPlan()
		orders.schemaIDs = c.ids
		if err := orders.checkEnds(map[state.PartitionID]*loader{restoretest.OrdersAtPoint: {written: c.written, next: 5}}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestATopicKeepsEveryRecordWhileItIsProducedTo(t *testing.T) {
	for name, c := range map[string]struct {
		kind  state.Kind
		asked map[string]string
		want  []string
	}{
		"by default":         {kind: state.Copied, want: []string{"max.message.bytes", "retention.ms"}},
		"with a retention":   {kind: state.Copied, asked: map[string]string{"retention.ms": "1"}, want: []string{"max.message.bytes", "retention.ms"}},
		"with a size limit":  {kind: state.Copied, asked: map[string]string{"max.message.bytes": "1"}, want: []string{"retention.ms"}},
		"without any record": {kind: state.Unprotected},
	} {
		p := &Plan{defaults: map[string]string{"max.message.bytes": "1", "retention.ms": "1"}, options: Options{Configs: c.asked}}
		if got := slices.Sorted(maps.Keys(p.loadingOverrides(&Topic{Kind: c.kind}))); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q are overridden", name, got)
		}
	}
}

func TestSinksRecognizeTheRecordsOfOnlyOneHistory(t *testing.T) {
	for diverged, want := range map[kafka.Offset]kafka.UUID{kafka.NoOffset: kafka.UUID(restoretest.OrdersID), 0: {}} {
		_, orders := newOrdersPlan()
		orders.extents[0].Diverged = diverged
		if got := orders.describeOffsets().Source; got != want {
			t.Errorf("diverged at %d: the source is %v", diverged, got)
		}
	}
}
