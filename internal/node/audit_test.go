package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/node/metrics"
)

func TestANodeWritesItsAuditLogBeforeItStops(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, t.TempDir(), "barnabas.audit.file="+file)
	n.create("audited", 1, nil)
	page := n.scrape()
	for _, id := range []metrics.ID{metrics.AuditDropped, metrics.AuditFailing} {
		if name := metrics.Table()[id].Name; page[name] == nil || sum(page[name]) != 0 {
			t.Errorf("%s is %v", name, page[name])
		}
	}
	n.stop()
	text, err := os.ReadFile(file)
	if err != nil || strings.Count(string(text), `"TOPIC:audited"`) != 1 {
		t.Errorf("the audit log holds %q, %v", text, err)
	}
}
