package cli

import (
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersion(t *testing.T) {
	for _, word := range []string{"version", "--version"} {
		stdout, _, exit := call("barnabas", word)
		if exit != 0 || !strings.HasPrefix(stdout, "Barnabas ") || !strings.Contains(stdout, "Apache Kafka 4.4.0\n") || !strings.Contains(stdout, runtime.Version()) {
			t.Errorf("%s: exit %d\n%s", word, exit, stdout)
		}
	}
	commit := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for want, info := range map[string]*debug.BuildInfo{
		"development build": nil,
		"v1.2.3":            {Main: debug.Module{Version: "v1.2.3"}},
		"development build (commit 0123456789ab, modified)": {Main: debug.Module{Version: "(devel)"}, Settings: commit},
	} {
		if got := buildVersion(info); got != want {
			t.Errorf("%q, want %q", got, want)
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
