package generated

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"barnabas/test/connect/debezium"
	"barnabas/test/connect/generated/script"
)

// comparison holds the events of both tasks for one script.
type comparison struct {
	kind         string // of the server
	ours, theirs []debezium.Event
	columns      recorder
	failure      error // has ended theirs early
	// config is that of both tasks, and selectValue has the server compute an expression.
	config      map[string]string
	selectValue func(expression string) string
	// retyped has the values that migrations on PostgreSQL have converted to text.
	retyped []string
	ddl     []string
}

// difference is a part of an event that Barnabas and Debezium write differently.
type difference struct {
	*comparison
	index int // of the event
	op    any
	// path leads from the event to the part. A struct's fields are members of its schema, by name.
	path         []string
	ours, theirs any
	// column is the column that the part belongs to, if any, and schema is its schema in Barnabas.
	column string
	schema any
	// definitions has a line for each definition that the column has in the script.
	definitions string
}

func payload(v *debezium.Typed) any {
	if v == nil {
		return nil
	}
	return v.Payload
}

// at follows a path of member names. It returns nil if there is no such member.
func at(v any, path ...string) any {
	for _, name := range path {
		members, _ := v.(map[string]any)
		v = members[name]
	}
	return v
}

// tree returns all of an event that does not depend on the clock or on the run.
func tree(e debezium.Event) map[string]any {
	out := map[string]any{"topic": e.Topic}
	add := func(name string, v *debezium.Typed) {
		if v != nil {
			out[name] = map[string]any{"schema": byName(v.Schema), "payload": v.Payload}
		}
	}
	add("key", e.Key)
	add("value", e.Value)
	for _, h := range e.Headers {
		if h.Name != "__debezium.context.runId" {
			add(h.Name, h.Value)
		}
	}
	value, _ := payload(e.Value).(map[string]any)
	source, _ := value["source"].(map[string]any)
	for _, name := range []string{"ts_ms", "ts_us", "ts_ns"} {
		delete(value, name)
		delete(source, name)
	}
	delete(source, "sequence") // starts with the last commit that the task has read since its start
	if value["op"] == "r" {    // the snapshots are taken one after the other
		delete(source, "lsn")
		delete(source, "txId")
	}
	return out
}

// byName returns a schema in which the fields of structs are members, and "order" lists their names.
func byName(schema any) any {
	members, _ := schema.(map[string]any)
	fields, isStruct := members["fields"].([]any)
	if !isStruct {
		return schema
	}
	named := map[string]any{}
	var order []any
	for _, f := range fields {
		named[at(f, "field").(string)] = byName(f)
		order = append(order, at(f, "field"))
	}
	members = maps.Clone(members)
	members["fields"] = named
	members["order"] = order
	return members
}

// walk reports the smallest parts in which two trees differ.
func walk(path []string, ours, theirs any, report func(path []string, ours, theirs any)) {
	a, _ := ours.(map[string]any)
	b, _ := theirs.(map[string]any)
	if a == nil || b == nil {
		if !reflect.DeepEqual(ours, theirs) && !sameFloat(ours, theirs) {
			report(slices.Clone(path), ours, theirs)
		}
		return
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		walk(append(path, name), a[name], b[name], report)
	}
}

// sameFloat reports whether two numbers are spellings of one float, or two arrays differ only in that.
// Java does not always print the fewest digits.
func sameFloat(ours, theirs any) bool {
	if elements, isArray := ours.([]any); isArray {
		others, isArray := theirs.([]any)
		return isArray && slices.EqualFunc(elements, others, func(a, b any) bool { return reflect.DeepEqual(a, b) || sameFloat(a, b) })
	}
	a, _ := ours.(json.Number)
	b, _ := theirs.(json.Number)
	x, err := a.Float64()
	y, otherErr := b.Float64()
	return err == nil && otherErr == nil && x == y && strings.Contains(string(a), ".") && strings.Contains(string(b), ".")
}

// isOneFloat32 is sameFloat for a column of FLOAT32, or of an array of them.
func (d *difference) isOneFloat32() bool {
	same := func(a, b any) bool { return reflect.DeepEqual(a, b) || float32(number(a)) == float32(number(b)) }
	if at(d.schema, "items", "type") != "float" {
		return at(d.schema, "type") == "float" && same(d.ours, d.theirs)
	}
	a, _ := d.ours.([]any)
	b, _ := d.theirs.([]any)
	return len(a) > 0 && slices.EqualFunc(a, b, same)
}

// locate finds the column that a difference is in.
func (d *difference) locate(event map[string]any) {
	names := slices.DeleteFunc(slices.Clone(d.path), func(name string) bool { return name == "fields" })
	switch {
	case names[0] == "value" && len(names) > 3 && (names[2] == "before" || names[2] == "after"):
		d.column = names[3]
		d.schema = at(event, "value", "schema", "fields", "after", "fields", d.column)
	case names[0] != "value" && len(names) > 2:
		d.column = names[2]
		d.schema = at(event, names[0], "schema", "fields", d.column)
	}
}

func brief(v any) string {
	text, _ := json.Marshal(v) // it was decoded from JSON
	return fmt.Sprintf("%.100s", text)
}

// recorder is a dialect that notes each definition of each column. A script uses a name only once.
type recorder struct {
	script.Dialect
	definitions map[string][]script.Column
}

func (r recorder) note(t script.Table) {
	for _, c := range t.Columns {
		same := func(other script.Column) bool { return other.Type.SQL == c.Type.SQL && other.Default == c.Default }
		name := withoutBackticks(c.Name)
		if !slices.ContainsFunc(r.definitions[name], same) {
			r.definitions[name] = append(r.definitions[name], c)
		}
	}
}

func (r recorder) Create(t script.Table) []string {
	r.note(t)
	return r.Dialect.Create(t)
}

func (r recorder) Alter(m script.Migration) []string {
	r.note(m.After)
	return r.Dialect.Alter(m)
}

// describe returns the definitions of a column, a line each.
func (r recorder) describe(column string) (text string) {
	for _, c := range r.definitions[withoutBackticks(column)] {
		text += strings.TrimSuffix(strings.ReplaceAll(c.Type.SQL+" DEFAULT "+c.Default, "\n", `\n`), " DEFAULT ") + "\n"
	}
	return text
}

// sameKey ignores the zeros that Debezium's snapshot leaves out of a timestamp.
func sameKey(ours, theirs debezium.Event) bool {
	same := true
	walk(nil, payload(ours.Key), payload(theirs.Key), func(_ []string, a, b any) {
		same = same && strings.HasSuffix(fmt.Sprint(a), "Z") && withoutZeros(a) == withoutZeros(b)
	})
	return same
}

// alignRow moves the snapshot's row with the key of an event to the first of some events, and reports whether it had to.
func alignRow(e debezium.Event, events []debezium.Event) bool {
	i := slices.IndexFunc(events, func(other debezium.Event) bool {
		return other.Topic == e.Topic && at(payload(other.Value), "op") == "r" && sameKey(e, other)
	})
	if i <= 0 || events[0].Topic != e.Topic || at(payload(events[0].Value), "op") != "r" {
		return false
	}
	first := events[0].Value.Payload.(map[string]any)
	other := events[i].Value.Payload.(map[string]any)
	first["after"], other["after"] = other["after"], first["after"]
	events[0].Key, events[i].Key = events[i].Key, events[0].Key
	return true
}

// compareEvents reports the first difference of each kind in each column that no rule tolerates.
func compareEvents(t *testing.T, c comparison) script.Counts {
	counts := script.Counts{}
	reported := map[string]bool{}
	for i := range min(len(c.ours), len(c.theirs)) {
		if c.kind != "postgresql" && alignRow(c.ours[i], c.theirs[i:]) {
			counts[script.SnapshotOrder]++
		}
		ours := tree(c.ours[i])
		theirs := tree(c.theirs[i])
		op := at(ours, "value", "payload", "op")
		if other := at(theirs, "value", "payload", "op"); ours["topic"] != theirs["topic"] || op != other {
			t.Errorf("event %d is %v in %s, and in Debezium %v in %s", i, op, ours["topic"], other, theirs["topic"])
			return counts
		}
		walk(nil, ours, theirs, func(path []string, a, b any) {
			d := difference{comparison: &c, index: i, op: op, path: path, ours: a, theirs: b}
			d.locate(ours)
			d.definitions = c.columns.describe(d.column)
			if d.isOneFloat32() {
				return
			}
			if rule, found := tolerated(d); found {
				counts[rule]++
			} else if id := d.column + path[len(path)-1]; !reported[id] {
				reported[id] = true
				t.Errorf("event %d (%v) in %s: %s is %s, and in Debezium %s; %.400s", i, op, ours["topic"], strings.Join(path, "/"), brief(a), brief(b), strings.ReplaceAll(d.definitions, "\n", "; "))
			}
		})
	}
	if c.failure != nil {
		t.Errorf("Debezium has failed after %d of %d events: %.1500s", len(c.theirs), len(c.ours), c.failure)
	} else if len(c.ours) != len(c.theirs) {
		t.Errorf("got %d events, and from Debezium %d", len(c.ours), len(c.theirs))
	}
	return counts
}
