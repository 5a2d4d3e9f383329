package compat

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestSecureCommandWritesClientProperties gives the files of barnabas secure, unchanged, to the
// Java client and to librdkafka.
func TestSecureCommandWritesClientProperties(t *testing.T) {
	apache, err := kit.InstallApache()
	must(t, err)
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	must(t, err)
	run := func(cmd *exec.Cmd) string {
		t.Helper()
		out, err := kit.Run(cmd)
		must(t, err)
		if out.Exit != 0 {
			t.Fatalf("%v: %+v", cmd.Args, out)
		}
		return out.Stdout
	}
	tool := func(args ...string) string { return run(exec.CommandContext(t.Context(), barnabas.Binary, args...)) }

	// The clients' port is the one that is tested. The others need not follow it.
	ports, err := kit.FreePorts(3)
	must(t, err)
	dir := t.TempDir()
	address := fmt.Sprint("127.0.0.1:", ports[0])
	steps := tool("secure", "--dir", dir, "--port", strconv.Itoa(ports[0]))
	move := strings.NewReplacer(fmt.Sprint("127.0.0.1:", ports[0]+1), fmt.Sprint("127.0.0.1:", ports[1]),
		fmt.Sprint("127.0.0.1:", ports[0]+2), fmt.Sprint("127.0.0.1:", ports[2]), fmt.Sprint("127.0.0.1:", ports[0]+3), "127.0.0.1:0", "'", "")
	file := filepath.Join(dir, "node-1", "server.properties")
	java := filepath.Join(dir, "admin.properties")
	text, err := os.ReadFile(file)
	must(t, err, os.WriteFile(file, []byte(move.Replace(string(text))), 0o600))
	tool(strings.Fields(move.Replace(regexp.MustCompile(`storage format .*`).FindString(steps)))...)
	startUntilReady(t, barnabas, file)
	for _, topic := range []string{"java", "librdkafka"} {
		tool("topics", "--bootstrap-server", address, "--command-config", java, "--create", "--topic", topic, "--partitions", strconv.Itoa(Partitions))
	}

	cases := t.TempDir()
	must(t, os.Symlink(java, filepath.Join(cases, "java")))
	if got := run(apache.Program("256m", "java/Secure.java", cases, strconv.Itoa(secureRecords))); got != "java ok\n" {
		t.Error(got)
	}
	k := kcat{args: []string{"-F", filepath.Join(dir, "admin-librdkafka.properties"), "-X", "fetch.wait.max.ms=10"}}
	must(t, writeAndRead(k, login{Topic: "librdkafka", Address: address}))
}

// startUntilReady runs a server until the test ends.
func startUntilReady(t *testing.T, barnabas *kit.Barnabas, properties string) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	server := exec.Command(barnabas.Binary, "server", properties)
	server.Stdout = log
	server.Stderr = log
	must(t, server.Start(), log.Close())
	t.Cleanup(func() {
		if err := server.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Error(err)
		}
		_ = server.Wait() // it reports the kill
	})
	testwait.Contains(t, func() string {
		text, err := os.ReadFile(log.Name())
		must(t, err)
		return string(text)
	}, "Barnabas is ready")
}
