package release

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// shell runs commands for a user who has a directory of profiles, and no terminal.
type shell struct {
	t              *testing.T
	binary, config string
}

func newShell(t *testing.T, b *kit.Barnabas) shell {
	return shell{t: t, binary: b.Binary, config: t.TempDir()}
}

func (s shell) run(args ...string) kit.Output {
	cmd := exec.CommandContext(testwait.Context(s.t), s.binary, args...)
	cmd.Dir = s.config
	cmd.Env = append(os.Environ(), "BARNABAS_CONFIG_DIR="+s.config, "BARNABAS_PROFILE=")
	out, err := kit.Run(cmd)
	check(s.t, err)
	return out
}

// mustRun returns the standard output of a command that has to succeed.
func (s shell) mustRun(args ...string) string {
	s.t.Helper()
	out := s.run(args...)
	if out.Exit != 0 {
		s.t.Fatalf("%q: exit %d\n%s%s", args, out.Exit, out.Stdout, out.Stderr)
	}
	return out.Stdout
}

// shortCommandLines run in this order, on the node of startServices.
var shortCommandLines = []string{
	"topic create orders -p 2 -c retention.ms=-1", "topic create orders", "topic list -o json", "topic describe orders -o json", "topic describe missing",
	"schema register orders-value order.avsc -o json", "schema list -o json", "schema get orders-value -o json", "schema get missing",
	"schema check orders-value other.avsc",
	"produce orders orders.jsonl -k key -H source=file", "consume orders -g billing -o json", "consume --unknown",
	"group list -o json", "group describe billing -o json", "group describe missing", "group seek billing --to start --dry-run -o json",
	"user create alice --password secret", "user list -o json", "topic delete orders",
}

// shortCommandResults lists what a script depends on: exit codes, and the fields of the JSON output.
func shortCommandResults(t *testing.T, node *kit.Node, registry *kit.Service) (facts []string) {
	s := newShell(t, binary(t))
	writeLines(t, filepath.Join(s.config, "order.avsc"), []string{`{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`})
	writeLines(t, filepath.Join(s.config, "other.avsc"), []string{`"string"`})
	writeLines(t, filepath.Join(s.config, "orders.jsonl"), []string{`{"id":1}`})
	s.mustRun("profile", "create", "test", "-b", node.Address(), "--registry", registry.URL, "--use")
	for _, line := range shortCommandLines {
		out := s.run(strings.Fields(line)...)
		facts = append(facts, fmt.Sprintf("%s: exit %d", line, out.Exit))
		if out.Exit == 0 && strings.HasSuffix(line, "-o json") {
			var document any
			check(t, json.Unmarshal([]byte(out.Stdout), &document))
			facts = append(facts, jsonTypes(line+": $", document)...)
		}
		// The broker learns of these changes a moment after the controller has responded.
		switch {
		case strings.HasPrefix(line, "topic create "):
			testwait.Equal(t, "the new topic", 0, func() int { return s.run("topic", "describe", "orders").Exit })
		case strings.HasPrefix(line, "user create "):
			testwait.Contains(t, func() string { return s.mustRun("user", "list") }, "alice")
		}
	}
	return facts
}

// jsonTypes lists the path and the type of each value in a document that is not null.
func jsonTypes(path string, document any) (facts []string) {
	switch value := document.(type) {
	case map[string]any:
		for name, field := range value {
			facts = append(facts, jsonTypes(path+"."+name, field)...)
		}
	case []any:
		facts = append(facts, path+" array")
		for _, element := range value {
			facts = append(facts, jsonTypes(path+"[]", element)...)
		}
	case float64:
		facts = append(facts, path+" number")
	case string, bool:
		facts = append(facts, fmt.Sprintf("%s %T", path, value))
	}
	return facts
}

// commandAliases reads the page that is generated from the commands' help; a unit test keeps the two equal.
func commandAliases(t *testing.T) (facts []string) {
	command := ""
	for _, line := range readLines(t, filepath.Join(tree(t), "docs", "reference", "cli.md")) {
		if strings.HasPrefix(line, "##") {
			command = strings.TrimLeft(line, "# ")
		}
		if aliases, ok := strings.CutPrefix(line, "Aliases: "); ok {
			for alias := range strings.SplitSeq(aliases, ", ") {
				facts = append(facts, fmt.Sprintf("barnabas %s: alias %s", command, alias))
			}
		}
	}
	return facts
}
