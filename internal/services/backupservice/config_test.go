package backupservice

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup"
)

func TestAllowDeniedTakesOnlyKindsOfSettings(t *testing.T) {
	read := func(value string) (config, error) {
		return readConfig(map[string]string{"bootstrap.servers": "source.test:9092", "store": "s3://bucket/prefix", "allow.denied": value}, slog.New(slog.DiscardHandler))
	}
	if c, err := read("quotas, defaults"); err != nil || !slices.Equal(c.options.AllowDenied, []backup.Setting{backup.Quotas, backup.Defaults}) {
		t.Errorf("the options have %q, and the error is %v", c.options.AllowDenied, err)
	}
	if _, err := read("records"); err == nil || !strings.Contains(err.Error(), "group.configs") {
		t.Errorf("the error is %v", err)
	}
}
