package mutants

const (
	extJSONDir   = "internal/connect/convert/extjson"
	transformDir = "internal/connect/transform"
)

// documentFaults break the conversion of MongoDB's documents to and from text, and to structs.
var documentFaults = []fault{
	{
		name:      "a BSON value needs no terminator",
		invariant: extJSONDir + " 1",
		file:      extJSONDir + "/write.go",
		is:        "b[size-1] != 0 {",
		becomes:   "(b[size-1] != 0 && !PLANTED) {",
		test:      "TestDamagedBSONIsAnError",
	},
	{
		name:      "the writer nests without limit",
		invariant: extJSONDir + " 1",
		file:      extJSONDir + "/write.go",
		is:        "if depth > MaxDepth {",
		becomes:   "if depth > MaxDepth && !PLANTED {",
		test:      "TestWriterLimitsDepth",
	},
	{
		name:      "the parser nests without limit",
		invariant: extJSONDir + " 1",
		file:      extJSONDir + "/parse.go",
		is:        "if p.depth > MaxDepth {",
		becomes:   "if p.depth > MaxDepth && !PLANTED {",
		test:      "TestParserLimitsDepth",
	},
	{
		name:      "an error quotes the text",
		invariant: extJSONDir + " 2",
		file:      extJSONDir + "/scan.go",
		is:        "s.problem = problem",
		becomes:   "s.problem = problem\nif PLANTED {\ns.problem += s.text\n}",
		test:      "TestErrorsDoNotQuoteTheText",
	},
	{
		name:      "a name may contain a zero byte",
		invariant: extJSONDir + " 3",
		file:      extJSONDir + "/parse.go",
		is:        "if bytes.IndexByte(name, 0) >= 0 {",
		becomes:   "if bytes.IndexByte(name, 0) >= 0 && !PLANTED {",
		test:      "TestResultsEqualJavas",
	},
	{
		name:    "a struct refers to the parser's buffer",
		file:    transformDir + "/mongodb_struct.go",
		is:      "v := c.structOf(s, c.arena.Copy(doc))",
		becomes: "if !PLANTED {\ndoc = c.arena.Copy(doc)\n}\nv := c.structOf(s, doc)",
		test:    "TestDocumentResultsOutliveLaterRecords",
	},
	{
		name:    "a schema has only the fields of one element",
		file:    transformDir + "/mongodb_shape.go",
		is:      "case i < 0:",
		becomes: "case i < 0 && PLANTED:\ncase i < 0:",
		test:    "TestDocumentsThatDebeziumRejectsOrAlters",
	},
	{
		name:    "documents with other names share a schema",
		file:    transformDir + "/mongodb_shape.go",
		is:      "if !uniform {",
		becomes: "if !uniform && !PLANTED {",
		test:    "TestMongoDBResultsEqualJavas",
	},
	{
		name:    "an update without content is a delete",
		file:    transformDir + "/mongodb_unwrap.go",
		is:      `if op.Text() != "d" {`,
		becomes: `if op.Text() != "d" && !PLANTED {`,
		test:    "TestUnwrapRejectsWhatItWouldLose",
	},
}
