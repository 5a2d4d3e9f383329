package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/testnode"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, connection client.Properties) *Store {
	s, err := Open(t.Context(), Config{Properties: connection, Topic: "_schemas", ReplicationFactor: 1,
		WriteTimeout: testwait.Limit, Log: slog.New(slog.DiscardHandler)})
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	return s
}

func schemaRecord(subject string, id int32, schema string) catalog.Record {
	return catalog.Record{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, subject),
		Value: fmt.Appendf(nil, `{"id":%d,"schema":%q}`, id, schema),
	}
}

func TestChangeIsDecidedAgainAfterAnotherWrite(t *testing.T) {
	t.Parallel()
	connection := client.Properties{"bootstrap.servers": testnode.Start(t).Addr()}
	s := open(t, connection)
	other, err := client.NewProducer(connection)
	check(t, err)
	defer func() { check(t, other.Close()) }()
	interleaved := false
	check(t, s.Change(t.Context(), func(state *catalog.Snapshot, _ func(string) int32) ([]catalog.Record, error) {
		if s.writer.producer != nil && !interleaved { // the decision that is about to be written
			interleaved = true
			r := schemaRecord("theirs", 1, `"int"`)
			_, err := other.SendSync(t.Context(), client.ProducerRecord{Topic: "_schemas", Key: r.Key, Value: r.Value})
			check(t, err)
		}
		return []catalog.Record{schemaRecord("ours", state.MaxID(catalog.DefaultContext)+1, `"long"`)}, nil
	}))
	check(t, s.table.ReadToEnd(t.Context()))
	if versions := s.Snapshot().Versions("ours", catalog.Live); len(versions) != 1 || versions[0].ID != 2 {
		t.Errorf("the subject has the versions %v, want one with id 2", versions)
	}
}

func TestChangeThatIsNotCommittedFailsAndLeavesNothing(t *testing.T) {
	t.Parallel()
	s := open(t, client.Properties{"bootstrap.servers": testnode.Start(t).Addr()})
	err := s.Change(t.Context(), func(*catalog.Snapshot, func(string) int32) ([]catalog.Record, error) {
		return []catalog.Record{schemaRecord("small", 1, `"int"`), schemaRecord("large", 2, strings.Repeat("x", 2<<20))}, nil
	})
	check(t, s.table.ReadToEnd(t.Context()))
	if versions := s.Snapshot().Versions("small", catalog.All); err == nil || len(versions) > 0 {
		t.Errorf("the change returned %v and left %v", err, versions)
	}
}

func TestAReaderMissesNoVersionDuringItsRepair(t *testing.T) {
	t.Parallel()
	connection := client.Properties{"bootstrap.servers": testnode.Start(t).Addr()}
	s := open(t, connection)
	s.stopBackground()
	version := schemaRecord("s", 1, `"int"`)
	write := func(records ...catalog.Record) error {
		return s.Change(t.Context(), func(*catalog.Snapshot, func(string) int32) ([]catalog.Record, error) { return records, nil })
	}
	check(t, write(version))
	// A repair deletes a version in all its key variants, and writes it again. Here it has begun
	// just after the reader has reached the end of the topic.
	readToEnd := s.table.ReadToEnd
	steps := []*client.Record{{Key: version.Key}, {Key: version.Key, Value: version.Value}}
	snapshot, err := s.readWhole(t.Context(), func(ctx context.Context) error {
		err := errors.Join(readToEnd(ctx), s.apply(steps[0]))
		steps = steps[1:]
		return err
	})
	check(t, err)
	if len(snapshot.Versions("s", catalog.Live)) != 1 {
		t.Error("the version is missing")
	}
}
