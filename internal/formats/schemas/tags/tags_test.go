package tags_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/tags"
)

func stored(t *testing.T, format schemas.Type, text string) string {
	t.Helper()
	s, err := schemas.Parse(format, text, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s.Text()
}

// found returns sorted lines of "r" or "f", the path and the tags.
func found(t *testing.T, format schemas.Type, text string) (lines []string) {
	t.Helper()
	all, err := tags.Find(format, stored(t, format, text))
	if err != nil {
		t.Fatal(err)
	}
	for _, tagged := range all {
		lines = append(lines, fmt.Sprintf("%c %s %s", tagged.Entity.Kind[3], tagged.Entity.Path, strings.Join(tagged.Tags, ",")))
	}
	slices.Sort(lines)
	return lines
}

// edit makes a change that is written as a line of found after + or -.
func edit(format schemas.Type, text, change string) (string, error) {
	words := strings.SplitN(change, " ", 3)
	kind := map[byte]tags.Kind{'r': tags.Record, 'f': tags.Field}[change[1]]
	tagged := []tags.Tagged{{Entity: tags.Entity{Path: words[1], Kind: kind}, Tags: strings.Split(words[2], ",")}}
	if change[0] == '+' {
		return tags.Edit(format, text, tagged, nil)
	}
	return tags.Edit(format, text, nil, tagged)
}

// The file has the responses of Confluent's registry 8.5 to findTags, before and after each edit.
func TestPathsAndEditsAreThoseOfConfluent(t *testing.T) {
	data, err := os.ReadFile("testdata/confluent.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data) {
		var c struct {
			Name, Schema string
			Type         schemas.Type
			Found        []string
			Edits        []struct {
				Edit    string
				Refused bool
				Found   []string
			}
		}
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		same := slices.Equal[[]string]
		// Confluent misses the tags below $defs in draft-07, and in 2020-12 it lists those below
		// definitions a second time, below a $defs that the schema does not have.
		if c.Name == "no type, draft-07" || c.Name == "objects, 2020-12" {
			same = func(a, b []string) bool { return slices.Equal(outsideDefs(a), outsideDefs(b)) }
		}
		if got := found(t, c.Type, c.Schema); !same(got, c.Found) {
			t.Errorf("%s: got %q, want %q", c.Name, got, c.Found)
			continue
		}
		for _, e := range c.Edits {
			text, err := edit(c.Type, stored(t, c.Type, c.Schema), e.Edit)
			if (err != nil) != e.Refused {
				t.Errorf("%s, %s: got the error %v", c.Name, e.Edit, err)
			} else if err == nil && !same(found(t, c.Type, text), e.Found) {
				t.Errorf("%s, %s: got %q, want %q", c.Name, e.Edit, found(t, c.Type, text), e.Found)
			}
		}
	}
}

func outsideDefs(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.Contains(line, ".$defs.") })
}

const proto = `syntax = "proto3"; import "confluent/meta.proto"; message M { option deprecated = true;
	int32 a = 1 [json_name = "x", (confluent.field_meta) = { doc: "d", params: { key: "k", value: "v" } }]; int32 b = 2; }`

func TestAddingAndRemovingATagLeavesTheSchemaAsItWas(t *testing.T) {
	const tag = "a\"]; \\ \n é</"
	for _, c := range []struct {
		format       schemas.Type
		text, entity string
	}{
		{format: schemas.Protobuf, text: proto, entity: "f M.a "},
		{format: schemas.Protobuf, text: proto, entity: "f M.b "},
		{format: schemas.Protobuf, text: proto, entity: "r M "},
		{format: schemas.Avro, text: `{"type":"record","name":"a.R","fields":[{"name":"x","type":{"type":"record","name":"b.S","fields":[]},"p":1.50}]}`, entity: "r b.S "},
		{format: schemas.JSON, text: `{"properties":{"a":{"maximum":1e400},"b":true}}`, entity: "f object.a "},
	} {
		before := stored(t, c.format, c.text)
		tagged, err := edit(c.format, before, "+"+c.entity+tag)
		if err != nil || !slices.Equal(found(t, c.format, tagged), []string{c.entity + tag}) {
			t.Fatalf("%s: got %s, %v", c.entity, tagged, err)
		}
		after, err := edit(c.format, stored(t, c.format, tagged), "-"+c.entity+tag)
		if err != nil || stored(t, c.format, after) != before {
			t.Errorf("%s became %s, %v", before, after, err)
		}
	}
}

func TestPathsOfASchemaHaveALimit(t *testing.T) {
	var properties []string
	for i := range 2000 {
		properties = append(properties, fmt.Sprintf(`"p%d":{}`, i))
	}
	text := `{"properties":{"` + strings.Repeat("x", 100_000) + `":{"properties":{` + strings.Join(properties, ",") + `}}}}`
	if _, err := tags.Find(schemas.JSON, text); err == nil || !strings.Contains(err.Error(), "paths") {
		t.Errorf("got %v", err)
	}
}

// A tag that has been added to any text is found in the result.
func FuzzEdit(f *testing.F) {
	f.Add(proto, "M.a")
	f.Add(`{"type":"record","name":"R","fields":[{"name":"a","type":["null",{"type":"map"}]}]}`, "R.a")
	f.Add(`{"type":["object","array"],"if":{},"oneOf":[true,{}],"properties":{"a":{"not":1}}}`, "object.a")
	f.Fuzz(func(t *testing.T, text, path string) {
		for _, format := range []schemas.Type{schemas.Avro, schemas.JSON, schemas.Protobuf} {
			s, err := schemas.ParseStored(format, text, nil)
			if err != nil {
				continue
			}
			edited, err := tags.Edit(format, s.Text(), []tags.Tagged{{Entity: tags.Entity{Path: path, Kind: tags.Field}, Tags: []string{"new"}}}, nil)
			if err != nil {
				continue
			}
			all, err := tags.Find(format, edited)
			if err != nil || !slices.ContainsFunc(all, func(tagged tags.Tagged) bool { return slices.Contains(tagged.Tags, "new") }) {
				t.Errorf("%s has the tags %v (%v)", edited, all, err)
			}
		}
	})
}
