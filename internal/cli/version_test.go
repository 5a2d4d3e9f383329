package cli

import (
	"runtime"
	"strings"
	"testing"

	"barnabas/internal/base/version"
)

func TestVersion(t *testing.T) {
	for _, word := range []string{"version", "--version"} {
		stdout, _, exit := call("barnabas", word)
		if exit != 0 || !strings.HasPrefix(stdout, "Barnabas v"+version.Number) || !strings.Contains(stdout, "Apache Kafka 4.4.0\n") || !strings.Contains(stdout, runtime.Version()) {
			t.Errorf("%s: exit %d\n%s", word, exit, stdout)
		}
	}
	for command, want := range map[string]string{"console": version.OfBuild(), "topics": "4.4.0", "server": "4.4.0"} {
		if stdout, _, exit := call("barnabas", command, "--version"); exit != 0 || stdout != want+"\n" {
			t.Errorf("%s --version: exit %d, %q, want %q", command, exit, stdout, want)
		}
	}
}

func TestHelpOfEveryCommand(t *testing.T) {
	for _, c := range commands() {
		want, _, _ := call("barnabas", c.name, "--help")
		if stdout, stderr, exit := call("barnabas", "help", c.name); exit != 0 || stdout == "" || stdout != want {
			t.Errorf("%s: exit %d\n%s%s", c.name, exit, stdout, stderr)
		}
	}
	if stdout, _, _ := call("barnabas", "help", "storage", "format"); !strings.Contains(stdout, "--cluster-id") {
		t.Errorf("help of a subcommand:\n%s", stdout)
	}
	if _, stderr, exit := call("barnabas", "help", "nosuch"); exit != 1 || !strings.Contains(stderr, `unknown command "nosuch"`) {
		t.Errorf("exit %d, %s", exit, stderr)
	}
}
