package dev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/secure"
	"barnabas/internal/clientkit/serviceacl"
)

func TestDemoRefusesWhatItCannotRunWith(t *testing.T) {
	expectRefusal(t, t.TempDir(), "--demo --port 0 --kafka-only", "--demo needs the services")
	expectRefusal(t, filepath.Join(t.TempDir(), "a:b"), "--demo --port 0", "cannot contain : or }")
}

// test/connect/datagen runs the demonstration.
func TestDemoResumesWithTheAddressOfTheNewRun(t *testing.T) {
	c, err := newCluster(t.TempDir(), shape{nodes: 1, logDirs: 1, secure: true})
	must(t, err)
	must(t, c.createCredentials())
	if c.prepareDemo(service{}) != nil {
		t.Fatal("a demonstration runs without --demo")
	}
	must(t, c.enableDemo())
	c.logins.Passwords = secure.NewPasswords(serviceacl.Connect)
	first := c.prepareDemo(service{url: "https://127.0.0.1:1111"})
	must(t, first.err)
	for key, value := range first.connectorConfig(demoStreams()[0]) {
		if strings.Contains(value, "1111") || strings.Contains(value, c.logins.Passwords[serviceacl.Connect]) {
			t.Errorf("the connector's %s holds an address or a password", key)
		}
	}

	resumed, err := openCluster(arguments{dir: c.dir})
	must(t, err)
	if resumed.demo != demoResumed {
		t.Fatalf("the resumed cluster has the mode %d", resumed.demo)
	}
	must(t, resumed.prepareDemo(service{url: "https://127.0.0.1:2222"}).err)
	path := filepath.Join(c.dir, demoFile)
	text, err := os.ReadFile(path)
	must(t, err)
	info, err := os.Stat(path)
	must(t, err)
	if !strings.Contains(string(text), "2222") || info.Mode().Perm() != 0o600 {
		t.Errorf("%s has the mode %v, or lacks the new address", demoFile, info.Mode())
	}
}
