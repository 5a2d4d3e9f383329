package datagen

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/datagen/quickstart"
)

func recordOf(fieldType string) string {
	return `{"type":"record","name":"r","fields":[{"name":"f","type":` + fieldType + `}]}`
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestEachQuickstartMakesRecordsWithKeys(t *testing.T) {
	for _, name := range quickstart.Names() {
		var log bytes.Buffer
		worker := connectortest.Source{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))}
		runTo(t, &worker, 20, "quickstart="+name, "random.seed=1")
		q, _ := quickstart.Named(name)
		for _, r := range worker.Records {
			if field, _ := r.Value.Get(q.KeyField); r.Key.IsNull() || !r.Key.Equal(field) || !r.Key.Schema().Equal(field.Schema()) {
				t.Fatalf("%s: the key is not the field %s", name, q.KeyField)
			}
		}
		if log.Len() > 0 {
			t.Errorf("%s: %s", name, &log)
		}
	}
}

func TestKeys(t *testing.T) {
	var builtIn, keyed connectortest.Source
	runTo(t, &builtIn, 1, "schema.filename=users_schema.avro")
	if r := builtIn.Records[0]; r.Value.Schema().Name() != "ksql.users" || !r.Key.IsNull() || !r.Key.Schema().Equal(connect.Primitive(connect.String, true)) {
		t.Error("without schema.keyfield, the key is not a null string")
	}
	runTo(t, &keyed, 1, "schema.keyfield=f", "schema.string="+recordOf(`{"type":"int","logicalType":"date"},"default":3`))
	if s := keyed.Records[0].Key.Schema(); !s.Equal(connect.MustSchema(connect.LogicalSpec(connect.Date))) {
		t.Errorf("the key's schema is %+v", s.Spec())
	}
}

func TestValidationNamesTheMistake(t *testing.T) {
	for want, settings := range map[string][]string{
		"must be set":         nil,
		"quickstart":          {"quickstart=unknown"},
		`no field "id"`:       {"quickstart=users", "schema.keyfield=id"},
		"schema.string":       {"schema.string={"},
		"that of a record":    {`schema.string="int"`},
		"recursive":           {"schema.string=" + recordOf(`["null","r"]`)},
		"field f: odds":       {"schema.string=" + recordOf(`{"type":"boolean","arg.properties":{"odds":2}}`)},
		"must be json or bin": {"schema.string=" + recordOf(`{"type":"int","arg.properties":{"options":{"file":"x"}}}`)},
	} {
		_, c := connectortest.Configure(t, Plugins(), "DatagenConnector", properties(settings...))
		if err := c.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", settings, err, want)
		}
	}
}

func optionsIn(kind, path, encoding string) string {
	return recordOf(`{"type":"` + kind + `","arg.properties":{"options":{"file":"` + path + `","encoding":"` + encoding + `"}}}`)
}

func TestOptionsFiles(t *testing.T) {
	for _, schema := range []string{
		optionsIn("string", writeFile(t, "\"a\"\n\"bc\"\n"), "json"),
		optionsIn("bytes", writeFile(t, "\uFEFF\"a\" \"bc\""), "json"),
		optionsIn("string", writeFile(t, "\x02a\x04bc"), "binary"),
	} {
		var worker connectortest.Source
		runTo(t, &worker, 20, "schema.string="+schema, "random.seed=1")
		seen := map[string]bool{}
		for _, r := range worker.Records {
			seen[r.Value.Elements()[0].Text()] = true
		}
		if len(seen) != 2 || !seen["a"] || !seen["bc"] {
			t.Errorf("%s gave %v", schema, seen)
		}
	}
}

func TestErrorsAndWarningsDoNotRepeatAFile(t *testing.T) {
	const secret = "hunter2"
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	named := func(fieldType string) string { return strings.Replace(recordOf(fieldType), `"f"`, `"`+secret+`"`, 1) }
	for _, c := range []struct{ setting, want string }{
		{setting: "schema.filename=" + writeFile(t, "password="+secret), want: "usable Avro schema"},
		{setting: "schema.filename=" + writeFile(t, `{"type":"`+secret+`"}`), want: "usable Avro schema"},
		{setting: "schema.filename=" + writeFile(t, named(`"null"`)), want: "usable Avro schema"},
		{setting: "schema.filename=" + writeFile(t, named(`{"type":"string","arg.properties":{"regex":"(`+secret+`"}}`)), want: "field #1: regex"},
		{setting: "schema.filename=" + writeFile(t, named(`{"type":"int","arg.properties":{"options":["`+secret+`"]}}`)), want: "option 1"},
		{setting: "schema.filename=" + writeFile(t, named(`{"type":"int","arg.properties":{"`+secret+`":1}}`)), want: "unknown annotation"},
		{setting: "schema.filename=" + writeFile(t, optionsIn("int", filepath.Join(t.TempDir(), secret), "json")), want: "no such file"},
		{setting: "schema.filename=" + writeFile(t, strings.Repeat(" ", maxFileSize+1)), want: "larger than 4 MiB"},
		{setting: "schema.filename=" + pipe, want: "not a regular file"},
		{setting: "schema.string=" + optionsIn("int", writeFile(t, `1 "`+secret+`"`), "json"), want: "option 2"},
		{setting: "schema.string=" + optionsIn("string", writeFile(t, secret), "binary"), want: "option 1"},
		{setting: "schema.string=" + optionsIn("string", pipe, "json"), want: "not a regular file"},
	} {
		var shown bytes.Buffer
		worker := connectortest.Source{Logger: slog.New(slog.NewTextHandler(&shown, nil))}
		if _, err := open(t, &worker, c.setting); connect.IsFatal(err) {
			shown.WriteString(err.Error())
		}
		if !strings.Contains(shown.String(), c.want) || strings.Contains(shown.String(), secret) {
			t.Errorf("%s: got %q, want %q", c.setting, &shown, c.want)
		}
	}
}

func FuzzSchema(f *testing.F) {
	for _, file := range []string{"testdata/annotations.avsc", "testdata/iterations.avsc"} {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Add(recordOf(`{"type":"string","arg.properties":{"regex":"(a|[^b]+){2,}<1-20>","length":9}}`))
	f.Add(optionsIn("string", "x", "binary"))
	f.Fuzz(func(t *testing.T, text string) {
		c := connector{schemaText: text}
		m, err := c.load(func(string) ([]byte, error) { return []byte("\x02a"), nil })
		if err != nil {
			return
		}
		s := source{model: m}
		for range 3 {
			if m.next(&s.record, &s.random) == nil && s.record.Value.Type() != connect.Struct {
				t.Fatalf("the value is a %v", s.record.Value.Type())
			}
		}
	})
}
