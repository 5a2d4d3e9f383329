package mongosource

import (
	"log/slog"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/mongodb/source"
	"barnabas/internal/connect/convert/extjson"
	"barnabas/test/connect/pipeline"
	"barnabas/test/connect/replicaset"
)

const class = "com.mongodb.kafka.connect.MongoSourceConnector"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run sends commands in the syntax of the shell.
func run(t *testing.T, set *replicaset.Set, database string, commands ...string) {
	t.Helper()
	for _, command := range commands {
		document, err := extjson.ParseDocument(nil, command)
		check(t, err)
		check(t, set.Client.Database(database).RunCommand(t.Context(), bson.Raw(document)).Err())
	}
}

// task is the connector without a worker. Its offsets outlive the sources that it opens.
type task struct {
	connectortest.Source
	t      *testing.T
	config map[string]string
	source connect.Source
}

func newTask(t *testing.T, uri string, settings ...string) *task {
	k := &task{t: t, config: pipeline.With(map[string]string{"connection.uri": uri, "poll.await.time.ms": "50"}, settings...)}
	k.Logger = slog.New(slog.DiscardHandler)
	t.Cleanup(k.close)
	return k
}

func (k *task) open(settings ...string) (err error) {
	k.close()
	k.config = pipeline.With(k.config, settings...)
	k.source, err = k.Open(k.t.Context(), connectortest.New[connect.SourceConnector](k.t, source.Plugins(), class, k.config))
	return err
}

func (k *task) close() {
	if k.source != nil {
		k.Commit()
		_ = k.source.Close() // the server may be gone
		k.source = nil
	}
}

// pollUntil polls until a record has a text in its value, which must be a string.
func (k *task) pollUntil(text string) error {
	seen := len(k.Records)
	return k.PollUntil(k.t.Context(), k.source, func() bool {
		for ; seen < len(k.Records); seen++ {
			if strings.Contains(k.Records[seen].Value.Text(), text) {
				return true
			}
		}
		return false
	})
}

// want compares the values of all records.
func (k *task) want(values ...string) {
	k.t.Helper()
	var got []string
	for _, r := range k.Records {
		got = append(got, r.Value.Text())
	}
	if strings.Join(got, " ") != strings.Join(values, " ") {
		k.t.Errorf("got %.1000s, want %s", strings.Join(got, " "), values)
	}
}
