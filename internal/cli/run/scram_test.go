package run

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAddSCRAMReachesTheFormatAndQuotesNoPassword(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "users")
	if err := os.WriteFile(file, []byte("SCRAM-SHA-256=[name=a,password=p]\r\n\r\nSCRAM-SHA-512=[name=b,password=p]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := parse([]string{"--add-scram", "@" + file, "--add-scram", "SCRAM-SHA-256=[name=c,password=p]"})
	if err != nil {
		t.Fatal(err)
	}
	if o, err := configure(a, []string{"HOME=" + dir}, slog.New(slog.DiscardHandler)); err != nil || len(o.Cluster.Credentials) != 3 {
		t.Errorf("%d credentials, %v", len(o.Cluster.Credentials), err)
	}
	if _, err := readSCRAMUsers([]string{"SCRAM-SHA-256=[name=a,password=p,hunter2]"}); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Error(err)
	}
	if _, err := parse([]string{"server.properties", "--add-scram", "x"}); err == nil {
		t.Error("--add-scram is accepted where nothing is formatted")
	}
}
