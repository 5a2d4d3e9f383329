package oracle

import "testing"

func TestAPortIsNamedOnlyWhereItIsAWholeNumber(t *testing.T) {
	for text, want := range map[string]string{
		"PLAINTEXT://127.0.0.1:21345,CONTROLLER://:21346": "PLAINTEXT://127.0.0.1:<port>,CONTROLLER://:<controller port>",
		"21345": "<port>",
		"oracle-21345238-6cd5-4032-9e5e-908a7a396cb8": "oracle-<member 1>",
		"offset 1213450 is out of range":              "offset 1213450 is out of range",
		"/tmp/Test921345/node/data":                   "<folder>/data",
	} {
		tr := newTranscript()
		tr.ofServer("/tmp/Test921345/node", 21345, 21346)
		if got := tr.text(text); got != want {
			t.Errorf("%q is written as %q, want %q", text, got, want)
		}
	}
}
