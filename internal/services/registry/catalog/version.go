package catalog

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"uuid"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/avro"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/protobuf"
)

// Reference names a version that a schema imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// target returns the referenced subject, which by default is in the context of the referrer.
func (r Reference) target(context string) string {
	if own, name := Split(r.Subject); own == DefaultContext && name == r.Subject {
		return Qualify(context, name)
	}
	return Canonical(r.Subject)
}

// Target returns the subject that the reference means in a schema of the referrer.
func (r Reference) Target(referrer string) string { return r.target(ContextOf(referrer)) }

// Metadata is what users attach to a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// versionProperty is the metadata property that repeats the version that a client asked for.
const versionProperty = "confluent:version"

// Definition is what an id stands for.
type Definition struct {
	// Type is empty for Avro.
	Type       schemas.Type `json:"schemaType,omitempty"`
	References []Reference  `json:"references,omitempty"`
	Metadata   *Metadata    `json:"metadata,omitempty"`
	// RuleSet is stored for clients, which run the rules.
	RuleSet json.RawMessage `json:"ruleSet,omitempty"`
	Schema  string          `json:"schema"`
}

func (d *Definition) schemaType() schemas.Type {
	return cmp.Or(d.Type, schemas.Avro)
}

// tidy gives absent and empty parts one form.
func (d *Definition) tidy() {
	if d.Type == schemas.Avro {
		d.Type = ""
	}
	if len(d.References) == 0 {
		d.References = nil
	}
	if bytes.Equal(d.RuleSet, []byte("null")) {
		d.RuleSet = nil
	}
}

func (d *Definition) equal(other *Definition) bool {
	return d.Schema == other.Schema && d.Type == other.Type && slices.Equal(d.References, other.References) &&
		metadataForm(d.Metadata, "") == metadataForm(other.Metadata, "") && rulesForm(d.RuleSet) == rulesForm(other.RuleSet)
}

// metadataForm returns a text that equal metadata has, apart from one property.
func metadataForm(m *Metadata, except string) string {
	if m == nil {
		return ""
	}
	form := mergeMetadata(m)
	delete(form.Properties, except)
	if len(form.Tags)+len(form.Properties)+len(form.Sensitive) == 0 {
		return ""
	}
	return string(encode(form))
}

// sameText reports whether two texts differ only in spacing, or in the order of JSON members.
// Redpanda and Karapace store such texts under one id.
func sameText(a, b string) bool { return a == b || textForm(a) == textForm(b) }

func textForm(text string) string {
	if value, err := jsontree.ParseSchema(text); err == nil {
		return string(jsontree.Append(nil, value, jsontree.Sorted))
	}
	return strings.Join(strings.Fields(text), " ")
}

// digest returns the hash from which a GUID is made. It equals Confluent's, so records that carry
// a GUID stay readable after a takeover. Equality never rests on it.
func (d *Definition) digest() []byte {
	if d.RuleSet == nil {
		return d.digestWith(nil)
	}
	return d.digestWith(hashedRules(d.RuleSet))
}

func (d *Definition) digestWith(rules []byte) []byte {
	b := []byte(d.Schema)
	for _, r := range d.References {
		b = binary.BigEndian.AppendUint32(append(append(b, r.Name...), r.Subject...), uint32(r.Version))
	}
	if m := d.Metadata; m != nil {
		b = append(b, 1)
		for _, key := range sorting.Keys(m.Tags) {
			b = append(b, key...)
			for _, tag := range sorting.Sorted(slices.Values(m.Tags[key])) {
				b = append(b, tag...)
			}
		}
		for _, key := range sorting.Keys(m.Properties) {
			b = append(append(b, key...), m.Properties[key]...)
		}
		for _, name := range sorting.Sorted(slices.Values(m.Sensitive)) {
			b = append(b, name...)
		}
	}
	if d.RuleSet != nil {
		b = append(append(b, 1), rules...)
	}
	sum := md5.Sum(b)
	return sum[:]
}

func formatGUID(b []byte) string { return uuid.UUID(b).String() }

// Version is one version of a subject, and the value of its record. It is immutable once it is
// in a State.
type Version struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	// MD5, if present, replaces the digest of the definition.
	MD5 []byte `json:"md5,omitempty"`
	Definition
	Deleted bool `json:"deleted"`
	// Origin is set only for a Protobuf text that needs it.
	Origin origin `json:"origin,omitempty"`

	guid string
	// deletedBy has the key bytes of the DELETE_SUBJECT record that has set Deleted, if one has.
	deletedBy string
	// sorted is true for a JSON Schema whose members Karapace has sorted. Its clients send them in any order.
	sorted bool
}

// QualifiedReferences returns the references with the contexts that they mean.
func (v *Version) QualifiedReferences() []Reference {
	references := slices.Clone(v.References)
	if context := ContextOf(v.Subject); context != DefaultContext {
		for i, r := range references {
			references[i].Subject = r.target(context)
		}
	}
	return references
}

// GUID returns the identifier of the definition that is the same in all contexts.
func (v *Version) GUID() string {
	switch {
	case v.guid != "":
		return v.guid
	case len(v.MD5) == md5.Size:
		return formatGUID(v.MD5)
	}
	return formatGUID(v.digest())
}

// Served returns the definition as clients get it. It differs from the stored one only where release
// 0.2 stored what other libraries cannot parse, or what readers could take for another registry's.
// Records and GUIDs use the stored text.
func (v *Version) Served() Definition {
	d := v.Definition
	switch d.schemaType() {
	case schemas.Avro:
		d.Schema = avro.RepairOrder(d.Schema)
	case schemas.Protobuf:
		d.Schema = protobuf.RepairExponents(d.Schema)
		if v.Origin == earlierRelease {
			d.Schema = protobuf.MarkEarlier(d.Schema)
		}
	}
	return d
}
