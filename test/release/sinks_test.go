package release

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// sink is a sink connector that copies numbered items from the topic of its name to its system. It is
// stopped in the recorded state.
type sink struct {
	name, since string
	config      []string
	needsServer bool
	// keepsOffsets says that the sink stores its offsets in its system too.
	keepsOffsets bool
	// take removes what has arrived in the system, and returns it as text.
	take func(p *platform) string
}

var sinks = []sink{
	{name: "http", since: "0.3", take: func(p *platform) string { return p.takeRequests() },
		config: []string{"connector.class=HttpSinkConnector", "http.api.url=http://${env:HTTP}/items", "request.body.format=json"}},
	{name: "mongodb-sink", since: "0.3", needsServer: true, take: (*platform).takeDocuments,
		config: []string{"connector.class=MongoSinkConnector", "connection.uri=" + mongoURI, "database=copies", "collection=items"}},
	{name: "rabbitmq-sink", since: "0.3", needsServer: true, take: (*platform).takeMessages,
		config: slices.Concat(rabbitConfig, []string{"connector.class=RabbitMQSinkConnector", "rabbitmq.routing.key=" + sinkQueue})},
	{name: "debezium-jdbc", since: "0.3", needsServer: true, keepsOffsets: true, take: (*platform).takeRows, config: []string{
		"connector.class=io.debezium.connector.jdbc.JdbcSinkConnector", "connection.url=jdbc:postgresql://127.0.0.1:${env:POSTGRESQL}/test",
		"connection.username=connect", "connection.password=${env:DATABASE_PASSWORD}", "collection.name.format=copies", "schema.evolution=basic",
		"exactly.once.offsets.table=sink_offsets",
		"value.converter=org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable=true",
	}},
}

// sinks returns those that the release has.
func (p *platform) sinks() []sink {
	return slices.DeleteFunc(slices.Clone(sinks), func(s sink) bool { return !p.release.has(s.since) })
}

func (p *platform) beginSink(s sink) {
	createTopic(p.t, kadm.NewClient(p.client), s.name, 1)
	p.put(s.name, append([]string{"topics=" + s.name}, s.config...))
	p.copyItems(s, 1, 2)
	p.stop(s.name)
}

// continueSink requires that a sink does not repeat the release's items. One with offsets of its own
// must do so without those of its group.
func (p *platform) continueSink(s sink) {
	if s.keepsOffsets {
		_, err := kadm.NewClient(p.client).DeleteGroup(p.t.Context(), "connect-"+s.name)
		check(p.t, err)
	}
	p.resume(s.name)
	p.copyItems(s, 3, 4)
}

// copyItems produces some items. Exactly those must arrive.
func (p *platform) copyItems(s sink, first, last int) {
	const withSchema = `{"schema":{"type":"struct","fields":[{"field":"name","type":"string"}]},"payload":{"name":%q}}`
	for _, item := range items(first, last) {
		check(p.t, p.client.ProduceSync(p.t.Context(), &kgo.Record{Topic: s.name, Value: fmt.Appendf(nil, withSchema, item)}).FirstErr())
	}
	p.awaitSinkOffset(s.name, func(o kadm.Offset) bool { return o.At == int64(last) })
	expectLines(p.t, itemName.FindAllString(s.take(p), -1), items(first, last))
}

// startMockAPI starts a server that accepts every request of the HTTP sink.
func (p *platform) startMockAPI() {
	var mu sync.Mutex
	var bodies strings.Builder // guarded by mu
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if _, err := io.Copy(&bodies, r.Body); err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	p.t.Cleanup(server.Close)
	p.env["HTTP"] = server.Listener.Addr().String()
	p.takeRequests = func() string {
		mu.Lock()
		defer mu.Unlock()
		defer bodies.Reset()
		return bodies.String()
	}
}

func (p *platform) takeRows() string {
	db := p.databases["postgresql"]
	rows, err := db.SQL(db.Name, "SELECT name FROM copies ORDER BY name; TRUNCATE copies")
	check(p.t, err)
	return rows
}
