package dn

import (
	"encoding/hex"
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"barnabas/internal/base/javaregex"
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

func TestRulesMayLookAround(t *testing.T) {
	rules, err := ParseRules(`RULE:^CN=(?!admin)([^,]*).*/$1/,DEFAULT`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"CN=jörg,O=a": "jörg", "CN=admin,O=a": "CN=admin,O=a"} {
		if got, err := rules.Apply(name); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:^CN=(.*?),.*$/$1\//L, DEFAULT`, "CN=a,O=b")
	f.Fuzz(func(t *testing.T, text, name string) {
		if rules, err := ParseRules(text); err == nil {
			if got, err := append(rules, rule{}).Apply(name); err != nil && !errors.Is(err, javaregex.ErrTooSlow) {
				t.Errorf("DEFAULT did not apply: %q, %v", got, err)
			}
		}
	})
}
