package compat

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// TestJavaShareConsumer plays the scenarios of java/Share.java.
func TestJavaShareConsumer(t *testing.T) {
	apache, err := kit.InstallApache()
	if err != nil {
		t.Fatal(err)
	}
	node := startServer(t, apache, "group.share.min.record.lock.duration.ms=1000", "group.share.min.heartbeat.interval.ms=500")
	ctx, cancel := context.WithTimeout(t.Context(), workloadLimit)
	defer cancel()
	out, err := exec.CommandContext(ctx, "java", "-cp", apache.ClassPath(), "java/Share.java", node.Address(), "share-").CombinedOutput()
	for _, scenario := range []string{"implicit", "explicit", "close", "renew", "record-limit", "read-committed"} {
		if !strings.Contains(string(out), "ok "+scenario+"\n") {
			t.Errorf("scenario %s has not passed", scenario)
		}
	}
	if err != nil || t.Failed() {
		t.Fatalf("%v\n%s", err, out[max(0, len(out)-5000):])
	}
}
