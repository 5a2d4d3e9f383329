package connectors

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSuccessorWithAnotherTargetIsRefusedUntilItsOffsetsAreDecided(t *testing.T) {
	s := startWorker(t)
	const sink = `{"name":"sink","config":{"connector.class":"FileStreamSink","topics":"t","file":"DIR/%"}}`
	s.write("in", "one\ntwo\n")
	s.write("source.properties", "name=source\nconnector.class=FileStreamSource\ntopic=t\nfile=DIR/in\n")
	s.write("first.json", strings.Replace(sink, "%", "first", 1))
	s.write("second.json", strings.Replace(sink, "%", "second", 1))
	s.write("stopped.json", `{"initial_state":"STOPPED",`+strings.Replace(sink[1:], "%", "second", 1))
	s.expect("apply DIR/source.properties DIR/first.json", "exit 0")
	s.await("offsets sink", `{"kafka_offset":2}`)
	s.expect("delete sink --yes", "exit 0\nDeleted connector sink.\n Its offsets remain")
	s.expect("apply DIR/second.json", "exit 1", "with another file", "initial_state=STOPPED")
	s.expect("apply DIR/first.json", "exit 0")
	s.expect("delete sink --yes", "exit 0")
	s.expect("apply DIR/stopped.json", "exit 0")
	s.await("offsets sink --reset", "exit 0")
	if got := s.run("delete sink --yes"); got != "exit 0\nDeleted connector sink.\n" {
		t.Errorf("the deletion of a connector without offsets prints %q", got)
	}
	s.expect("apply DIR/first.json", "exit 0")
}

func TestDeleteNamesTheReplicationSlot(t *testing.T) {
	for config, want := range map[string]string{
		`{"connector.class":"io.debezium.connector.postgresql.PostgresConnector","slot.name":"shop"}`: "pg_drop_replication_slot('shop')",
		`{"connector.class":"PostgresConnector"}`:                                                     `DROP FUNCTION IF EXISTS barnabas_triggers."debezium"() CASCADE`,
		`{"connector.class":"Postgres"}`:                                                              "pg_drop_replication_slot('debezium')",
		`{"connector.class":"Postgres","slot.drop.on.stop":"true"}`:                                   "",
		`{"connector.class":"MySqlConnector"}`:                                                        "",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete {
				w.WriteHeader(http.StatusNoContent)
				return
			}
			_, _ = io.WriteString(w, config)
		}))
		got := shell{T: t, url: server.URL, dir: t.TempDir()}.run("delete c --yes")
		server.Close()
		if !strings.HasPrefix(got, "exit 0") || !strings.Contains(got, want) || strings.Contains(got, "slot") != (want != "") {
			t.Errorf("for %s it prints %q", config, got)
		}
	}
}
