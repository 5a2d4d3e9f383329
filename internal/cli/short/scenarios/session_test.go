package scenarios

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest/groupscript"
	"barnabas/internal/config"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var (
	apache     = flag.String("apache", "", "the address of a running server, whose super user is ANONYMOUS")
	apacheSASL = flag.String("apache-sasl", "", "its listener with SCRAM, and with PLAIN for the super user admin, password p")
)

func TestMain(m *testing.M) {
	testrun.Tune()
	dir, err := os.MkdirTemp("", "profiles")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := cmp.Or(os.Setenv(profile.DirVariable, dir), os.Unsetenv(profile.Variable)); err != nil {
		panic(err)
	}
	m.Run()
}

// session runs command lines against one node.
type session struct {
	t       *testing.T
	address string
	login   []string
	stage   *groupscript.Stage // nil with a login
	input   string
	run     func(short.Command, []string, tool.IO) int
}

func start(t *testing.T, options ...kafkatest.Option) session {
	t.Parallel()
	address := *apache
	if address == "" {
		address = testnode.Start(t, append(options, kafkatest.Config("group.streams.initial.rebalance.delay.ms", "0"), kafkatest.Config("group.streams.assignment.interval.ms", "0"),
			kafkatest.Config("group.share.assignment.interval.ms", "0"))...).Addr()
	}
	return session{t: t, address: address, stage: groupscript.NewStage(t, address), run: short.Run}
}

func startSecured(t *testing.T) session {
	t.Parallel()
	address := *apacheSASL
	if address == "" {
		address = testnode.Start(t,
			kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
			kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
			kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+" required username=admin password=p user_admin=p;"),
			kafkatest.Config("authorizer.class.name", config.StandardAuthorizer),
			kafkatest.Config("super.users", "User:admin;User:ANONYMOUS")).Addr()
	}
	return session{t: t, address: address, run: short.Run}.as("PLAIN", "admin", "p")
}

func (s session) as(mechanism, name, password string) session {
	module := jaas.ScramModule
	if mechanism == "PLAIN" {
		module = jaas.PlainModule
	}
	s.login = []string{"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=" + mechanism,
		"-X", "sasl.jaas.config=" + module + ` required username="` + name + `" password="` + password + `";`}
	return s
}

// typing returns a session on a terminal.
func (s session) typing(input string) session {
	s.input = input
	s.run = short.RunOnTerminal
	return s
}

func (s session) piping(input string) session {
	s.input = input
	return s
}

// call splits a line at spaces. It returns standard output and then standard error.
func (s session) call(line string) (output string, exit int) {
	words := strings.Fields(line)
	command, _ := clusterCommands().Find(words[0])
	var stdout, stderr bytes.Buffer
	exit = s.run(command, slices.Concat(words[1:], []string{"-b", s.address}, s.login),
		tool.IO{Context: s.t.Context(), Stdin: strings.NewReader(s.input), Stdout: &stdout, Stderr: &stderr})
	return stdout.String() + stderr.String(), exit
}

// matches treats a run of white space as one space. A text that begins with ! must be absent.
func matches(output string, texts []string) bool {
	output = " " + strings.Join(strings.Fields(output), " ") + " "
	return !slices.ContainsFunc(texts, func(text string) bool {
		text, absent := strings.CutPrefix(text, "!")
		return strings.Contains(output, text) == absent
	})
}

func (s session) expect(exit int, line string, texts ...string) {
	s.t.Helper()
	output, got := s.call(line)
	s.t.Logf("$ %s\n%s", line, output)
	if got != exit || !matches(output, texts) {
		s.t.Fatalf("%s: exit %d, want %d and %q", line, got, exit, texts)
	}
}

// await is expect for what a broker shows a moment after the controller has changed it.
func (s session) await(exit int, line string, texts ...string) {
	s.t.Helper()
	testwait.NoError(s.t, line, func() error {
		output, got := s.call(line)
		if got != exit || !matches(output, texts) {
			return fmt.Errorf("exit %d, want %d and %q\n%s", got, exit, texts, output)
		}
		s.t.Logf("$ %s\n%s", line, output)
		return nil
	})
}
