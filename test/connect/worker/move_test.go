package worker

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"barnabas/test/kit"
)

// TestMovingConnectorsBetweenTwoGroups follows docs/connect/java-connectors.md.
func TestMovingConnectorsBetweenTwoGroups(t *testing.T) {
	p := &pipeline{T: t, dir: t.TempDir()}
	bootstrap := startBroker(t, barnabas)
	java, err := kit.StartWorker(t, apache(t), p.dir, kit.WorkerOptions{Bootstrap: bootstrap, Group: "connect-java"})
	check(t, err)
	ours, err := kit.StartWorker(t, barnabas, p.dir, kit.WorkerOptions{Bootstrap: bootstrap})
	check(t, err)
	command := func(w *kit.Worker, verb string, args ...string) []byte {
		t.Helper()
		out, err := kit.Run(exec.Command(barnabas.Binary, append([]string{"connect", verb, "--url", w.URL}, args...)...))
		check(t, err)
		if out.Exit != 0 {
			t.Fatalf("connect %s %v: %s%s", verb, args, out.Stdout, out.Stderr)
		}
		return []byte(out.Stdout)
	}
	save := func(name string, content []byte) string {
		file := filepath.Join(p.dir, name)
		check(t, os.WriteFile(file, content, 0o600))
		return file
	}
	configs := map[string]map[string]string{
		"source": {"connector.class": "FileStreamSource", "file": filepath.Join(p.dir, "in"), "topic": "lines"},
		"moves":  {"connector.class": "FileStreamSink", "file": filepath.Join(p.dir, "moves"), "topics": "lines"},
		"stays":  {"connector.class": "FileStreamSink", "file": filepath.Join(p.dir, "stays"), "topics": "lines"},
	}
	describe := func(name, state string) string {
		text, err := json.Marshal(map[string]any{"name": name, "config": configs[name], "initial_state": state})
		check(t, err)
		return save(name+".json", text)
	}
	p.grow(300)
	for name := range configs {
		command(java, "apply", describe(name, "RUNNING"))
	}
	p.expect(300, "moves", "stays")

	for _, name := range []string{"source", "moves"} {
		command(java, "stop", name)
		check(t, java.WaitState(name, "STOPPED", 0))
		command(ours, "apply", describe(name, "STOPPED"))
		check(t, ours.WaitState(name, "STOPPED", 0))
	}
	p.grow(100)
	command(ours, "offsets", "source", "--alter", save("offsets.json", command(java, "offsets", "source", "-o", "json")))
	command(ours, "resume", "source", "moves")
	command(java, "delete", "source", "moves", "--yes")
	p.expect(400, "moves", "stays")
}
