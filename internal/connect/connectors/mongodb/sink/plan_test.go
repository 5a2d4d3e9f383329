package sink

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/base/java/javadate"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/mongodb/sink/sinktest"
	"barnabas/internal/connect/convert/extjson"
)

const (
	setID      = "document.id.strategy=~processor.id.strategy."
	setModel   = "writemodel.strategy=~writemodel.strategy."
	setChain   = "post.processor.chain=~processor."
	setHandler = "change.data.capture.handler=~cdc."
	setMapper  = "namespace.mapper=~namespace.mapping.FieldPathNamespaceMapper"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func configure(t testing.TB, settings ...string) (*connector, error) {
	instance, result := connectortest.Configure(t, Plugins(), "MongoSinkConnector", sinktest.Case{Settings: settings}.Config("d"))
	return instance.(*connector), result.Err()
}

func newPlan(t testing.TB, settings ...string) *plan {
	t.Helper()
	c, err := configure(t, settings...)
	must(t, err)
	p, err := c.plan(sinktest.Topic)
	must(t, err)
	return p
}

func render(t testing.TB, mode extjson.Mode, d document) string {
	t.Helper()
	must(t, checkBSON(d, -maxDepth))
	text, err := extjson.Format{Mode: mode}.AppendDocument(nil, d)
	must(t, err)
	return string(text)
}

// translated returns the statements of a record, "nothing" or "rejected".
func translated(t testing.TB, p *plan, mode extjson.Mode, r connect.Record) string {
	t.Helper()
	d := draft{now: time.Unix(1_800_000_000, 0), ids: objectIDs{task: namedTask{}}}
	n, err := p.translate(&d, &r)
	if _, skipped := errors.AsType[skippedEvent](err); skipped || (err == nil && len(d.statements) == 0) {
		return "nothing"
	}
	if err != nil {
		return "rejected"
	}
	var lines []string
	for _, s := range d.statements {
		lines = append(lines, fmt.Sprint(s.verb, " ", n.collection, " ", render(t, mode, s.body)))
	}
	return sinktest.Normalize(strings.Join(lines, "; "))
}

func TestStatementsEqualThoseOfTheJavaConnector(t *testing.T) {
	recorded, err := os.ReadFile("testdata/java.txt")
	must(t, err)
	want := strings.Split(strings.TrimSpace(string(recorded)), "\n")
	var got []string
	for _, c := range sinktest.Cases() {
		p := newPlan(t, c.Settings...)
		for i, r := range c.Converted(t) {
			if len(got) < len(want) {
				want[len(got)] = c.Expected(want[len(got)])
			}
			got = append(got, fmt.Sprintf("%s %d: %s", c.Name, i, translated(t, p, extjson.Extended, r)))
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%d records, and %d are recorded", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			t.Errorf("got  %s\nJava %s", got[i], want[i])
		}
	}
}

// example is a record in the form of sinktest.Case, and its statements without spaces and quotes.
type example struct {
	settings     []string
	record, want string
}

func check(t *testing.T, examples []example) {
	t.Helper()
	for _, e := range examples {
		r := sinktest.Case{Records: []string{e.record}}.Converted(t)[0]
		got := translated(t, newPlan(t, e.settings...), extjson.Relaxed, r)
		got = strings.NewReplacer(`"`, "", ": ", ":", ", ", ",", " events ", " ").Replace(got)
		if got != e.want {
			t.Errorf("%v, %s:\n got %s\nwant %s", e.settings, e.record, got, e.want)
		}
	}
}

func TestContentNeverBecomesAnOperator(t *testing.T) {
	inKey := []string{setID + "ProvidedInKeyStrategy", "delete.on.null.values=true"}
	byFullKey := []string{setID + "FullKeyStrategy", setModel + "ReplaceOneBusinessKeyStrategy"}
	byPart := []string{setID + "PartialValueStrategy", "value.projection.type=allowlist", "value.projection.list=k.**", setModel + "DeleteOneBusinessKeyStrategy"}
	documents := []string{setHandler + "debezium.mongodb.MongoDbHandler"}
	check(t, []example{
		{settings: inKey, record: `{_id:{$ne:null}} | `, want: "rejected"},
		{settings: inKey, record: `{_id:{$ref:"c",$id:1}} | `, want: `delete {q:{_id:{$ref:c,$id:1}},limit:1}`},
		{settings: inKey, record: `{_id:{$ref:"c",$id:1,$ne:1}} | `, want: "rejected"},
		{settings: byPart, record: `{k:{a:/./}}`, want: `delete {q:{k.a:{$eq:{$regularExpression:{pattern:.,options:}}}},limit:1}`},
		{record: `{_id:{$gt:0}}`, want: "rejected"},
		{settings: byFullKey, record: `{$where:"true"} | {a:1}`, want: "rejected"},
		{settings: byFullKey, record: `{k:1} | {$inc:{a:1}}`, want: "rejected"},
		{settings: byPart, record: `{other:1}`, want: "rejected"},
		{settings: byPart, record: `{k:{a:{},b:1}}`, want: `delete {q:{k.a:{},k.b:1},limit:1}`},
		{settings: []string{setModel + "DeleteOneDefaultStrategy"}, record: `{} | {}`, want: "rejected"},
		{settings: []string{setHandler + "mongodb.ChangeStreamHandler"}, record: `{operationType:"delete",documentKey:{}}`, want: "rejected"},
		{settings: []string{setHandler + "debezium.rdbms.RdbmsHandler"}, record: `{op:"d",before:{a:{$exists:true}}}`, want: `delete {q:{a:{$eq:{$exists:true}}},limit:1}`},
		{settings: documents, record: `{id:"{$ne:1}"} | {op:"d"}`, want: "rejected"},
		{settings: documents, record: `{id:"1, other: 2"} | {op:"d"}`, want: "rejected"},
		{settings: documents, record: `{id:"1"} | {op:"u",patch:"{$rename:{a:'b'}}"}`, want: "rejected"},
	})
}

func TestRecordsCannotChooseTheServersOwnNamespaces(t *testing.T) {
	mapped := []string{setMapper, "namespace.mapper.value.database.field=d", "namespace.mapper.value.collection.field=c"}
	examples := []example{{settings: mapped, record: `{_id:1,d:"x",c:"y.z"}`, want: `update y.z {q:{_id:1},u:{_id:1,d:x,c:y.z},upsert:true}`}}
	for _, fields := range []string{`d:"Admin"`, `d:"local"`, `d:"a.b"`, `d:""`, `c:"system.js"`, `c:"$cmd"`, `c:"a\u0000"`, `c:"` + strings.Repeat("c", 254) + `"`} {
		examples = append(examples, example{settings: mapped, record: "{" + fields + "}", want: "rejected"})
	}
	check(t, examples)
}

func TestDataThatTheJavaConnectorLosesIsKept(t *testing.T) {
	stream := []string{setHandler + "mongodb.ChangeStreamHandler"}
	const update = `{operationType:"update",documentKey:{_id:1},fullDocument:null,updateDescription:`
	check(t, []example{
		{settings: []string{setID + "FullKeyStrategy"}, record: `{a:1}`, want: "rejected"},
		{settings: []string{setChain + "field.renaming.RenameByMapping", `field.renamer.mapping=[{oldName:"value.a",newName:"b"}]`},
			record: `{_id:1,a:1,b:2}`, want: `update {q:{_id:1},u:{_id:1,a:1,b:2},upsert:true}`},
		{settings: []string{setChain + "AllowListValueProjector", "value.projection.list=_id,a.**"},
			record: `{_id:1,a:[{b:1}],c:2}`, want: `update {q:{_id:1},u:{_id:1,a:[{b:1}]},upsert:true}`},
		{settings: stream, record: update + `{updatedFields:{"a.0":5},removedFields:[],truncatedArrays:[{field:"a",newSize:1}]}}`,
			want: `update {q:{_id:1},u:{$push:{a:{$each:[],$slice:1}}}}; update {q:{_id:1},u:{$set:{a.0:5}}}`},
		{settings: stream, record: update + `{updatedFields:{"a.b":5},disambiguatedPaths:{"a.b":["a.b"]}}}`, want: "rejected"},
		{settings: []string{setHandler + "debezium.rdbms.postgres.PostgresHandler"}, record: `{id:1} | {op:"u",after:{id:1,n:2,large:"__debezium_unavailable_value"}}`,
			want: `update {q:{_id:{id:1}},u:{$set:{n:2}},upsert:true}`},
		{settings: []string{setHandler + "debezium.mongodb.MongoDbHandler"}, record: `{id:"1"} | {op:"u",after:"{_id:1}"}`, want: `update {q:{_id:1},u:{_id:1},upsert:true}`},
		{settings: []string{setHandler + "debezium.mongodb.ChangeStreamHandler"},
			record: `{id:"1"} | {op:"u",after:null,updateDescription:{removedFields:["r"],updatedFields:"{a:1}",truncatedArrays:null}}`,
			want:   `update {q:{_id:1},u:{$set:{a:1},$unset:{r:}}}`},
		{settings: []string{setHandler + "qlik.rdbms.RdbmsHandler"}, record: `{id:1} | {operation:"UPDATE",data:{v:1},beforeData:null}`,
			want: `update {q:{_id:{id:1}},u:{$set:{v:1}},upsert:true}`},
	})
}

func TestNullIsNotReplacedByADefault(t *testing.T) {
	field := connect.MustSchema(connect.SchemaSpec{Type: connect.Int32, Optional: true, Default: connect.Int32Value(7)})
	row := connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Fields: []connect.Field{{Name: "n", Schema: field}}})
	d, err := new(converter).convert(connect.StructValue(row, []connect.Value{{}}))
	must(t, err)
	if got := render(t, extjson.Relaxed, d); got != `{"n": null}` {
		t.Error(got)
	}
}

func TestRandomUUIDs(t *testing.T) {
	for format, pattern := range map[string]string{"String": `"_id": "[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f-]{21}"`, "Binary": `"base64": "[\w+/]{22}==", "subType": "04"`} {
		p := newPlan(t, setID+"UuidStrategy", "document.id.strategy.uuid.format="+format)
		r := sinktest.Case{Records: []string{"{}"}}.Converted(t)[0]
		if got := translated(t, p, extjson.Extended, r); !regexp.MustCompile(pattern).MatchString(got) || got == translated(t, p, extjson.Extended, r) {
			t.Error(got)
		}
	}
}

func TestDocumentsThatWouldFailAWholeCommandAreRejected(t *testing.T) {
	deep := connect.MapValue(nil, nil)
	for range maxDepth {
		deep = connect.MapValue(nil, []connect.Value{connect.StringValue("a"), deep})
	}
	large := connect.MapValue(nil, []connect.Value{connect.StringValue("a"), connect.BytesValue(make([]byte, maxStatementBytes))})
	deepText := connect.StringValue(strings.Repeat("{a:", maxDepth) + "{}" + strings.Repeat("}", maxDepth))
	damaged := connect.BytesValue([]byte("\x0d\x00\x00\x00\x03a\x00\x06\x00\x00\x00\x00\x00"))
	for i, v := range []connect.Value{deep, large, deepText, damaged} {
		if got := translated(t, newPlan(t), extjson.Relaxed, connectortest.Record("t", 0, 0, connect.Value{}, v)); got != "rejected" {
			t.Errorf("value %d: %.100s", i, got)
		}
	}
}

func TestTranslationDoesNotAllocate(t *testing.T) {
	for _, c := range sinktest.Cases()[:2] {
		p := newPlan(t)
		r := sinktest.Case{Values: c.Values, Records: c.Records[1:2]}.Converted(t)[0]
		r.Value = connect.MapValue(nil, []connect.Value{connect.StringValue("inner"), r.Value})
		d := draft{ids: objectIDs{task: namedTask{}}}
		allocations := testing.AllocsPerRun(10, func() {
			_, err := p.translate(&d, &r)
			must(t, err)
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations for a record", c.Name, allocations)
		}
	}
}

func FuzzBSONValue(f *testing.F) {
	var plans []*plan
	for _, c := range sinktest.Cases() {
		if c.Name == "bytes" || strings.Contains(strings.Join(c.Settings, ""), "cdc.") || c.Name == "mapping" || c.Name == "series_converted" {
			plans = append(plans, newPlan(f, c.Settings...))
			if seed, err := extjson.ParseDocument(nil, c.Records[0][strings.LastIndex(c.Records[0], "|")+1:]); err == nil {
				f.Add(seed)
			}
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r := connectortest.Record("t", 0, 0, connect.StringValue(`{id:"1",k:1}`), connect.BytesValue(b))
		d := draft{ids: objectIDs{task: namedTask{}}}
		for _, p := range plans {
			if _, err := p.translate(&d, &r); err != nil {
				continue
			}
			for _, s := range d.statements {
				must(t, errors.Join(checkBSON(s.body, -maxDepth), bson.Raw(s.body).Validate()))
			}
		}
	})
}

func FuzzDateFormat(f *testing.F) {
	f.Add(defaultDateFormat, "2024-02-29T12:34:56.789+01:00")
	f.Add("EEE d MMM yy h a z''", "Thu 29 Feb 24 1 PM UTC'")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		format, err := javadate.NewFormatter(pattern)
		if err != nil {
			return
		}
		if _, ok := format.Parse(text); ok && !strings.ContainsAny(text, "0123456789") {
			t.Errorf("%q is a date by %q", text, pattern)
		}
	})
}

func TestDamagedBSONIsRejectedOrReadable(t *testing.T) {
	cases := sinktest.Cases()
	whole := cases[slices.IndexFunc(cases, func(c sinktest.Case) bool { return c.Values == sinktest.BSON })].Bytes(t)[0][1]
	p := newPlan(t, setChain+"NullFieldValueRemover")
	d := draft{ids: objectIDs{task: namedTask{}}}
	for at := range whole {
		for _, b := range []byte{0, 1, 3, 5, 15, 0x7f, 0xff, whole[at] + 1, whole[at] - 1} {
			damaged := slices.Clone(whole)
			damaged[at] = b
			r := connectortest.Record("t", 0, 0, connect.Value{}, connect.BytesValue(damaged))
			if _, err := p.translate(&d, &r); err != nil {
				continue
			}
			if err := bson.Raw(damaged).Validate(); err != nil {
				t.Errorf("byte %d set to %d is accepted: %v", at, b, err)
			}
		}
	}
}
