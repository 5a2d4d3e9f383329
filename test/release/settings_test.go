package release

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/test/kit"
)

// TestIgnoredSettingsDoNotHideReleasedData starts the image's command on a directory of the
// release, with variables that the release ignored.
func TestIgnoredSettingsDoNotHideReleasedData(t *testing.T) {
	t.Parallel()
	if recording() {
		t.Skip("the release has no baseline for this")
	}
	dir := t.TempDir()
	check(t, kit.Untar(releases[0].file("stopped.tar.gz"), dir))
	meta := strings.Join(readLines(t, filepath.Join(dir, "data", "meta.properties")), "\n")
	cluster := regexp.MustCompile(`cluster.id=(.*)`).FindStringSubmatch(meta)[1]

	cmd := exec.Command(binary(t).Binary, "server", "--auto-format", "--default-log-dir=data")
	cmd.Dir = dir
	cmd.Env = []string{
		"KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "BARNABAS_ADMIN_LISTENER=none",
		"KAFKA_LOG_DIRS=volume", "KAFKA_CFG_NODE_ID=0", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@127.0.0.1:0", "CLUSTER_ID=AAAAAAAAAAAAAAAAAAABAA",
	}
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
	for _, name := range []string{"KAFKA_LOG_DIRS", "KAFKA_CFG_NODE_ID", "AAAAAAAAAAAAAAAAAAABAA"} {
		if !slices.ContainsFunc(strings.Split(log.String(), "\n"), func(line string) bool {
			return strings.Contains(line, "is not applied") && strings.Contains(line, name)
		}) {
			t.Errorf("no warning about %s:\n%s", name, &log)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "volume")); err == nil {
		t.Error("a second directory was formatted")
	}
}
