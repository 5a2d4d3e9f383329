package schema_test

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/schema"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

func TestSchemasAreRegisteredCheckedAndShown(t *testing.T) {
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	t.Chdir(t.TempDir())
	url, _ := registrytest.Start(t, testnode.Start(t).Addr())
	const order = `{"type":"record","name":"Order","doc":"` + "\u009b" + `","fields":[{"name":"id","type":"long"}`
	for name, text := range map[string]string{
		"v1.avsc":      order + "]}\n",
		"windows.AVSC": string(tooltest.EncodeUTF16("\uFEFF"+order+"]}\r\n", binary.LittleEndian)),
		"v2.json":      order + `,{"name":"note","type":"string","default":""}]}`,
		"broken.avsc":  order + `,{"name":"due","type":"long"}]}`,
		"invalid.avsc": order,
		"money.proto":  `syntax = "proto3"; message Money { int64 cents = 1; }`,
		"bill.proto":   `syntax = "proto3"; import "money.proto"; message Bill { Money total = 1; }`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		args, want string
		exit       int
	}{
		{args: "list -o json", want: "[]\n"},
		{args: "check orders-value v1.avsc", want: "does not exist yet"},
		{args: "check orders-value invalid.avsc", want: "invalid JSON", exit: short.ExitConflict},
		{args: "register orders-value v1.avsc", want: "as version 1, with the id 1."},
		{args: "register orders-value windows.AVSC", want: "as version 1, with the id 1."},
		{args: "check orders-value broken.avsc", want: "due", exit: short.ExitConflict},
		{args: "check orders-value broken.avsc -o json", want: `"compatible": false`, exit: short.ExitConflict},
		{args: "register orders-value broken.avsc", want: "due", exit: short.ExitConflict},
		{args: "check orders-value v2.json", want: "is compatible"},
		{args: "register orders-value v2.json -o json", want: `"version": 2`},
		{args: "register a/money money.proto", want: "id 3"},
		{args: "register bills bill.proto --reference money.proto:a/money:1", want: "id 4"},
		{args: "register piped -", want: "--type", exit: short.ExitUsage},
		{args: "register piped - --type json", want: "id 5"},
		{args: "list", want: "SUBJECT       VERSION  ID  TYPE\na/money       1        3   PROTOBUF\nbills         1        4   PROTOBUF\norders-value  2        2   AVRO\npiped         1        5   JSON\n"},
		{args: "list orders-value", want: "orders-value  1        1   AVRO\norders-value  2 "},
		{args: "get orders-value", want: "      \"name\": \"note\",\n"},
		{args: "get orders-value --version 1", want: `"doc": "\u009B"`},
		{args: "get --id 3", want: "message Money {\n"},
		{args: "get bills -o json", want: `"subject": "a/money"`},
		{args: "get orders", want: "Did you mean orders-value?", exit: short.ExitNotFound},
		{args: "get orders-value --version 9", want: "40402", exit: short.ExitNotFound},
		{args: "get", want: "--id", exit: short.ExitUsage},
	} {
		var out strings.Builder
		o := tool.IO{Context: t.Context(), Stdin: strings.NewReader(`{"type":"object"}`), Stdout: &out, Stderr: &out}
		if exit := short.Run(schema.Command(), append(strings.Fields(step.args), "--registry", url), o); exit != step.exit || !strings.Contains(out.String(), step.want) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s", step.args, exit, step.exit, step.want, &out)
		}
	}
}
