package release

import (
	"bufio"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestIgnoredSettingsDoNotHarmReleasedData runs the image's command on a directory of 0.1, with variables that
// this release ignored. The node must neither start empty nor apply a retention that nobody has confirmed.
func TestIgnoredSettingsDoNotHarmReleasedData(t *testing.T) {
	t.Parallel()
	if recording() {
		t.Skip("the release has no baseline for this")
	}
	const adopt, retention = "BARNABAS_ADOPT_SETTINGS=true", "KAFKA_CFG_LOG_RETENTION_MS=3600000"
	dir := t.TempDir()
	check(t, kit.Untar(releases[0].file("stopped.tar.gz"), dir))

	elsewhere := []string{"KAFKA_LOG_DIRS=volume", "KAFKA_CFG_NODE_ID=0", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@127.0.0.1:0", "CLUSTER_ID=AAAAAAAAAAAAAAAAAAABAA"}
	expectRefusedStart(t, imageCommand(t, dir, elsewhere...), "KAFKA_LOG_DIRS", "KAFKA_CFG_NODE_ID")
	expectRefusedStart(t, imageCommand(t, dir, append(elsewhere, adopt)...), "KAFKA_LOG_DIRS", "KAFKA_CFG_NODE_ID")
	expectRefusedStart(t, imageCommand(t, dir, retention), "KAFKA_CFG_LOG_RETENTION_MS", adopt)
	expectReleasedNode(t, imageCommand(t, dir, retention, adopt))
	expectReleasedNode(t, imageCommand(t, dir, retention))
}

func imageCommand(t *testing.T, dir string, variables ...string) *exec.Cmd {
	cmd := exec.CommandContext(testwait.Context(t), binary(t).Binary, "server", "--auto-format", "--default-log-dir=data")
	cmd.Dir = dir
	cmd.Env = append([]string{"KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "BARNABAS_ADMIN_LISTENER=none"}, variables...)
	return cmd
}

// expectRefusedStart requires a message that names the released directory and some settings, and no new file.
func expectRefusedStart(t *testing.T, cmd *exec.Cmd, settings ...string) {
	t.Helper()
	before := filesIn(t, cmd.Dir)
	out, err := kit.Run(cmd)
	check(t, err)
	for _, text := range append(settings, filepath.Join(cmd.Dir, "data")) {
		if out.Exit != 1 || !strings.Contains(out.Stderr, text) {
			t.Fatalf("exit %d; want 1 and a message with %s:\n%s%s", out.Exit, text, out.Stdout, out.Stderr)
		}
	}
	expectLines(t, filesIn(t, cmd.Dir), before)
}

func filesIn(t *testing.T, dir string) (names []string) {
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	return names
}

// expectReleasedNode requires that the command starts as the node of the released directory, and stops it.
func expectReleasedNode(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	meta := strings.Join(readLines(t, filepath.Join(cmd.Dir, "data", "meta.properties")), "\n")
	cluster := regexp.MustCompile(`cluster.id=(.*)`).FindStringSubmatch(meta)[1]
	var log strings.Builder
	cmd.Stderr = &log
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	ready, _ := bufio.NewReader(stdout).ReadString('\n') // compared below
	check(t, cmd.Process.Signal(syscall.SIGTERM))
	if err := cmd.Wait(); err != nil || !strings.Contains(ready, "node 1 of cluster "+cluster) {
		t.Fatalf("%v: %s\n%s", err, ready, &log)
	}
}
