package schema_test

import (
	"strings"
	"testing"

	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/schema"
	"barnabas/internal/cli/tool"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

// step is a command line. In its output, a run of white space counts as one space, and URL is the registry.
type step struct {
	args, input, want string
	exit              int
}

func runSteps(t *testing.T, steps []step) {
	t.Helper()
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	url, _ := registrytest.Start(t, testnode.Start(t).Addr())
	for _, s := range steps {
		var out strings.Builder
		o := tool.IO{Context: t.Context(), Stdin: strings.NewReader(s.input), Stdout: &out, Stderr: &out}
		exit := short.Run(schema.Command(), append(strings.Split(s.args, " "), "--registry", url), o)
		if text := strings.Join(strings.Fields(strings.ReplaceAll(out.String(), url, "URL")), " "); exit != s.exit || !strings.Contains(text, s.want) {
			t.Fatalf("%s: exit %d, want %d and %q:\n%s", s.args, exit, s.exit, s.want, &out)
		}
	}
}

func TestSchemasAreDeletedOnlyAsFarAsAsked(t *testing.T) {
	runSteps(t, []step{
		{args: "register a/n-value - --type avro", input: `"int"`},
		{args: "register a/n-value - --type avro", input: `"long"`},
		{args: "register a/n-value - --type avro", input: `"double"`},
		{args: "delete a/n-value", want: "delete the subject a/n-value with 3 versions in the registry URL", exit: short.ExitNotConfirmed},
		{args: "delete a/n -y", want: "Did you mean a/n-value?", exit: short.ExitNotFound},
		{args: "delete a/n-value --version 9 -y", want: "has no version 9", exit: short.ExitNotFound},
		{args: "delete a/n-value --version= -y", exit: short.ExitUsage},
		{args: "delete a/n-value --version 0 -y", exit: short.ExitUsage},
		{args: "delete  -y", want: "the subject is empty", exit: short.ExitUsage},
		{args: "delete a/n-value --version latest -y", want: "STATUS a/n-value 3 soft-deleted"},
		{args: "get --id 3", want: "double"},
		{args: "delete a/n-value --version 3 -y", exit: short.ExitNotFound},
		{args: "delete a/n-value --version 3 --permanent -y", want: "permanently delete version 3"},
		{args: "get --id 3", exit: short.ExitNotFound},
		{args: "delete a/n-value --version 1 --permanent -y -o json", want: `[ { "subject": "a/n-value", "version": 1, "status": "deleted" } ]`},
		{args: "list a/n-value", want: "TYPE a/n-value 2 2 AVRO"},
		{args: "delete a/n-value -y", want: "STATUS a/n-value 2 soft-deleted"},
		{args: "delete a/n-value -y", exit: short.ExitNotFound},
		{args: "delete a/n-value --version latest --permanent -y", exit: short.ExitNotFound},
		{args: "get --id 2", want: "long"},
		{args: "delete a/n-value --permanent -y", want: "STATUS a/n-value 2 deleted"},
		{args: "get --id 2", exit: short.ExitNotFound},
		{args: "delete a/n-value --permanent --if-exists -o json", want: "[]"},
	})
}

func TestASchemaThatAnotherImportsIsInUse(t *testing.T) {
	const syntax = `syntax = "proto3"; `
	runSteps(t, []step{
		{args: "register money - --type protobuf", input: syntax + `message Money { int64 cents = 1; }`},
		{args: "register bills - --type protobuf --reference m.proto:money:1", input: syntax + `import "m.proto"; message Bill { Money total = 1; }`},
		{args: "delete money --permanent -y", want: "referenced by version 1 of subject 'bills'", exit: short.ExitConflict},
		{args: "delete bills -y"},
		{args: "delete money --permanent -y", want: "only soft so far", exit: short.ExitConflict},
	})
}

func TestCompatibilityIsShownAndSet(t *testing.T) {
	runSteps(t, []step{
		{args: "register n-value - --type avro", input: `"int"`},
		{args: "compatibility -o json", want: `{ "compatibility": "BACKWARD" }`},
		{args: "compatibility n", want: "Did you mean n-value?", exit: short.ExitNotFound},
		{args: "compatibility --set full", want: "from BACKWARD to FULL in the registry URL", exit: short.ExitNotConfirmed},
		{args: "compatibility  --set none -y", want: "the subject is empty", exit: short.ExitUsage},
		{args: "compatibility n-value", want: "BACKWARD"},
		{args: "compatibility --set full -y"},
		{args: "compatibility n-value -o json", want: `{ "subject": "n-value", "compatibility": "FULL" }`},
		{args: "register n-value - --type avro", input: `"string"`, exit: short.ExitConflict},
		{args: "compatibility n-value --set sideways", want: "FULL_TRANSITIVE", exit: short.ExitUsage},
		{args: "compatibility n-value --set none", want: "NONE"},
		{args: "register n-value - --type avro", input: `"string"`, want: "version 2"},
		{args: "compatibility", want: "FULL"},
		{args: "compatibility later --set forward", want: "does not exist yet"},
		{args: "compatibility later", want: "FORWARD"},
	})
}
