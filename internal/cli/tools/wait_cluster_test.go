package tools

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
)

// TestToolsWaitForABrokerThatStarts: a script starts a broker and creates a topic right
// after.
func TestToolsWaitForABrokerThatStarts(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t)
	if err := node.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		tool func([]string, tool.IO) int
		line string
		want string
	}{
		{topics.Topics, "--create --topic early", "Created topic early.\n"},
		{transactions.Transactions, "list", "TransactionalId"},
	} {
		var stdout bytes.Buffer
		stderr, exit := tooltest.Watch("No node can be reached"), make(chan int, 1)
		args := append([]string{"--bootstrap-server", node.Addr()}, strings.Fields(c.line)...)
		go func() {
			exit <- c.tool(args, tool.IO{Context: t.Context(), Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: stderr})
		}()
		select {
		case <-stderr.Seen:
		case code := <-exit:
			t.Fatalf("%s: ended with %d before there was a node:\n%s%s", c.line, code, &stdout, &stderr.Written)
		}
		if err := node.Restart(); err != nil {
			t.Fatal(err)
		}
		if code := <-exit; code != 0 || !strings.HasPrefix(stdout.String(), c.want) || strings.Count(stderr.Written.String(), "\n") != 1 {
			t.Errorf("%s: exit %d\n%s%s", c.line, code, &stdout, &stderr.Written)
		}
		if err := node.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestToolsWaitAsLongAsTheyAreTold covers an address at which nobody listens, and a
// proxy that takes connections and closes them.
func TestToolsWaitAsLongAsTheyAreTold(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	hangsUp := make(chan struct{})
	go func() {
		defer close(hangsUp)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	for _, state := range []string{"a proxy", "nobody", "nobody, and a name that is none"} {
		servers := l.Addr().String()
		if strings.Contains(state, "a name") {
			servers += ",no..name:1"
		}
		begin := time.Now()
		_, stderr, exit := tooltest.Call(groups.ConsumerGroups, "--bootstrap-server", servers, "--timeout", "300", "--list")
		if took := time.Since(begin); exit != 0 || took < 300*time.Millisecond || !strings.Contains(stderr, "Timed out waiting for a node assignment") {
			t.Errorf("%s: exit %d after %v\n%s", state, exit, took, stderr)
		}
		if state == "a proxy" {
			_ = l.Close()
			<-hangsUp
		}
	}
	if _, stderr, _ := tooltest.Call(groups.ConsumerGroups, "--bootstrap-server", l.Addr().String(), "--list", "--state", "nosuch"); !strings.HasPrefix(stderr, "Invalid state list 'nosuch'") {
		t.Errorf("a mistake on the command line waits for a broker: %s", stderr)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	stderr, exit := tooltest.Watch("No node can be reached"), make(chan int, 1)
	go func() {
		exit <- topics.Topics([]string{"--bootstrap-server", l.Addr().String(), "--list"}, tool.IO{Context: ctx, Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: stderr})
	}()
	testwait.Receive(t, "the warning", stderr.Seen)
	interrupt()
	testwait.Receive(t, "the end after Ctrl-C", exit)
}
