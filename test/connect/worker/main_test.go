package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"barnabas/test/kit"
)

var barnabas *kit.Barnabas

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "connect-worker-")
	if err == nil {
		barnabas, err = kit.BuildBarnabas(dir)
	}
	exit := 1
	if err == nil {
		exit = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(exit)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startBroker starts a node and returns its address.
func startBroker(t *testing.T, kind kit.Server) string {
	t.Helper()
	node, err := kit.NewNode(kind, filepath.Join(t.TempDir(), "node"))
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	return node.Address()
}

func apache(t *testing.T) *kit.Apache {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a JVM")
	}
	a, err := kit.InstallApache()
	check(t, err)
	return a
}
