package iceberg

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/connect/drivers/parquet"
)

type object = map[string]any

const mainBranch = "main"

// metadata is the part of a table's metadata that the sink reads.
type metadata struct {
	FormatVersion      int               `json:"format-version"`
	UUID               string            `json:"table-uuid"`
	Location           string            `json:"location"`
	LastSequenceNumber int64             `json:"last-sequence-number"`
	LastColumnID       int               `json:"last-column-id"`
	LastPartitionID    int               `json:"last-partition-id"`
	CurrentSchemaID    int               `json:"current-schema-id"`
	Schemas            []schemaJSON      `json:"schemas"`
	DefaultSpecID      int               `json:"default-spec-id"`
	Specs              []spec            `json:"partition-specs"`
	Properties         map[string]string `json:"properties"`
	CurrentSnapshotID  int64             `json:"current-snapshot-id"`
	Snapshots          []snapshot        `json:"snapshots"`
	Refs               map[string]ref    `json:"refs"`
}

type schemaJSON struct {
	Type        string          `json:"type"`
	ID          int             `json:"schema-id"`
	Identifiers []int           `json:"identifier-field-ids,omitempty"`
	Fields      json.RawMessage `json:"fields"`
}

type spec struct {
	ID     int         `json:"spec-id"`
	Fields []specField `json:"fields"`
}

type specField struct {
	Source    int    `json:"source-id"`
	ID        int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

type snapshot struct {
	ID             int64           `json:"snapshot-id"`
	Parent         *int64          `json:"parent-snapshot-id,omitempty"`
	SequenceNumber int64           `json:"sequence-number"`
	TimestampMs    int64           `json:"timestamp-ms"`
	ManifestList   string          `json:"manifest-list"`
	Summary        json.RawMessage `json:"summary"`
	SchemaID       int             `json:"schema-id"`
}

type ref struct {
	Snapshot         int64  `json:"snapshot-id"`
	Type             string `json:"type"`
	MinSnapshots     *int64 `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMs *int64 `json:"max-snapshot-age-ms,omitempty"`
	MaxAgeMs         *int64 `json:"max-ref-age-ms,omitempty"`
}

// trim drops the history, which may be long, and adds the main branch where it is only implied.
func (m *metadata) trim() {
	if _, found := m.Refs[mainBranch]; !found && m.snapshot(m.CurrentSnapshotID) != nil {
		refs := map[string]ref{mainBranch: {Snapshot: m.CurrentSnapshotID, Type: "branch"}}
		maps.Copy(refs, m.Refs)
		m.Refs = refs
	}
	heads := map[int64]bool{}
	for _, r := range m.Refs {
		heads[r.Snapshot] = true
	}
	m.Snapshots = slices.Clone(slices.DeleteFunc(m.Snapshots, func(s snapshot) bool { return !heads[s.ID] }))
}

func (m *metadata) snapshot(id int64) *snapshot {
	if i := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return s.ID == id }); i >= 0 {
		return &m.Snapshots[i]
	}
	return nil
}

// unpartitioned returns the id of a partition spec without fields, or -1.
func (m *metadata) unpartitioned() int {
	if i := slices.IndexFunc(m.Specs, func(s spec) bool { return len(s.Fields) == 0 }); i >= 0 {
		return m.Specs[i].ID
	}
	return -1
}

// schema is a table's schema.
type schema struct {
	id          int
	identifiers []int
	fields      []parquet.Field
	source      json.RawMessage // the fields as the catalog has sent them
	// extras holds, by field id, the attributes that evolution only passes on, such as "doc".
	extras map[int]map[string]json.RawMessage
}

func (m *metadata) currentSchema() (*schema, error) {
	i := slices.IndexFunc(m.Schemas, func(s schemaJSON) bool { return s.ID == m.CurrentSchemaID })
	if i < 0 {
		return nil, fmt.Errorf("the metadata lacks the current schema %d", m.CurrentSchemaID)
	}
	s := &schema{id: m.CurrentSchemaID, identifiers: m.Schemas[i].Identifiers, extras: map[int]map[string]json.RawMessage{}}
	s.source = m.Schemas[i].Fields
	var err error
	s.fields, err = s.parseFields(s.source, 0)
	return s, err
}

func (s *schema) parseFields(text json.RawMessage, depth int) ([]parquet.Field, error) {
	var attributes []map[string]json.RawMessage
	var known []struct {
		ID       int
		Name     string
		Required bool
	}
	if json.Unmarshal(text, &attributes) != nil || json.Unmarshal(text, &known) != nil {
		return nil, fmt.Errorf("the fields %.100q are malformed", text)
	}
	fields := make([]parquet.Field, len(known))
	for i, f := range known {
		fields[i] = parquet.Field{ID: f.ID, Name: f.Name, Optional: !f.Required}
		if err := s.parseType(&fields[i], attributes[i]["type"], depth); err != nil {
			return nil, err
		}
		for _, name := range []string{"id", "name", "required", "type"} {
			delete(attributes[i], name)
		}
		if len(attributes[i]) > 0 {
			s.extras[f.ID] = attributes[i]
		}
	}
	return fields, nil
}

func (s *schema) parseType(f *parquet.Field, text json.RawMessage, depth int) (err error) {
	var name string
	if json.Unmarshal(text, &name) == nil && parsePrimitive(f, name) {
		return nil
	}
	var t struct {
		Type                        string
		Fields, Element, Key, Value json.RawMessage
		ElementID                   int  `json:"element-id"`
		ElementRequired             bool `json:"element-required"`
		KeyID                       int  `json:"key-id"`
		ValueID                     int  `json:"value-id"`
		ValueRequired               bool `json:"value-required"`
	}
	var children []json.RawMessage
	switch valid := depth < parquet.MaxDepth && json.Unmarshal(text, &t) == nil; {
	case valid && t.Type == "struct":
		f.Kind = parquet.Struct
		f.Fields, err = s.parseFields(t.Fields, depth+1)
	case valid && t.Type == "list":
		f.Fields = []parquet.Field{{Name: "element", ID: t.ElementID, Optional: !t.ElementRequired}}
		f.Kind = parquet.List
		children = append(children, t.Element)
	case valid && t.Type == "map":
		f.Fields = []parquet.Field{{Name: "key", ID: t.KeyID}, {Name: "value", ID: t.ValueID, Optional: !t.ValueRequired}}
		f.Kind = parquet.Map
		children = append(children, t.Key, t.Value)
	default:
		return fmt.Errorf("the column %q has the unsupported type %.100q", f.Name, text)
	}
	for i := 0; i < len(children) && err == nil; i++ {
		err = s.parseType(&f.Fields[i], children[i], depth+1)
	}
	return err
}

func parsePrimitive(f *parquet.Field, name string) bool {
	for _, f.Kind = range []parquet.Kind{parquet.Boolean, parquet.Int32, parquet.Int64, parquet.Float, parquet.Double, parquet.String,
		parquet.Binary, parquet.UUID, parquet.Date, parquet.TimeMicros, parquet.TimestampMicros, parquet.LocalTimestampMicros} {
		if f.Kind.String() == name {
			return true
		}
	}
	if _, err := fmt.Sscanf(name, "fixed[%d]", &f.Length); err == nil {
		f.Kind = parquet.Fixed
		return true
	}
	_, err := fmt.Sscanf(name, "decimal(%d,%d)", &f.Precision, &f.Scale)
	f.Kind = parquet.Decimal
	return err == nil
}

func (s *schema) json() object {
	out := s.typeJSON(parquet.Field{Kind: parquet.Struct, Fields: s.fields}).(object)
	out["schema-id"] = s.id
	out["identifier-field-ids"] = append([]int{}, s.identifiers...)
	return out
}

func (s *schema) typeJSON(f parquet.Field) any {
	switch f.Kind {
	case parquet.Fixed:
		return fmt.Sprintf("fixed[%d]", f.Length)
	case parquet.Decimal:
		return fmt.Sprintf("decimal(%d, %d)", f.Precision, f.Scale)
	case parquet.List:
		element := f.Fields[0]
		return object{"type": "list", "element-id": element.ID, "element": s.typeJSON(element), "element-required": !element.Optional}
	case parquet.Map:
		key := f.Fields[0]
		value := f.Fields[1]
		return object{"type": "map", "key-id": key.ID, "key": s.typeJSON(key),
			"value-id": value.ID, "value": s.typeJSON(value), "value-required": !value.Optional}
	case parquet.Struct:
		fields := []object{}
		for _, child := range f.Fields {
			field := object{"id": child.ID, "name": child.Name, "required": !child.Optional, "type": s.typeJSON(child)}
			for name, value := range s.extras[child.ID] {
				field[name] = value
			}
			fields = append(fields, field)
		}
		return object{"type": "struct", "fields": fields}
	}
	return f.Kind.String()
}

// walk calls visit for every field, nested ones too, with its dotted path.
func walk(fields []parquet.Field, prefix string, visit func(f *parquet.Field, path string)) {
	for i := range fields {
		visit(&fields[i], prefix+fields[i].Name)
		walk(fields[i].Fields, prefix+fields[i].Name+".", visit)
	}
}

func cloneFields(fields []parquet.Field) []parquet.Field {
	fields = slices.Clone(fields)
	for i := range fields {
		fields[i].Fields = cloneFields(fields[i].Fields)
	}
	return fields
}
