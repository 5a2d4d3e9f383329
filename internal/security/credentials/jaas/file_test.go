package jaas

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const file = `// users
KafkaServer{a.B required user_a="x};" /* old */ k=v;
  c.D optional;};
"internal.KafkaServer" { e.F required; };`

func TestFileHasSectionsOfModules(t *testing.T) {
	sections, err := ParseFile(file)
	if got := fmt.Sprint(sections); err != nil || got != "map[KafkaServer:[{a.B map[k:v user_a:x};]} {c.D map[]}] internal.KafkaServer:[{e.F map[]}]]" {
		t.Errorf("%s, %v", got, err)
	}
	for _, bad := range []string{"A", "A {", "A { m required };", "A { m required; }", "A {}; A {};", "{ m required; };", "A { m required p=\"caf\xe9\"; };"} {
		if _, err := ParseFile(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestACommentEndsAtACarriageReturn(t *testing.T) {
	if sections, err := ParseFile("// users\rA { m required; };"); err != nil || len(sections["A"]) != 1 {
		t.Errorf("%v, %v", sections, err)
	}
}

func TestAnErrorNamesCharactersThatCannotBeSeen(t *testing.T) {
	for text, want := range map[string]string{"A { m\u00a0required; };": "no-break space", "A\x00B\x00 \x00{\x00": "UTF-16"} {
		if _, err := ParseFile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParseFile(f *testing.F) {
	f.Add(file)
	quotesNothing := regexp.MustCompile(`^expected (only UTF-8)?[a-z ,'{;=]{1,50} at byte \d+(; the text has (NUL bytes, as UTF-16 without a byte-order mark does|a no-break space, which does not separate words))?$`)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ParseFile(text); err != nil && !quotesNothing.MatchString(err.Error()) {
			t.Error(err)
		}
	})
}
