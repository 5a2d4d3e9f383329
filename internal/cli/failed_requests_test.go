package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// The tables are those of package requestfault. Each of them checks that it has all of its subcommands.
func TestEachOwnCommandThatChangesAClusterHasATableOfFailedRequests(t *testing.T) {
	const scenarios = "short/scenarios"
	tables := map[string][]string{
		"topic": {scenarios}, "consume": {scenarios}, "produce": {scenarios}, "group": {scenarios},
		"schema": {scenarios}, "user": {scenarios}, "acl": {scenarios}, "dead-letters": {scenarios},
		"connect": {"tools/connectors"}, "restore-records": {"tools/records"}, "cluster": {"tools/backups", "tools/rebalance"},
	}
	// These run a service, write only local files, or only read.
	exempt := []string{"dev", "console", "backup", "standby", "kubernetes-secrets", "kubernetes-updater", "kubernetes-locator", "broker", "profile", "secure", "health", "doctor", "completion", "manual", "version"}
	for _, c := range commands() {
		isKafkas := c.script != ""
		if !isKafkas && tables[c.name] == nil && !slices.Contains(exempt, c.name) {
			t.Errorf("%s needs a table of failed requests, unless it changes no cluster", c.name)
		}
		for _, dir := range tables[c.name] {
			if _, err := os.Stat(filepath.Join(dir, "failed_requests_test.go")); err != nil {
				t.Errorf("the table of %s: %v", c.name, err)
			}
		}
	}
}
