package jsonschema

import (
	"fmt"
	"slices"
	"strings"
)

// keywordRule says what value a keyword takes in some drafts. In value,
// SCHEMA stands for a subschema and @name for an entry of metaDefinitions.
type keywordRule struct {
	vocabulary  string // as draft 2020-12 names it
	keywords    string
	first, last draft
	value       string
}

const (
	metaString       = `{"type":"string"}`
	metaBoolean      = `{"type":"boolean"}`
	metaSchemas      = `{"type":"object","additionalProperties":SCHEMA}`
	metaDependencies = `{"type":"object","additionalProperties":{"anyOf":[SCHEMA,@stringArray]}}`
	metaURI          = `{"type":"string","format":"uri"}`
	metaURIReference = `{"type":"string","format":"uri-reference"}`
	metaAnchor       = `{"type":"string","pattern":"^[A-Za-z_][-A-Za-z0-9._]*$"}`
)

func keywordRules() []keywordRule {
	return []keywordRule{
		{"core", "id $schema", draft4, draft4, metaString},
		{"core", "$schema", draft6, draft2020, metaURI},
		{"core", "$id", draft6, draft7, metaURIReference},
		{"core", "$id", draft2019, draft2020, `{"type":"string","format":"uri-reference","pattern":"^[^#]*#?$"}`},
		{"core", "$ref", draft6, draft2020, metaURIReference},
		{"core", "$comment", draft7, draft2020, metaString},
		{"core", "$defs", draft2019, draft2020, metaSchemas},
		{"core", "$vocabulary", draft2019, draft2020, `{"type":"object","propertyNames":` + metaURI + `,"additionalProperties":` + metaBoolean + `}`},
		{"core", "$anchor", draft2019, draft2019, `{"type":"string","pattern":"^[A-Za-z][-A-Za-z0-9.:_]*$"}`},
		{"core", "$recursiveRef", draft2019, draft2019, metaURIReference},
		{"core", "$recursiveAnchor", draft2019, draft2019, metaBoolean},
		{"core", "$anchor $dynamicAnchor", draft2020, draft2020, metaAnchor},
		{"core", "$dynamicRef", draft2020, draft2020, metaURIReference},

		{"applicator", "allOf anyOf oneOf", draft4, draft2020, `@schemaArray`},
		{"applicator", "not", draft4, draft2020, `SCHEMA`},
		{"applicator", "properties", draft4, draft2020, metaSchemas},
		{"applicator", "patternProperties", draft4, draft4, metaSchemas},
		{"applicator", "patternProperties", draft6, draft2020, `{"type":"object","additionalProperties":SCHEMA,"propertyNames":{"format":"regex"}}`},
		{"applicator", "additionalProperties additionalItems", draft4, draft4, `{"anyOf":[` + metaBoolean + `,SCHEMA]}`},
		{"applicator", "additionalProperties contains propertyNames", draft6, draft2020, `SCHEMA`},
		{"applicator", "additionalItems", draft6, draft2019, `SCHEMA`},
		{"applicator", "items", draft4, draft2019, `{"anyOf":[SCHEMA,@schemaArray]}`},
		{"applicator", "items", draft2020, draft2020, `SCHEMA`},
		{"applicator", "prefixItems", draft2020, draft2020, `@schemaArray`},
		{"applicator", "if then else", draft7, draft2020, `SCHEMA`},
		{"applicator", "dependentSchemas", draft2019, draft2020, metaSchemas},
		{"unevaluated", "unevaluatedItems unevaluatedProperties", draft2019, draft2020, `SCHEMA`},

		{"validation", "type", draft4, draft2020, `{"anyOf":[@simpleTypes,{"type":"array","items":@simpleTypes,"minItems":1,"uniqueItems":true}]}`},
		{"validation", "enum", draft4, draft7, `{"type":"array","minItems":1,"uniqueItems":true}`},
		{"validation", "enum", draft2019, draft2020, `{"type":"array"}`},
		{"validation", "const", draft6, draft2020, `{}`},
		{"validation", "multipleOf", draft4, draft4, `{"type":"number","minimum":0,"exclusiveMinimum":true}`},
		{"validation", "multipleOf", draft6, draft2020, `{"type":"number","exclusiveMinimum":0}`},
		{"validation", "minimum maximum", draft4, draft2020, `{"type":"number"}`},
		{"validation", "exclusiveMinimum exclusiveMaximum", draft4, draft4, metaBoolean},
		{"validation", "exclusiveMinimum exclusiveMaximum", draft6, draft2020, `{"type":"number"}`},
		{"validation", "minLength maxLength minItems maxItems minProperties maxProperties", draft4, draft4, `@positiveInteger`},
		{"validation", "minLength maxLength minItems maxItems minProperties maxProperties", draft6, draft2020, `@nonNegativeInteger`},
		{"validation", "minContains maxContains", draft2019, draft2020, `@nonNegativeInteger`},
		{"validation", "pattern", draft4, draft2020, `{"type":"string","format":"regex"}`},
		{"validation", "uniqueItems", draft4, draft2020, metaBoolean},
		{"validation", "required", draft4, draft2020, `@stringArray`},
		{"validation", "dependentRequired", draft2019, draft2020, `{"type":"object","additionalProperties":@stringArray}`},

		{"meta-data", "title description", draft4, draft2020, metaString},
		{"meta-data", "default", draft4, draft2020, `{}`},
		{"meta-data", "examples", draft6, draft2020, `{"type":"array"}`},
		{"meta-data", "readOnly writeOnly", draft7, draft2020, metaBoolean},
		{"meta-data", "deprecated", draft2019, draft2020, metaBoolean},
		{"format-annotation", "format", draft4, draft2020, metaString},
		{"content", "contentMediaType contentEncoding", draft7, draft2020, metaString},
		{"content", "contentSchema", draft2019, draft2020, `SCHEMA`},

		// These are in no vocabulary.
		{"", "definitions", draft4, draft2020, metaSchemas},
		{"", "dependencies", draft4, draft2020, metaDependencies},
		{"", "$recursiveAnchor", draft2020, draft2020, metaAnchor},
		{"", "$recursiveRef", draft2020, draft2020, metaURIReference},
	}
}

// metaDefinitions returns the definitions that other schemas may point to, as pairs of name and schema.
func metaDefinitions(d draft) [][2]string {
	const count = `{"type":"integer","minimum":0}`
	counts := "nonNegativeInteger"
	leastNames := "0"
	if d == draft4 {
		counts = "positiveInteger"
		leastNames = "1"
	}
	definitions := [][2]string{
		{counts + "Default0", count},
		{counts, count},
		{"schemaArray", `{"type":"array","items":SCHEMA,"minItems":1}`},
		{"simpleTypes", `{"enum":["null","boolean","integer","number","string","array","object"]}`},
		{"stringArray", `{"type":"array","items":` + metaString + `,"uniqueItems":true,"minItems":` + leastNames + `}`},
	}
	if d == draft2020 {
		definitions = append(definitions, [][2]string{{"anchorString", metaAnchor}, {"uriString", metaURI}, {"uriReferenceString", metaURIReference}}...)
	}
	return definitions
}

// metaschema returns a schema that accepts the same documents as the one that
// json-schema.org publishes at uri, or "". It is built from keywordRules.
func metaschema(uri string) string {
	path, ok := strings.CutPrefix(strings.Replace(uri, "https://", "http://", 1), "http://json-schema.org/")
	if !ok {
		return ""
	}
	for prefix, d := range map[string]draft{"draft-04/": draft4, "draft-06/": draft6, "draft-07/": draft7, "draft/2019-09/": draft2019, "draft/2020-12/": draft2020} {
		if path == prefix+"schema" {
			return metaDocument(d, prefix, keywordRules())
		}
		if vocabulary, ok := strings.CutPrefix(path, prefix+"meta/"); ok && d >= draft2019 && vocabulary != "" {
			rules := slices.DeleteFunc(keywordRules(), func(r keywordRule) bool { return !r.isIn(vocabulary, d) })
			if len(rules) > 0 {
				return metaDocument(d, prefix, rules)
			}
		}
	}
	return ""
}

func (r keywordRule) isIn(vocabulary string, d draft) bool {
	switch {
	case r.vocabulary == "format-annotation" && d == draft2019:
		return vocabulary == "format"
	case r.vocabulary == "format-annotation":
		return vocabulary == r.vocabulary || vocabulary == "format-assertion"
	case r.vocabulary == "unevaluated" && d == draft2019:
		return vocabulary == "applicator"
	}
	return vocabulary == r.vocabulary
}

func metaDocument(d draft, prefix string, rules []keywordRule) string {
	head := `"type":["object","boolean"]`
	self := `{"$ref":"#"}`
	bucket := "definitions"
	switch d {
	case draft4:
		head = `"type":"object","dependencies":{"exclusiveMinimum":["minimum"],"exclusiveMaximum":["maximum"]}`
	case draft2019:
		head += `,"$recursiveAnchor":true`
		self = `{"$recursiveRef":"#"}`
		bucket = "$defs"
	case draft2020:
		head += `,"$dynamicAnchor":"meta"`
		self = `{"$dynamicRef":"#meta"}`
		bucket = "$defs"
	}
	var properties, definitions []string
	for _, rule := range rules {
		for keyword := range strings.FieldsSeq(rule.keywords) {
			if rule.first <= d && d <= rule.last {
				properties = append(properties, `"`+keyword+`":`+rule.value)
			}
		}
	}
	replacements := []string{"SCHEMA", self}
	for _, definition := range metaDefinitions(d) {
		definitions = append(definitions, `"`+definition[0]+`":`+definition[1])
		replacements = append(replacements, "@"+definition[0], `{"$ref":"#/`+bucket+"/"+definition[0]+`"}`)
	}
	return strings.NewReplacer(replacements...).Replace(fmt.Sprintf(`{"$schema":"http://json-schema.org/%sschema",%s,"properties":{%s},"%s":{%s}}`,
		prefix, head, strings.Join(properties, ","), bucket, strings.Join(definitions, ",")))
}
