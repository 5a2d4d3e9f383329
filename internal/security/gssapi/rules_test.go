package gssapi

import (
	"os"
	"strings"
	"testing"

	"barnabas/internal/security/credentials/kerberos"
)

// testdata/Rules.java has recorded the table. Where Apache Kafka gives an empty name, the login is refused.
func TestRulesEqualApacheKafkas(t *testing.T) {
	table, err := os.ReadFile("testdata/rules.tsv")
	check(t, err)
	rows := strings.Split(strings.TrimSuffix(string(table), "\n"), "\n")
	principals := strings.Split(rows[0], "\t")[1:]
	for _, row := range rows[1:] {
		cells := strings.Split(row, "\t")
		rules, err := ParseRules(cells[0], "MAIN.TEST")
		if (err != nil) != (cells[1] == "invalid") {
			t.Errorf("%s: %v, want %s", cells[0], err, cells[1])
		}
		for i := 0; err == nil && i < len(principals); i++ {
			p, err := kerberos.ParsePrincipal(principals[i], "")
			check(t, err)
			name, err := rules.Apply(p)
			want := cells[1+i]
			if refused := want == "refused" || want == "User:"; refused != (err != nil) || (!refused && "User:"+name != want) {
				t.Errorf("%s makes %q (%v) of %s, want %s", cells[0], name, err, p, want)
			}
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:[2:$1@$0](.*@A)s/@.*//g/L,DEFAULT`, "kafka/host@A")
	f.Fuzz(func(t *testing.T, text, principal string) {
		rules, err := ParseRules(text, "A")
		p, bad := kerberos.ParsePrincipal(principal, "A")
		if err != nil || bad != nil {
			return
		}
		if name, err := rules.Apply(p); err == nil && (name == "" || strings.ContainsAny(name, "/@")) {
			t.Errorf("the user is %q", name)
		}
	})
}
