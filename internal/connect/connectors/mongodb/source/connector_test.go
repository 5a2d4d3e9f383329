package source

import (
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/internal/connect/connectors/connectortest"
)

func TestMistakesNameTheirKey(t *testing.T) {
	const record = `output.schema.value={"type":"record","name":"R","fields":[{"name":"f","type":%s}]}`
	for setting, want := range map[string]string{
		"connection.uri=mongodb://u:s3cret/@127.0.0.1": "percent-encoded",
		"collection=c":                                              "needs the key database",
		"pipeline={$match: {}}":                                     "one JSON array",
		"pipeline=[1]":                                              "each stage",
		"pipeline=[] [{$match: {}}]":                                "one JSON array",
		"collation={strength: 'x'}":                                 "strength",
		startAtKey + "=yesterday":                                   "seconds since 1970",
		"startup.mode.copy.existing.namespace.regex=a)(":            "regex",
		`topic.namespace.map={"a/b": "t"}`:                          "may only begin",
		`topic.namespace.map={"/.*": "{table}"}`:                    "the variables are",
		`topic.namespace.map={"d": 1}`:                              "must be a string",
		"topic.mapper=com.example.Mapper":                           "Java class",
		"mongo.custom.auth.mechanism.enable=true":                   "Java class",
		"server.api.version=2":                                      "only version",
		fmt.Sprintf(record, `["int","string"]`):                     "a union must",
		fmt.Sprintf(record, `["null","R"]`):                         "contains itself",
		fmt.Sprintf(record, `{"type":"fixed","name":"F","size":1}`): "not supported",
	} {
		key, _, _ := strings.Cut(setting, "=")
		_, result := connectortest.Configure(t, Plugins(), "MongoSourceConnector", properties(setting, "output.format.value=schema"))
		if len(result.Errors) != 1 || result.Errors[0].Key != key || !strings.Contains(result.Errors[0].Message, want) || strings.Contains(result.Errors[0].Message, "s3cret") {
			t.Errorf("%s: got %v, want %q", setting, result.Err(), want)
		}
	}
}

func TestSettingsReachTheStream(t *testing.T) {
	c := configure(t, properties(`pipeline=[{$match: {a: {$regex: "\d"}}}, {$changeStreamSplitLargeEvent: {}}]`, `collation={locale: "fr", numericOrdering: true}`,
		"change.stream.full.document.before.change=default", "publish.full.document.only=true", startAtKey+"=0", "startup.mode=latest", "copy.existing=true"))
	o := c.stream
	if len(o.Pipeline) != 1 || !strings.Contains(string(o.Pipeline[0]), `\d`) || !o.JoinLargeEvents || o.FullDocument != "updateLookup" || o.FullDocumentBeforeChange != "" ||
		*o.Collation != (options.Collation{Locale: "fr", NumericOrdering: true}) || c.startAt != (bson.Timestamp{I: 1}) || !c.ExactlyOnce() {
		t.Errorf("got %+v", c)
	}
	if configure(t, properties("copy.existing=true")).ExactlyOnce() {
		t.Error("a copy does not resume precisely")
	}
}

func TestTheMostSpecificEntryNamesTheTopic(t *testing.T) {
	c := configure(t, properties("topic.prefix=p", "topic.separator=_", `topic.namespace.map={"*": "rest", "/e.*": "{db}{sep_coll}{sep}x", "d": "db", "d.c": "one", "f": ""}`))
	for ns, want := range map[string]string{
		`{db: "d", coll: "c"}`: "p_one", `{db: "d", coll: "z"}`: "p_db_z", `{db: "d"}`: "p_db", `{db: "e", coll: "{db}"}`: "p_e_{db}_x", `{db: "e"}`: "p_e_x",
		`{db: "f", coll: "c"}`: "p_rest", `{coll: "c"}`: "",
	} {
		if got, err := c.topics.topic(parse("%s", ns)); got != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", ns, got, err, want)
		}
	}
}
