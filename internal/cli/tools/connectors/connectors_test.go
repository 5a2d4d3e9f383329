package connectors

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/connect/connectors/file"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/worker"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// shell runs the tool against one worker.
type shell struct {
	*testing.T
	url, dir string
}

// run returns "exit CODE" and both outputs, with runs of spaces as one.
func (s shell) run(line string) string {
	var out strings.Builder
	args := append(strings.Fields(strings.ReplaceAll(line, "DIR", s.dir)), "--url", s.url)
	exit := Connect(args, tool.IO{Context: s.Context(), Stdout: &out, Stderr: &out})
	words := strings.FieldsFunc(strings.ReplaceAll(out.String(), s.dir, "DIR"), func(r rune) bool { return r == ' ' })
	return fmt.Sprintf("exit %d\n%s", exit, strings.Join(words, " "))
}

func (s shell) expect(line string, parts ...string) {
	s.Helper()
	got := s.run(line)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			s.Errorf("%s prints:\n%s\nwant: %s", line, got, part)
		}
	}
}

func (s shell) await(line, part string) {
	s.Helper()
	testwait.Contains(s.T, func() string { return s.run(line) }, part)
}

func (s shell) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(strings.ReplaceAll(text, "DIR", s.dir)), 0o600); err != nil {
		s.Fatal(err)
	}
}

func startWorker(t *testing.T) shell {
	dir := t.TempDir()
	properties := map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr(), "listeners": "http://127.0.0.1:0", "offset.flush.interval.ms": "20",
		"key.converter": "StringConverter", "value.converter": "StringConverter", "offset.storage.file.filename": filepath.Join(dir, "offsets")}
	ctx, cancel := context.WithCancel(context.Background())
	ready := make(chan []string, 1)
	done := make(chan error, 1)
	go func() {
		done <- worker.RunStandalone(ctx, slices.Concat(convert.Plugins(), file.Plugins()), properties, nil,
			httpd.Environment{Log: slog.New(slog.DiscardHandler), Version: "1.2", Ready: func(urls []string) { ready <- urls }})
		close(ready)
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	urls := <-ready
	if urls == nil {
		t.FailNow()
	}
	return shell{T: t, url: urls[0], dir: dir}
}

func TestLifeOfConnectors(t *testing.T) {
	s := startWorker(t)
	s.write("in", "one\ntwo\n")
	s.write("source.properties", "name=a/b?c\nconnector.class=FileStreamSource\ntopic=t\nfile=DIR/in\n")
	s.write("sink.json", `{"name":"sink","config":{"connector.class":"FileStreamSink","topics":"t","file":"DIR/out","value.converter":"LongConverter","fiel":1}}`)
	s.write("wrong.json", `{"name":"wrong","connector.class":"FileStreamSource","tasks.max":0}`)
	s.write("unknown.json", `{"name":"unknown","connector.class":"com.example.Missing"}`)

	s.expect("apply DIR/source.properties DIR/wrong.json DIR/unknown.json", "exit 1", "nothing was changed", "DIR/wrong.json: Invalid value 0", `"topic"`, "DIR/unknown.json: ", "com.example.Missing")
	s.expect("apply DIR/source.properties --dry-run", "exit 0\nConnector a/b?c is valid.")
	s.expect("list -o json", "exit 0\n{}\n")
	s.expect("apply DIR/source.properties DIR/sink.json", "exit 0", "Warning: DIR/sink.json: ", "fiel", "Connector a/b?c was created.\nConnector sink was created.")
	s.expect("apply DIR/source.properties", "is unchanged")
	s.await("list", "NAME TYPE STATE TASKS CLASS\na/b?c source RUNNING 1 RUNNING FileStreamSource\nsink sink RUNNING 1 FAILED FileStreamSink\n")
	s.expect("describe sink", "task 0 FAILED 127.0.0.1:", "Failure of task 0:\n ", "\nvalue.converter=LongConverter\n")
	s.expect("restart sink --only-failed", "exit 0")
	s.expect("restart sink --task 0", "exit 0")
	s.expect("restart sink --task 4", "exit 1", "sink-4")
	s.write("sink.json", `{"name":"sink","connector.class":"FileStreamSink","topics":"t","file":"DIR/out"}`)
	s.expect("apply DIR/sink.json", "exit 0\nConnector sink was updated.")
	s.await("offsets sink", `{"kafka_offset":2}`)
	s.await("describe sink", "Topics: t\n")

	s.await("offsets a/b?c", `{"filename":"DIR/in"} {"identity":"1:8:4101211915","position":8}`)
	s.expect("offsets a/b?c --reset", "exit 1", "STOPPED")
	s.expect("stop a/b?c", "exit 0")
	s.await("list", "source STOPPED none")
	s.write("offsets.json", strings.Replace(strings.TrimPrefix(s.run("offsets a/b?c -o json"), "exit 0"), `"position": 8`, `"position": 4`, 1))
	s.expect("offsets a/b?c --alter DIR/offsets.json", "exit 0", "altered")
	s.write("comma.json", "{\n\"offsets\":[],\n}")
	s.expect("offsets a/b?c --alter DIR/comma.json", "exit 1", "DIR/comma.json: ", "line 3")
	s.expect("resume a/b?c", "exit 0")
	s.await("offsets sink", `{"kafka_offset":3}`)
	s.expect("pause sink", "exit 0")
	s.await("list", "sink PAUSED 1 PAUSED")
	s.expect("delete sink", "exit 5", "delete 1 connector on "+s.url, "add --yes")
	s.expect("delete none sink -y", "exit 1", "Deleted connector sink.", "none not found")

	s.expect("plugins", "source 1.2 org.apache.kafka.connect.file.FileStreamSourceConnector")
	s.expect("plugins --all", "converter 1.2 org.apache.kafka.connect.json.JsonConverter")
	s.expect("plugins FileStreamSource", "topic STRING (required)", "tasks.max INT 1")
}

func TestWrongCommandLines(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer server.Close()
	s := shell{T: t, url: server.URL, dir: t.TempDir()}
	for line, want := range map[string]string{
		"": "must be one of list, ", "lst": "must be one of", "list x": "no arguments", "describe": "takes one NAME", "delete a --dry-run": "no option --dry-run",
		"list -o yaml": "only json", "offsets a --reset --alter f": "exclude", "restart a --task x": "x", "apply DIR/none": "DIR/none", "list --command-config f": "https",
	} {
		s.expect(line, "exit 1", want)
	}
	if requests.Load() > 0 {
		t.Error("a wrong command line has reached the worker")
	}
	s.expect("list", "exit 1", "not that of a Connect worker")
	server.Close()
	s.expect("list", "exit 1", "no response from a worker at "+s.url)
}

func TestTextOfTheWorkerIsEscaped(t *testing.T) {
	const evil = `"a\u001b[2J\u009b\u202e\r"`
	const status = `{"connector":{"state":` + evil + `,"worker_id":` + evil + `,"trace":` + evil + `},"tasks":[{"state":` + evil + `}]}`
	const info = `{"name":` + evil + `,"type":` + evil + `,"config":{` + evil + `:` + evil + `}}`
	var conflicts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, known := map[string]string{
			"/connectors": `{` + evil + `:{"info":` + info + `,"status":` + status + `}}`, "/connectors/a": info, "/connectors/a/status": status,
			"/connectors/a/topics": `{"a":{"topics":[` + evil + `]}}`, "/connectors/a/offsets": "{\"offsets\":[{\"partition\":{\"a\":\"\u009b\"}}],\"message\":" + evil + `}`,
			"/connector-plugins": `[{"class":` + evil + `}]`,
		}[r.URL.Path]
		if !known {
			code := 500
			if conflicts.Add(1) == 1 {
				code = 409
			}
			w.WriteHeader(code)
			body = fmt.Sprintf(`{"error_code":%d,"message":%s}`, code, evil)
		}
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	s := shell{T: t, url: server.URL, dir: t.TempDir()}
	for _, line := range []string{"list", "list -o json", "describe a", "describe a -o json", "offsets a", "offsets a -o json", "offsets a --reset", "plugins", "pause a"} {
		if got := s.run(line); strings.ContainsAny(got, "\x1b\u009b\u202e\r") || !strings.Contains(got, `\u009b`) {
			t.Errorf("%s prints %q", line, got)
		}
	}
	if conflicts.Load() != 2 {
		t.Errorf("a request was made %d times, want once more after a 409", conflicts.Load())
	}
}
