package dn

import (
	"encoding/hex"
	"net/url"
	"os"
	"strings"
	"testing"
)

func TestNamesAndRulesGiveJavasResults(t *testing.T) {
	recorded, err := os.ReadFile("testdata/java.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSuffix(string(recorded), "\n"), "\n")[1:] {
		fields := strings.Split(line, "\t")
		want, err := url.QueryUnescape(fields[len(fields)-1])
		if err != nil {
			t.Fatal(err)
		}
		var got string
		var rules Rules
		if fields[0] == "name" {
			der, _ := hex.DecodeString(fields[1]) // a bad line fails below
			got, err = Format(der)
		} else if rules, err = ParseRules(fields[1]); err == nil {
			got, err = rules.Apply(fields[2])
		}
		if err != nil {
			got = "ERROR"
		}
		if got != want {
			t.Errorf("%s: got %q (%v), want %q", fields[1], got, err, want)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:^CN=(.*?),.*$/$1\//L, DEFAULT`, "CN=a,O=b")
	f.Fuzz(func(t *testing.T, text, name string) {
		if rules, err := ParseRules(text); err == nil {
			if got, err := append(rules, rule{}).Apply(name); err != nil {
				t.Errorf("DEFAULT did not apply: %q, %v", got, err)
			}
		}
	})
}
