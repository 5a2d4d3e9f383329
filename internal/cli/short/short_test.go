package short

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func example(run func(*Call) error) Command {
	return Command{Name: "thing", About: "manage things", Commands: []Command{{
		Name: "delete", Aliases: []string{"rm"}, About: "delete things", Uses: Cluster | Registry | JSON | Confirmation, Run: run,
		Args: []Arg{{Name: "GROUP", Kind: Group}, {Name: "TOPIC", Kind: Topic, Optional: true, Many: true}},
		Options: []Option{{Name: "partitions", Letter: "p", Value: "N", Default: "1"}, {Name: "subject", Value: "NAME", Kind: Subject},
			{Name: "file", Value: "FILE", Kind: File}},
	}}}
}

func isolate(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "")
}

func runLine(t *testing.T, line string, run func(*Call) error) (output string, exit int) {
	var out strings.Builder
	exit = Run(example(run), strings.Fields(line), tool.IO{Context: t.Context(), Stdin: strings.NewReader("y\n"), Stdout: &out, Stderr: &out})
	return out.String(), exit
}

func TestCommandLines(t *testing.T) {
	echo := func(c *Call) error {
		n, err := c.Int("partitions", 1, 9)
		c.Printf("%v %d %v %s\n", c.Args, n, c.JSON(), c.Get("bootstrap-server"))
		return err
	}
	for _, c := range []struct {
		line, want string
		exit       int
	}{
		{line: "delete g", want: "[g] 1 false"},
		{line: "rm -p3 g a --output=JSON b", want: "[g a b] 3 true"},
		{line: "-b delete:1 delete g -p=4", want: "[g] 4 false delete:1"},
		{line: "delete -partitions 5 -- -g", want: "[-g] 5"},
		{line: "", want: "delete GROUP [TOPIC...]  delete things"},
		{line: "delete -h", want: "Usage: barnabas thing delete GROUP [TOPIC...] [options]"},
		{line: "help delete", want: "-p, --partitions N"},
		{line: "delete", want: "GROUP is missing", exit: ExitUsage},
		{line: "delete g -p", want: "--partitions needs a value", exit: ExitUsage},
		{line: "delete g -p -1", want: "from 1 to 9", exit: ExitUsage},
		{line: "delete g -p 1 -p 2", want: "more than once", exit: ExitUsage},
		{line: "delete g --yes=false", want: "--yes takes no value", exit: ExitUsage},
		{line: "delete g -o yaml", want: "one of text, json", exit: ExitUsage},
		{line: "delete g --partitons=secret", want: "unknown option --partitons. Did you mean: --partitions\n", exit: ExitUsage},
		{line: "delete g -zsecret", want: "unknown option -z\n", exit: ExitUsage},
		{line: "delte g", want: "Did you mean: barnabas thing delete\n", exit: ExitUsage},
		{line: "--delete g", want: "Did you mean: barnabas thing delete\n", exit: ExitUsage},
		{line: "frobnicate", want: "The commands are delete.", exit: ExitUsage},
	} {
		if out, exit := runLine(t, c.line, echo); exit != c.exit || !strings.Contains(out, c.want) {
			t.Errorf("%q: exit %d\n%s", c.line, exit, out)
		}
	}
}

func TestExitCodes(t *testing.T) {
	missing := &client.ResourceError{Resource: "topic a", Err: kerr.UnknownTopicOrPartition}
	for _, c := range []struct {
		err  error
		exit int
		want string
	}{
		{err: errors.New("broken\x1b[2J"), exit: ExitFailed, want: `barnabas thing delete: broken\x1b[2J`},
		{err: missing, exit: ExitNotFound, want: "Hint: barnabas topic list"},
		{err: errors.Join(missing, NotFoundf("no b")), exit: ExitNotFound, want: "\nbarnabas thing delete: no b\n"},
		{err: errors.Join(missing, kerr.TopicAlreadyExists), exit: ExitFailed, want: "topic a: "},
		{err: fmt.Errorf("line 3: %w", kerr.TopicAlreadyExists), exit: ExitConflict, want: "line 3: "},
		{err: fmt.Errorf("%w, because %w", io.EOF, io.ErrClosedPipe), exit: ExitFailed, want: "EOF, because"},
		{err: &registryclient.Error{Status: 404, Code: 40401}, exit: ExitNotFound},
		{err: &registryclient.Error{Status: 404, Code: 404}, exit: ExitFailed},
	} {
		if out, exit := runLine(t, "delete g", func(*Call) error { return c.err }); exit != c.exit || !strings.Contains(out, c.want) {
			t.Errorf("%v: exit %d\n%s", c.err, exit, out)
		}
	}
}

func TestADestructiveCommandNamesTheClusterAndNeedsAYes(t *testing.T) {
	isolate(t)
	if err := profile.Save(&profile.Profile{Name: "prod", Properties: map[string]string{profile.ServersKey: "a:1"}}); err != nil {
		t.Fatal(err)
	}
	command := example(func(c *Call) error { return c.Confirm("delete 1 thing", "x\ny") })
	for _, c := range []struct {
		run          func(Command, []string, tool.IO) int
		flag, answer string
		exit         int
	}{
		{run: RunOnTerminal, answer: "Yes\r\n"},
		{run: RunOnTerminal, answer: "\n", exit: ExitNotConfirmed},
		{run: RunOnTerminal, answer: "", exit: ExitNotConfirmed},
		{run: RunOnTerminal, answer: "yes, but\n", exit: ExitNotConfirmed},
		{run: Run, answer: "y\n", exit: ExitNotConfirmed},
		{run: Run, flag: "-y"},
	} {
		var stdout, stderr strings.Builder
		exit := c.run(command, strings.Fields("delete g --profile prod "+c.flag), tool.IO{Context: t.Context(), Stdin: strings.NewReader(c.answer), Stdout: &stdout, Stderr: &stderr})
		if exit != c.exit || stdout.Len() > 0 || !strings.HasPrefix(stderr.String(), "This will delete 1 thing on a:1 (profile prod):\n  x\\ny\n") {
			t.Errorf("%q %q: exit %d\n%s", c.flag, c.answer, exit, &stderr)
		}
	}
	if out, exit := runLine(t, "delete g -y --profile=", command.Commands[0].Run); exit != ExitUsage {
		t.Errorf("an empty --profile: exit %d\n%s", exit, out)
	}
}

func TestAnInterruptEndsTheQuestion(t *testing.T) {
	isolate(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stdin, keyboard := io.Pipe()
	defer func() { _ = keyboard.Close() }()
	command := example(func(c *Call) error { return c.Confirm("delete") })
	if exit := RunOnTerminal(command, []string{"delete", "g"}, tool.IO{Context: ctx, Stdin: stdin, Stdout: io.Discard, Stderr: io.Discard}); exit == 0 {
		t.Error("it is confirmed")
	}
}

func TestOutputIsAlignedAndHasNoControlCodes(t *testing.T) {
	show := func(c *Call) error {
		return c.Print("<\u009b\x1b>", []string{"NAME", "N"}, [][]string{{"a\x1b[0m", ""}, {"", "2"}})
	}
	for line, want := range map[string]string{"delete g": "NAME      N\na\\x1b[0m  -\n-         2\n", "delete g -o json": `"<\u009b\u001b>"` + "\n"} {
		if out, _ := runLine(t, line, show); out != want {
			t.Errorf("%s:\n%s", line, out)
		}
	}
}

func TestAClusterThatIsDownFailsAtTheFirstAttempt(t *testing.T) {
	isolate(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	out, exit := runLine(t, "delete g -X default.api.timeout.ms=3600000 -b "+l.Addr().String(), func(c *Call) error {
		_, err := c.Admin()
		return err
	})
	if exit != ExitFailed || !strings.Contains(out, "cannot connect to "+l.Addr().String()) {
		t.Errorf("exit %d\n%s", exit, out)
	}
}

func TestCompletion(t *testing.T) {
	isolate(t)
	node := testnode.Start(t, kafkatest.Topic("orders", 1), kafkatest.Topic("logs", 1))
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": node.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	for _, group := range []string{"billing", "bad\nname"} {
		if err := admin.AlterConsumerGroupOffsets(t.Context(), group, client.Offsets{{Topic: "orders"}: {}}); err != nil {
			t.Fatal(err)
		}
	}
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `["orders-value"]`) }))
	defer registry.Close()
	if err := profile.Save(&profile.Profile{Name: "test", Properties: map[string]string{profile.ServersKey: node.Addr(), profile.RegistryKey: registry.URL}}); err != nil {
		t.Fatal(err)
	}
	// A slow machine may miss the deadline of a completion, so each is repeated.
	for line, want := range map[string]string{
		"":                                 "delete",
		"--profile t":                      "test",
		"delete --pa":                      "--partitions",
		"delete -o ":                       "text json",
		"delete --output=j":                "--output=json",
		"delete --file ":                   "FILES",
		"delete --profile test b":          "billing",
		"--profile test rm g ":             "logs orders",
		"delete --profile test g logs o":   "orders",
		"delete --profile test --subject ": "orders-value",
		"delete --profile unknown ":        "",
	} {
		testwait.Equal(t, fmt.Sprintf("the completion of %q", line), want, func() string {
			offers, files := Complete(t.Context(), example(func(*Call) error { return nil }), strings.Split(line, " "))
			if files {
				return "FILES"
			}
			return strings.Join(offers, " ")
		})
	}
}

func TestSuggest(t *testing.T) {
	names := []string{"list", "alter", "describe", "delete"}
	for word, want := range map[string]string{"lsit": "list", "LIST": "list", "descibre": "describe", "desc": "describe", "alter-config": "alter", "x": "", "": "", "create": ""} {
		if got := Suggest(word, names); got != want {
			t.Errorf("%q: %q, want %q", word, got, want)
		}
	}
}
