package compat

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

var generatedSchemas = flag.Int("generated-schemas", 0, "generated schemas of each format whose printed texts are parsed too")

// definition is a schema in a request or response of the registry.
type definition struct {
	Type       string `json:"schemaType,omitempty"`
	Text       string `json:"schema"`
	References []struct {
		Name    string `json:"name"`
		Subject string `json:"subject"`
		Version int    `json:"version"`
	} `json:"references,omitempty"`
}

type namedText struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// printed is a text of the registry. A parser is a program that reads one per line as JSON, and
// writes a line for each: "ok" or its error.
type printed struct {
	// Files ends with the text. Before it are those that it refers to, dependencies first.
	Files      []namedText `json:"files"`
	Serialized bool        `json:"serialized"`

	place string
	// input is the index of the Avro text that was registered, or -1. Avro libraries differ in what
	// they accept, and one that refuses the input need not accept what is printed for it.
	input int
}

// printedTexts holds the texts by schema type.
type printedTexts map[string][]printed

func fetchDefinition(t *testing.T, registry *kit.Service, path, format string) (d definition) {
	t.Helper()
	noError(t, json.Unmarshal([]byte(succeed(t, registry, "GET "+path+"?deleted=true&format="+format, "", "")), &d))
	return d
}

// appendFiles appends a schema under a name, after those that it refers to and files lacks.
func appendFiles(t *testing.T, registry *kit.Service, files []namedText, name string, d definition, format string) []namedText {
	t.Helper()
	for _, r := range d.References {
		if !slices.ContainsFunc(files, func(f namedText) bool { return f.Name == r.Name }) {
			path := fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(r.Subject), r.Version)
			files = appendFiles(t, registry, files, r.Name, fetchDefinition(t, registry, path, format), format)
		}
	}
	return append(files, namedText{Name: name, Text: d.Text})
}

// addForms adds each form in which the registry serves the schema at a path.
func (p printedTexts) addForms(t *testing.T, registry *kit.Service, place, path string, input int) {
	t.Helper()
	stored := fetchDefinition(t, registry, path, "")
	schemaType := cmp.Or(stored.Type, "AVRO")
	forms := []printed{{Files: appendFiles(t, registry, nil, "subject.proto", stored, ""), place: place + ", stored", input: input}}
	if schemaType == "AVRO" {
		resolved := namedText{Text: fetchDefinition(t, registry, path, "resolved").Text}
		forms = append(forms, printed{Files: []namedText{resolved}, place: place + ", resolved", input: input})
	} else {
		files := appendFiles(t, registry, nil, "subject.proto", fetchDefinition(t, registry, path, "serialized"), "serialized")
		forms = append(forms, printed{Files: files, Serialized: true, place: place + ", serialized", input: input})
	}
	p[schemaType] = append(p[schemaType], forms...)
}

// addRegistered registers a schema with and without normalization, and adds the forms of both.
func (p printedTexts) addRegistered(t *testing.T, registry *kit.Service, place string, d definition) {
	t.Helper()
	input := -1
	if cmp.Or(d.Type, "AVRO") == "AVRO" {
		input = len(p["AVRO"])
		p["AVRO"] = append(p["AVRO"], printed{Files: appendFiles(t, registry, nil, "", d, ""), place: place + ", input", input: input})
	}
	body, err := json.Marshal(d)
	noError(t, err)
	for _, normalize := range []string{"false", "true"} {
		subject := fmt.Sprintf("/subjects/printed-%d-%d", len(p["AVRO"]), len(p["PROTOBUF"]))
		succeed(t, registry, "POST "+subject+"/versions?normalize="+normalize, "", string(body))
		p.addForms(t, registry, place+", normalize="+normalize, subject+"/versions/1", input)
	}
}

// addRecorded adds the schemas that the recording of the Java client registers in the default context.
func (p printedTexts) addRecorded(t *testing.T, registry *kit.Service, format string) {
	var registrations []exchange
	seen := map[string]bool{}
	for _, e := range readExchanges(t, format) {
		if e.method == "GET" {
			continue
		}
		status, _ := e.send(t, registry)
		if status == 200 && e.method == "POST" && strings.HasPrefix(e.path, "/subjects/") && strings.Contains(e.path, "/versions") && !seen[e.body] {
			registrations = append(registrations, e)
			seen[e.body] = true
		}
	}
	for _, e := range registrations {
		var d definition
		noError(t, json.Unmarshal([]byte(e.body), &d))
		p.addRegistered(t, registry, e.place, d)
	}
}

// addReleased adds the schemas of a topic that release 0.2 wrote, with its normal form of Avro.
func (p printedTexts) addReleased(t *testing.T, cluster registries) {
	const topic = "released"
	text, err := os.ReadFile("testdata/schemas_e911f70.txt")
	noError(t, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.bootstrap), kgo.DefaultProduceTopic(topic))
	noError(t, err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, topic)
	noError(t, err)
	var records []*kgo.Record
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		records = append(records, kgo.KeyStringRecord(key, value))
	}
	noError(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	registry := cluster.start(t, topic)
	for _, r := range records {
		var version struct {
			Subject     string
			Version, ID int
		}
		noError(t, json.Unmarshal(r.Value, &version))
		place := fmt.Sprintf("release 0.2's %s, version %d", version.Subject, version.Version)
		p.addForms(t, registry, place, fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(version.Subject), version.Version), -1)
		p.addForms(t, registry, place+", by id", fmt.Sprint("/schemas/ids/", version.ID), -1)
	}
}

// addGenerated adds schemas from the seeded generators in the tests of package schemas.
func (p printedTexts) addGenerated(t *testing.T, registry *kit.Service, count int) {
	dir := t.TempDir()
	generate := exec.Command("go", "test", "-vet=off", "-run", "^Test(AvroAgreesWithJava|GeneratedProtobufTextIsStable)$", ".",
		"-write-avro-pairs", filepath.Join(dir, "AVRO"), "-write-protobuf", filepath.Join(dir, "PROTOBUF"))
	generate.Dir = "../../internal/formats/schemas"
	if out, err := generate.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, schemaType := range []string{"AVRO", "PROTOBUF"} {
		text, err := os.ReadFile(filepath.Join(dir, schemaType))
		noError(t, err)
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		for i, line := range lines[:min(count, len(lines))] {
			schema, _, _ := strings.Cut(line, "\t")
			p.addRegistered(t, registry, fmt.Sprint("generated schema ", i), definition{Type: schemaType, Text: schema})
		}
	}
}

// refusedByProtoc returns the scenarios whose stored text protoc refuses, with a part of its error.
// The Java client sends these texts and cannot use the spelling that protoc needs, so the registry
// keeps Java's. Their descriptors must compile all the same.
func refusedByProtoc() map[string]string {
	const entry, features = "map_entry should not be set explicitly", "Features are only valid under editions"
	return map[string]string{
		"maps among nested types": entry, "nested message indexes": entry,
		"edition file features": features, "edition field features": features,
	}
}

// knownRefusal returns the scenario in refusedByProtoc that explains a parser's error, or "".
func (p printed) knownRefusal(result string) string {
	for scenario, reason := range refusedByProtoc() {
		if !p.Serialized && strings.Contains(p.place, "("+scenario+")") && strings.Contains(result, reason) {
			return scenario
		}
	}
	return ""
}

// checkParser gives texts to a parser, and then one that it must refuse. It returns the scenarios
// of the known refusals that occurred.
func checkParser(t *testing.T, command []string, texts []printed) map[string]bool {
	var input bytes.Buffer
	for _, text := range append(slices.Clip(texts), printed{Files: []namedText{{Name: "broken.proto", Text: `"Undeclared"`}}}) {
		noError(t, json.NewEncoder(&input).Encode(text))
	}
	ctx, cancel := context.WithTimeout(t.Context(), workloadLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin = &input
	out, err := kit.Run(cmd)
	results := strings.Split(strings.TrimSpace(out.Stdout), "\n")
	if err != nil || out.Exit != 0 || len(results) != len(texts)+1 || results[len(texts)] == "ok" {
		t.Fatalf("%d results for %d texts, the last %q; exit code %d, %v\n%s", len(results), len(texts)+1, results[len(results)-1], out.Exit, err, out.Stderr)
	}
	parsed := 0
	excused := 0
	known := map[string]bool{}
	for i, text := range texts {
		switch {
		case results[i] == "ok":
			parsed++
		case text.input == i:
			excused++
			t.Logf("%s: %s", text.place, results[i])
		case text.input >= 0 && results[text.input] != "ok":
			excused++
		case text.knownRefusal(results[i]) != "":
			excused++
			known[text.knownRefusal(results[i])] = true
		default:
			t.Errorf("%s: %s\n%s", text.place, results[i], text.Files[len(text.Files)-1].Text)
		}
	}
	t.Logf("%d texts parsed; %d belong to inputs that the parser refuses", parsed, excused)
	if parsed < 100 || excused > parsed/5 {
		t.Error("too few texts were checked")
	}
	return known
}

// TestSerializersCanParsePrintedSchemas gives each form in which the registry prints Avro and
// Protobuf schemas to the parsers that clients in other languages use.
func TestSerializersCanParsePrintedSchemas(t *testing.T) {
	apache, err := kit.InstallApache()
	noError(t, err)
	javaAvro, err := kit.InstallJavaAvro()
	noError(t, err)
	python, err := kit.InstallPythonSchemaParsers()
	noError(t, err)
	nodeModules, err := kit.InstallAvsc()
	noError(t, err)
	t.Setenv("NODE_PATH", nodeModules)
	cluster := startRegistries(t)
	texts := printedTexts{}
	for _, format := range []string{"avro", "protobuf"} {
		texts.addRecorded(t, cluster.start(t, format), format)
	}
	texts.addReleased(t, cluster)
	if *generatedSchemas > 0 {
		texts.addGenerated(t, cluster.start(t, "generated"), *generatedSchemas)
	}
	classPath := javaAvro + string(os.PathListSeparator) + apache.ClassPath()
	for _, parser := range []struct {
		name, schemaType string
		command          []string
	}{
		{"Java", "AVRO", []string{"java", "-XX:TieredStopAtLevel=1", "-cp", classPath, "java/ParseAvro.java"}},
		{"Python", "AVRO", []string{python, "python/parse_avro.py"}},
		{"avsc", "AVRO", []string{"node", "node/parse_avro.js"}},
		{"protoc", "PROTOBUF", []string{python, "python/parse_protobuf.py", "testdata/imports"}},
	} {
		t.Run(parser.name, func(t *testing.T) {
			t.Parallel()
			known := checkParser(t, parser.command, texts[parser.schemaType])
			if parser.schemaType == "PROTOBUF" && len(known) != len(refusedByProtoc()) {
				t.Errorf("refusedByProtoc is out of date: only %v were refused", known)
			}
		})
	}
}
