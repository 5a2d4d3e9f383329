package mongosource

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/test/connect/debezium"
	"barnabas/test/connect/pipeline"
	"barnabas/test/connect/replicaset"
	"barnabas/test/kit"
)

var rewrite = flag.Bool("rewrite", false, "store the Java connector's records for the test that needs no server")

const (
	recording = "../../../internal/connect/connectors/mongodb/source/testdata/java.jsonl"
	formatter = "output.json.formatter=com.mongodb.kafka.connect.source.json.formatter."
	last      = "the-last"
)

const everyType = `{_id: ObjectId("65f000000000000000000001"), double: 1.5, big: 1e21, nan: NaN, text: "ü\n\"😀", inner: {z: 1, _id: {k: 1}, a: {b: true}}, list: [1, 2],
	binary: BinData(0, "AP8="), old: BinData(2, "AP8="), uuid: UUID("00112233-4455-6677-8899-aabbccddeeff"), undefined: undefined, flag: false,
	date: ISODate("2024-02-29T12:34:56.120Z"), early: new Date(-1), null: null, regex: /a"b/i, code: {$code: "f()"}, symbol: {$symbol: "s"},
	pointer: DBPointer("d.c", "65f000000000000000000002"), scoped: {$code: "g()", $scope: {x: 1}}, int: -2147483648, stamp: Timestamp(30, 2),
	long: NumberLong("9223372036854775807"), decimal: NumberDecimal("-12.50"), huge: NumberDecimal("1E+3"), min: MinKey, max: MaxKey}`

const arrays = `{_id: 2, empty: [], nulls: [null, 1], mixed: [1, "a", 2.5, {a: 1}], scales: [NumberDecimal("1.0"), NumberDecimal("1.00")], nested: [[], [[1]], [[2], null]],
	structs: [{b: 1, c: null}, {a: [], c: {_id: 1}}, {_id: "x", a: [{q: 1}], b: NumberLong(2)}], times: [new Date(1), Timestamp(1, 1)],
	default: {inner: {x: 1}}, "ﬁ": 1, "😀": 2, Z: 3, "a.b": 4, none: {}}`

// writeScript makes every kind of event in the database d, and returns the time before them.
func writeScript(t *testing.T, set *replicaset.Set) bson.Timestamp {
	run(t, set, "d", `{create: "c", changeStreamPreAndPostImages: {enabled: true}}`)
	var before struct{ OperationTime bson.Timestamp }
	check(t, set.Client.Database("d").RunCommand(t.Context(), bson.M{"ping": 1}).Decode(&before))
	before.OperationTime.I++
	run(t, set, "d", `{insert: "c", documents: [`+everyType+`, `+arrays+`, {_id: {a: NumberLong(1)}, n: 1, gone: 1, list: ["`+strings.Repeat("x", 60)+`", 2, 3]}]}`,
		`{update: "c", updates: [{q: {n: 1}, u: {$set: {n: 2}, $unset: {gone: 1}}}, {q: {n: 2}, u: [{$set: {list: {$slice: ["$list", 1]}}}]}, {q: {n: 2}, u: {n: 3}}]}`,
		`{delete: "c", deletes: [{q: {n: 3}, limit: 1}]}`, `{insert: "other", documents: [{_id: 1, n: "text"}]}`)
	run(t, set, "admin", `{renameCollection: "d.other", to: "d.renamed"}`)
	run(t, set, "d", `{drop: "renamed"}`)
	session, err := set.Client.StartSession()
	check(t, err)
	defer session.EndSession(t.Context())
	_, err = session.WithTransaction(t.Context(), func(ctx context.Context) (any, error) {
		return set.Client.Database("d").Collection("c").InsertOne(ctx, bson.D{{Key: "_id", Value: last}, {Key: "n", Value: 4}})
	})
	check(t, err)
	return before.OperationTime
}

// comparisons lists settings. Those that choose the events come first, and the others make records of them.
func comparisons() map[string][2][]string {
	documents := []string{"publish.full.document.only=true"}
	images := []string{"change.stream.full.document=whenAvailable", "change.stream.full.document.before.change=whenAvailable"}
	copying := []string{"collection=c", "startup.mode=", "copy.existing=true", `copy.existing.pipeline=[{$match: {_id: {$ne: 2}}}]`,
		`pipeline=[{$addFields: {added: "$ns.coll"}}]`}
	const schema = `output.schema.value={"type":"record","name":"Row","namespace":"n","fields":[{"name":"_id","type":"string"},{"name":"n","type":"long","default":7},
		{"name":"inner.a.b","type":["null","boolean"],"default":null},{"name":"double","type":["float","null"]},{"name":"int","type":"double","default":0.5},
		{"name":"date","type":["null",{"type":"long","logicalType":"timestamp-millis"}]},{"name":"stamp","type":["null","long"]},{"name":"text","type":["null","bytes"]},
		{"name":"inner","type":["null",{"type":"map","values":"string"}]},{"name":"none","type":["null","bytes"]},{"name":"label","type":"string","default":"x"},
		{"name":"structs","type":["null",{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"b","type":["null","int"]}]}}]}]}`
	return map[string][2][]string{
		"default":    {nil, nil},
		"extended":   {nil, {formatter + "ExtendedJson", "topic.prefix=p", "topic.suffix=s", "topic.separator=-", `topic.namespace.map={"d": "x", "d.other": "y"}`}},
		"simplified": {nil, {formatter + "SimplifiedJson", `topic.namespace.map={"/d\.(c|renamed)": "{coll_sep}{db}{sep_coll_sep}z", "*": "rest"}`}},
		"bson":       {nil, {"output.format.key=bson", "output.format.value=bson", "change.stream.document.key.as.key=false"}},
		"event":      {images, {"output.format.key=schema", "output.format.value=schema"}},
		"inferred":   {documents, {"output.format.value=schema", "output.schema.infer.value=true", "publish.full.document.only.tombstone.on.delete=true"}},
		"declared": {documents, {"output.format.value=schema", schema, formatter + "SimplifiedJson", "output.format.key=schema", "mongo.errors.tolerance=all",
			"errors.deadletterqueue.topic.name=dead", `output.schema.key={"type":"record","name":"K","fields":[{"name":"documentKey._id","type":"string"}]}`}},
		"copy": {copying, nil},
		"filtered": {{`pipeline=[{"$match": {"$or": [{"ns.coll": "OTHER"}, {"documentKey._id": /^the/}]}}]`, `collation={"locale": "en", "strength": 1}`,
			"change.stream.show.expanded.events=true"}, {"output.format.value=schema", "output.schema.infer.value=true", formatter + "SimplifiedJson"}},
	}
}

func isLast(e debezium.Event) bool {
	if e.Value == nil {
		return false
	}
	text := fmt.Sprint(e.Value.Payload)
	if binary, err := base64.StdEncoding.DecodeString(text); err == nil {
		text = string(binary)
	}
	return strings.Contains(text, last)
}

// readAll returns the records of Barnabas up to the last document.
func readAll(t *testing.T, uri string, settings []string) *task {
	k := newTask(t, uri, settings...)
	check(t, k.open())
	check(t, k.PollUntil(t.Context(), k.source, func() bool { return slices.ContainsFunc(debezium.Events(t, k.Records), isLast) }))
	k.close()
	return k
}

func TestRecordsAndOffsetsEqualThoseOfJava(t *testing.T) {
	set := replicaset.Start(t, 1)
	plugins, err := kit.InstallMongoKafka()
	check(t, err)
	java := debezium.Launch(t, filepath.Join(plugins, "mongo-kafka"), map[string]string{"connector.class": class, "name": "test"})
	at := writeScript(t, set)
	// One member under two names that are not in order, to see the name of the partition.
	address := set.Members[0].Addr
	uri := "mongodb://" + strings.Replace(address, "127.0.0.1", "localhost", 1) + "," + address + "/?replicaSet=" + replicaset.Name
	start := []string{"database=d", "startup.mode=timestamp", fmt.Sprintf(`startup.mode.timestamp.start.at.operation.time={"$timestamp": {"t": %d, "i": %d}}`, at.T, at.I)}
	var recorded bytes.Buffer
	all := comparisons()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		input := slices.Concat(start, all[name][0])
		settings := slices.Concat(input, all[name][1])
		ours := readAll(t, uri, settings)
		theirs, err := java.StartTask(ours.config)
		check(t, err)
		check(t, theirs.PollUntil(isLast))
		check(t, theirs.Stop())
		got := debezium.Events(t, ours.Records)
		if len(got) != len(theirs.Events) {
			t.Fatalf("%s: %d records, and Java has %d", name, len(got), len(theirs.Events))
		}
		for i, want := range theirs.Events {
			if got[i].Topic != want.Topic || !reflect.DeepEqual(got[i].Key, want.Key) || !reflect.DeepEqual(got[i].Value, want.Value) {
				t.Errorf("%s, record %d:\n got %s\nJava %s", name, i, marshal(t, got[i]), marshal(t, want))
			}
		}
		if partition := ours.Marks[0].Partition; partition["ns"] != theirs.Partition["ns"] {
			t.Errorf("%s: the partition is %v, and Java's is %v", name, partition, theirs.Partition)
		}
		if name == "default" {
			continueJava(t, uri, theirs)
		}
		events := readAll(t, uri, slices.Concat(input, rawEvents(input)))
		recorded.Write(record(t, name, pipeline.With(map[string]string{}, slices.Concat(all[name][0], all[name][1])...), events, theirs.Events))
	}
	if *rewrite {
		check(t, os.WriteFile(recording, recorded.Bytes(), 0o644))
	}
}

// continueJava starts Barnabas from each offset of the Java connector.
func continueJava(t *testing.T, uri string, theirs *debezium.Task) {
	for i, e := range theirs.Events[:len(theirs.Events)-1] {
		k := newTask(t, uri, "database=d", "startup.mode=copy_existing")
		k.SetOffset(theirs.Partition, e.Offset)
		check(t, k.open())
		check(t, k.pollUntil(last))
		var want []string
		for _, rest := range theirs.Events[i+1:] {
			want = append(want, fmt.Sprint(rest.Value.Payload))
		}
		k.want(want...)
		k.close()
	}
}

// rawEvents returns the settings with which the records are the events themselves.
func rawEvents(input []string) []string {
	if slices.Contains(input, "publish.full.document.only=true") {
		return []string{"output.format.value=bson", "publish.full.document.only=false", "change.stream.full.document=updateLookup"}
	}
	return []string{"output.format.value=bson"}
}

// record returns a line with the configuration and the events, and one for each of Java's records.
func record(t *testing.T, name string, config map[string]string, events *task, records []debezium.Event) []byte {
	var input [][]byte
	for _, r := range events.Records {
		input = append(input, r.Value.Bytes())
	}
	lines := marshal(t, map[string]any{"Name": name, "Config": config, "Events": input, "Records": len(records)})
	for _, r := range records {
		lines = append(lines, marshal(t, map[string]any{"Topic": r.Topic, "Key": r.Key, "Value": r.Value})...)
	}
	return lines
}

func marshal(t *testing.T, v any) []byte {
	text, err := json.Marshal(v)
	check(t, err)
	return append(text, '\n')
}
