package compat

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// notServed are the tests of franz-go's package kgo that skip themselves or are left
// out, with what they need. Everything else has to pass.
var notServed = map[string]string{
	"TestOAuthAuth":                            "a cluster with OAUTHBEARER",
	"TestSCRAMAuth":                            "a cluster with SCRAM",
	"TestSCRAMAuthBadCredentials":              "a cluster with SCRAM",
	"TestIssueProduceBrokerTooOldFailsRecords": "a broker that is too old",
}

// TestFranzGoOwnTests runs the tests of the client's own package against the node.
func TestFranzGoOwnTests(t *testing.T) {
	var apache *kit.Apache
	if *server == "apache" {
		var err error
		if apache, err = kit.InstallApache(); err != nil {
			t.Fatal(err)
		}
	}
	runFranzGoTests(t, startServer(t, apache).Address(), 1)
}

// TestFranzGoOwnTestsOnThreeNodes runs them against a cluster, with three replicas.
func TestFranzGoOwnTestsOnThreeNodes(t *testing.T) {
	var s kit.Server
	var err error
	if *server == "apache" {
		s, err = kit.InstallApache()
	} else {
		s, err = kit.BuildBarnabas(t.TempDir())
	}
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := kit.NewCluster(s, t.TempDir(), kit.ClusterOptions{Combined: 3})
	if err != nil {
		t.Fatal(err)
	}
	cluster.EndWith(t)
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	runFranzGoTests(t, cluster.Bootstrap(), 3)
}

func runFranzGoTests(t *testing.T, seeds string, replicationFactor int) {
	binary := filepath.Join(t.TempDir(), "kgo.test")
	if out, err := exec.Command("go", "test", "-c", "-o", binary, "github.com/twmb/franz-go/pkg/kgo").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	dir, err := exec.Command("go", "list", "-f", "{{.Dir}}", "github.com/twmb/franz-go/pkg/kgo").Output()
	if err != nil {
		t.Fatal(err)
	}
	run := func(args []string, env ...string) (passed int) {
		cmd := exec.CommandContext(t.Context(), binary, append(args, "-test.v", "-test.timeout=10m")...)
		cmd.Dir = strings.TrimSpace(string(dir))
		cmd.Env = append(append(os.Environ(), "KGO_SEEDS="+seeds, fmt.Sprint("KGO_TEST_RF=", replicationFactor), "KGO_TEST_RECORDS=20000", "KGO_TEST_UNSAFE=1"), env...)
		out, runErr := cmd.CombinedOutput()
		for name, result := range results(out) {
			_, listed := notServed[name]
			switch {
			case result == "PASS":
				passed++
			case result == "SKIP" && listed:
			default:
				t.Errorf("%s: %s", name, result)
			}
		}
		if runErr != nil {
			t.Errorf("%v\n%s", runErr, out[max(0, len(out)-20_000):])
		}
		t.Logf("%d tests have passed (%v)", passed, append(args, env...))
		return passed
	}
	if passed := run(nil); passed < 157 {
		t.Errorf("only %d tests have passed", passed)
	}
	// Groups and transactions once more, while each connection is cut after a second.
	if passed := run([]string{"-test.run=^(TestGroupETL|TestTxnEtl)$"}, "KGO_TEST_CHAOS=1"); passed != 2 {
		t.Errorf("%d of 2 tests have passed with connections that are cut", passed)
	}
}

var resultLine = regexp.MustCompile(`^--- (PASS|SKIP|FAIL): (\w+)`)

// results finds what became of each test in the output of -test.v.
func results(out []byte) map[string]string {
	found := map[string]string{}
	for line := range bytes.Lines(out) {
		if m := resultLine.FindSubmatch(line); m != nil {
			found[string(m[2])] = string(m[1])
		}
	}
	return found
}
