package dev

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/httpd"
)

func TestAServicesLogOutlivesARestartUntilItIsFull(t *testing.T) {
	c := &cluster{dir: t.TempDir()}
	path := filepath.Join(c.dir, registryName+".log")
	runOnce := func(message string) string {
		s := c.startService(t.Context(), registryName, func(_ context.Context, _ map[string]string, env httpd.Environment) error {
			env.Log.Info(message)
			return nil
		}, nil)
		must(t, s.stop())
		text, err := os.ReadFile(path)
		must(t, err)
		return string(text)
	}
	runOnce("first")
	if text := runOnce("second"); !strings.Contains(text, "first") || !strings.Contains(text, "second") {
		t.Errorf("after a restart: %s", text)
	}
	must(t, os.Truncate(path, serviceLogBytes))
	if text := runOnce("third"); strings.Contains(text, "second") || !strings.Contains(text, "third") {
		t.Errorf("after a rotation: %.200s", text)
	}
	if info, err := os.Stat(path + ".1"); err != nil || info.Size() != serviceLogBytes {
		t.Errorf("the full log: %v, %v", info, err)
	}
}

func TestASecureNodeHasAnAuditLog(t *testing.T) {
	c := &cluster{dir: "/demo", nodes: 2, port: defaultPort, logDirs: 1, secure: true}
	if got := c.settings(2, nil)["barnabas.audit.file"]; got != "/demo/node-2/audit.log" {
		t.Errorf("barnabas.audit.file=%s", got)
	}
}
