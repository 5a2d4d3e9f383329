package jsontree

import (
	"fmt"
	"strings"
	"testing"
)

func FuzzParseOuterEqualsParse(f *testing.F) {
	for _, inner := range []string{`{}`, `[]`, `{"a":[1,-2.5e3,true,false,null,"é\n\""],"b":{}}`, `{"a": 1}`, `["\u0041\/"]`, `{"a":1,}`, `[1,]`,
		`[01]`, `{"a"}`, `{1:2}`, `[1}`, "[\"\xff\"]", "[\"\x01\"]", `["\x"]`, `[tru]`, `["`, `["\`, strings.Repeat("[", 5000) + strings.Repeat("]", 5000)} {
		f.Add([]byte(`[` + inner + `]`))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var whole, outer Parser
		want, wantErr := whole.Parse(data)
		got, err := outer.ParseOuter(data, 1)
		if fmt.Sprint(err) != fmt.Sprint(wantErr) || string(Append(nil, got, 0)) != string(Append(nil, want, 0)) {
			t.Fatalf("got %s, %v; want %s, %v", Append(nil, got, 0), err, Append(nil, want, 0), wantErr)
		}
	})
}

func FuzzParseEnvelopeEqualsParse(f *testing.F) {
	for _, payload := range []string{`1`, `{"p":[1]}`, `{"p": [1]}`, `{"a":1,}`, `["\u0041"]`, strings.Repeat("[", 200) + strings.Repeat("]", 200)} {
		f.Add([]byte(`{"p":` + payload + `,"q":[{"p":` + payload + `}]}`))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var whole, envelope Parser
		want, wantErr := whole.Parse(data)
		got, err := envelope.ParseEnvelope(data, []string{"p"})
		if fmt.Sprint(err) != fmt.Sprint(wantErr) || string(Append(nil, got, 0)) != string(Append(nil, want, 0)) {
			t.Fatalf("got %s, %v; want %s, %v", Append(nil, got, 0), err, Append(nil, want, 0), wantErr)
		}
	})
}

func TestParseEnvelopeKeepsOnlyPayloadsAsText(t *testing.T) {
	var p Parser
	v, err := p.ParseEnvelope([]byte(`{"p":[1,2],"q":[1,2]}`), []string{"p"})
	if err != nil || v.Get("p").Text() != "[1,2]" || v.Get("q").Len() != 2 {
		t.Errorf("got %v, %v", v, err)
	}
}

func TestParseOuterMakesNoNodesForCanonicalText(t *testing.T) {
	var p Parser
	if v, err := p.ParseOuter([]byte(`[{"a":[1,2]}, [3]]`), 1); err != nil || len(v) != 3 {
		t.Errorf("%d nodes, %v", len(v), err)
	}
}
