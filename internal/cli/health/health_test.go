//go:build linux

package health

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
)

func testScope(t *testing.T) scope {
	return scope(fmt.Sprintf("@barnabas-test/%d/%s", os.Getpid(), t.Name()))
}

func mustStart(t *testing.T, s scope, command string) *Reporter {
	t.Helper()
	r, err := s.start(command)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

func expect(t *testing.T, s scope, want string, strict, lenient bool) {
	t.Helper()
	statuses := s.collect(t.Context())
	text, gotStrict := judge(statuses, false)
	_, gotLenient := judge(statuses, true)
	if !strings.Contains(text, want) || gotStrict != strict || gotLenient != lenient {
		t.Errorf("%q, healthy %v, and %v if lenient; want %q, %v and %v", text, gotStrict, gotLenient, want, strict, lenient)
	}
}

func TestEveryProcessOfTheScopeCounts(t *testing.T) {
	s := testScope(t)
	mustStart(t, s+"-other", "another container")
	expect(t, s, "No node or service", false, true)

	node := mustStart(t, s, "server")
	expect(t, s, "server: starting\n", false, false)
	node.Set(func() Status { return Status{Working: true, Text: "waiting"} })
	expect(t, s, "waiting\n", false, true)
	node.Set(func() Status { return Status{Ready: true, Text: "serving"} })
	expect(t, s, "serving\n", true, true)

	mustStart(t, s, "rest-proxy")
	expect(t, s, "serving\nrest-proxy: starting\n", false, false)
	node.Close()
	expect(t, s, "rest-proxy: starting\n", false, false)
}

func TestProcessWithoutAStatusIsUnhealthy(t *testing.T) {
	s := testScope(t)
	listener, err := net.Listen("unix", s.address(maxProcesses-1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Write([]byte(`{"ready":true`))
			_ = conn.Close()
		}
	}()
	expect(t, s, "does not report its status", false, false)
}

func TestProcessBeyondTheLimitRunsWithoutASocket(t *testing.T) {
	s := testScope(t)
	for range maxProcesses {
		mustStart(t, s, "server")
	}
	r, err := s.start("server")
	r.Close()
	if got := len(s.collect(t.Context())); err == nil || got != maxProcesses {
		t.Errorf("%d statuses, error %v", got, err)
	}
}
