package avro_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas/avro"
)

func TestNormalFormIsThatOfConfluent(t *testing.T) {
	file, err := os.ReadFile("testdata/normalized.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range strings.Split(strings.TrimSpace(string(file)), "\n\n")[1:] {
		lines := strings.Split(c, "\n")
		references := func(yield func(name, text string) bool) {
			if len(lines) == 3 {
				yield("reference", lines[1])
			}
		}
		s, err := avro.Parse(lines[0], references, avro.Options{})
		if err != nil {
			t.Errorf("%s: %v", lines[0], err)
			continue
		}
		want := lines[len(lines)-1]
		if s.Normalized() != want {
			t.Errorf("got  %s\nwant %s", s.Normalized(), want)
		}
		if stored, err := avro.Parse(want, references, avro.Options{}); err != nil || !s.Matches(stored, true) {
			t.Errorf("%s does not find its normal form: %v", lines[0], err)
		}
	}
}

func record(name string, fields ...string) string {
	return `{'type':'record','name':'` + name + `','fields':[` + strings.Join(fields, ",") + `]}`
}

func TestNormalFormLosesNothingAndMatchesWhatConfluentLoses(t *testing.T) {
	for _, c := range [][2]string{
		{record("R", `{'name':'a','type':['null','string'],'default':'x'}`), record("R", `{'name':'a','type':['null','string']}`)},
		{
			`{'type':'record','name':'R','namespace':'n','fields':[{'name':'a','type':{'type':'fixed','name':'F','namespace':'','size':1}}]}`,
			record("n.R", `{'name':'a','type':{'type':'fixed','name':'F','size':1}}`),
		},
		{`{'type':'fixed','name':'F','namespace':'n','size':1,'aliases':['.G']}`, `{'type':'fixed','name':'n.F','size':1,'aliases':['G']}`},
	} {
		s := mustParse(t, c[0])
		reduced := mustParse(t, c[1])
		if s.Normalized() != js(c[0]) || !s.Matches(reduced, true) || reduced.Matches(s, true) {
			t.Errorf("%s has the normal form %s; it matches: %t, and is matched: %t", c[0], s.Normalized(), s.Matches(reduced, true), reduced.Matches(s, true))
		}
	}
}

func TestTypeMayBeUsedBeforeItsDeclaration(t *testing.T) {
	enum := `{'type':'enum','name':'B','symbols':['X','Y']}`
	s := mustParse(t, record("A", `{'name':'a','type':'B','default':'Y'}`, `{'name':'b','type':`+enum+`}`))
	if want := js(record("A", `{'name':'a','type':`+enum+`,'default':'Y'}`, `{'name':'b','type':'B'}`)); s.Text() != want || s.Recursive() != "" {
		t.Errorf("got %s with the recursive type %q", s.Text(), s.Recursive())
	}
	if payload, err := s.AppendFromJSON(nil, []byte(`{"b":"X"}`)); err != nil || string(payload) != "\x02\x00" {
		t.Errorf("got %x, %v", payload, err)
	}
	mutual := mustParse(t, "["+record("A", `{'name':'b','type':['null','B']}`)+","+record("B", `{'name':'a','type':'A'}`)+"]")
	if mutual.Recursive() != "A" {
		t.Errorf("the recursive type is %q", mutual.Recursive())
	}
}

func TestInvalidDeclarationsAreRefused(t *testing.T) {
	var chain []string
	for i := range 300 {
		chain = append(chain, record(fmt.Sprint("R", i), fmt.Sprintf(`{'name':'a','type':'R%d'}`, i+1)))
	}
	for _, c := range [][2]string{
		{"[" + strings.Join(chain, ",") + "," + record("R300") + "]", "declared at its first use"},
		{`['B',` + record("B") + `]`, "twice"},
		{`['null','B']`, `unknown type "B"`},
		{record("A", `{'name':'a','type':`+record("B")+`}`, `{'name':'b','type':{'type':'fixed','name':'B','size':1}}`), "the declarations differ"},
		{record("A", `{'name':'a','type':`+record("A")+`}`), "the declarations differ"},
	} {
		if _, err := avro.Parse(js(c[0]), noReferences, avro.Options{Lenient: true}); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.200s: error %v, want one with %q", c[0], err, c[1])
		}
	}
}

// The binary forms are what Java's reader fills in.
func TestDefaultsThatJavaToleratesAreAccepted(t *testing.T) {
	const fixed = `{'type':'fixed','name':'F','size':2}`
	const enum = `{'type':'enum','name':'E','symbols':['A']}`
	const unusable = "unusable"
	for _, c := range [][3]string{
		{fixed, `''`, "0000"},
		{fixed, `'abc'`, "6162"},
		{`'bytes'`, `'€'`, "023f"},
		{`'float'`, `1e300`, "0000807f"},
		{`'float'`, `' 1.5f'`, "0000c03f"},
		{`[` + fixed + `,'string']`, `'a'`, "020261"},
		{enum, `'Z'`, unusable},
		{`{'type':'array','items':` + record("P", `{'name':'e','type':`+enum+`,'default':'Z'}`) + `}`, `[{}]`, unusable},
		{`{'type':'fixed','name':'F','size':2000000000}`, `''`, unusable},
	} {
		s := mustParse(t, record("R", `{'name':'a','type':`+c[0]+`,'default':`+c[1]+`}`))
		payload, err := s.AppendFromJSON(nil, []byte(`{}`))
		reasons := s.Incompatibilities(mustParse(t, record("R")))
		if c[2] == unusable {
			if err == nil || !strings.Contains(fmt.Sprint(reasons), "default is not a value") || len(s.Incompatibilities(s)) > 0 {
				t.Errorf("%s with the default %s gives %x, %v and the reasons %q", c[0], c[1], payload, err, reasons)
			}
		} else if err != nil || fmt.Sprintf("%x", payload) != c[2] || len(reasons) > 0 {
			t.Errorf("%s with the default %s gives %x, %v and the reasons %q; want %s", c[0], c[1], payload, err, reasons, c[2])
		}
	}
}

func TestUsableDefaultsAreValidForStrictParsers(t *testing.T) {
	fields := func(fixed, text, symbol string) string {
		return js(record("R", `{'name':'a','type':[{'type':'fixed','name':'F','size':1},'null']`+fixed+`}`, `{'name':'b','type':'string'`+text+`}`,
			`{'name':'c','type':{'type':'enum','name':'E','symbols':['A']`+symbol+`}}`))
	}
	s, err := avro.Parse(fields(`,'default':'xy'`, `,'default':null`, `,'default':'Z'`), noReferences, avro.Options{Lenient: true})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.Root().ForStrictParsers(), fields(`,'default':'x'`, "", ""); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWhatOlderRegistriesStoredParsesLeniently(t *testing.T) {
	valid := mustParse(t, `'int'`)
	for _, text := range []string{
		`{'type':'record','name':'R','namespace':'pg-prod.public','fields':[]}`,
		`{'type':'record','name':'R','namespace':'a..b.','fields':[]}`,
		`{'type':'record','name':'R','namespace':'.public','fields':[{'name':'next','type':['null','R']}]}`,
		`{'type':'enum','name':'E','symbols':['','1 a']}`,
		`{'type':'enum','name':'E','symbols':['A'],'default':'none'}`,
		record("R", `{'name':'','type':'int'}`),
		record("R", `{'name':'a','type':'boolean','default':'false'}`),
	} {
		s, err := avro.Parse(js(text), noReferences, avro.Options{Lenient: true})
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if s.Text() != js(text) || s.NewFault(s) != "" || s.NewFault(valid) == "" {
			t.Errorf("%s is printed as %s, with the fault %q", text, s.Text(), s.NewFault(valid))
		}
		if _, err := avro.Parse(js(text), noReferences, avro.Options{}); err == nil {
			t.Errorf("%s is accepted as a new schema", text)
		}
		wantExample(t, s)
	}
}
