package profiles

import (
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/security/credentials/jaas"
)

func TestTheLifeOfAProfile(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "")
	const password = `hunter2 "\ü`
	expect := func(line string, wantExit int, want string) {
		t.Helper()
		var out strings.Builder
		exit := short.Run(Command(), strings.Fields(line), tool.IO{Context: t.Context(), Stdin: strings.NewReader("\uFEFF" + password + "\r\n"), Stdout: &out, Stderr: &out})
		if text := strings.Join(strings.Fields(out.String()), " "); exit != wantExit || !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: exit %d\n%s", line, exit, &out)
		}
	}
	expect("list -o json", 0, "[]")
	expect("show", short.ExitNotFound, "no profile is chosen")
	expect("create prod", short.ExitUsage, "add -b HOST:PORT")
	expect("create prod -b a:1 -X hunter2", short.ExitUsage, "KEY=VALUE")
	expect("create prod -b a:1 --tls --user alice --registry https://alice:hunter2@r --use", 0, "The current profile is prod (a:1).")
	p, err := profile.Load("prod")
	if err != nil {
		t.Fatal(err)
	}
	if module, err := jaas.Parse(p.Properties["sasl.jaas.config"]); err != nil || module.Options["password"] != password || module.Kind() != "SCRAM" {
		t.Errorf("%+v, %v", module, err)
	}
	expect("create other -b a --user bob --registry https://r --connect https://c", 0, "Created")
	expect("show other", 0, "bootstrap.servers a:9092 connect.url https://c")
	expect("delete other --yes", 0, "Deleted")
	expect("create prod -b b:1", short.ExitConflict, "exists already")
	expect("list", 0, "prod * a:1 https://r")
	expect("show", 0, "sasl.jaas.config (hidden) sasl.mechanism SCRAM-SHA-512 schema.registry.url https://r security.protocol SASL_SSL")
	expect("show prod -o json", 0, `"bootstrap.servers": "a:1"`)
	expect("set prod bootstrap.servers=", short.ExitUsage, "must be HOST:PORT")
	expect("set prod bootstrap.servers=b:1 schema.registry.url=", 0, "Changed")
	expect("clear", 0, "no current profile")
	expect("list", 0, "prod - b:1 -")
	expect("use prdo", short.ExitNotFound, "the profiles are prod")
	expect("use prod", 0, "prod (b:1)")
	expect("delete prod", short.ExitNotConfirmed, "--yes")
	expect("delete prod --yes", 0, "Deleted")
	expect("show", short.ExitNotFound, "no profile is chosen")
}
