package run

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/imagevars"
)

func TestVariablesNeverChangeAServiceThatStartsWithoutThem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "worker.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers=own:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := strings.Fields("BOOTSTRAP_SERVERS=k:1 GROUP_ID=g CONFIG_STORAGE_TOPIC=c OFFSET_STORAGE_TOPIC=o CONNECT_LISTENERS=http://:1")
	s := Service{Variables: imagevars.Connect()}
	for _, given := range []struct{ files, overrides []string }{{[]string{file}, nil}, {nil, []string{"bootstrap.servers=own:1"}}} {
		var log strings.Builder
		c, err := s.configure(given.files, given.overrides, environ, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil || !maps.Equal(c.Properties, map[string]string{"bootstrap.servers": "own:1"}) || !strings.Contains(log.String(), "have no effect") {
			t.Errorf("%v: %v, %v, log %q", given, c.Properties, err, &log)
		}
	}
	c, err := s.configure(nil, []string{"listeners=http://:2"}, environ, slog.New(slog.DiscardHandler))
	if err != nil || c.Properties["group.id"] != "g" || c.Properties["listeners"] != "http://:2" {
		t.Errorf("with variables and an override: %v, %v", c.Properties, err)
	}
}

func TestLevelOfAnImageKeepsWarnings(t *testing.T) {
	for word, want := range map[string]slog.Level{"": slog.LevelInfo, "TRACE": slog.LevelDebug, "OFF": slog.LevelWarn} {
		if got := imageLevel(word, slog.New(slog.DiscardHandler)); got != want {
			t.Errorf("%q gives %v, want %v", word, got, want)
		}
	}
}
