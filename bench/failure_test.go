package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"barnabas/test/kit"
)

func TestAFailedWorkloadLeavesTheServersLog(t *testing.T) {
	s := &side{dir: t.TempDir(), name: "A"}
	failing := workload{name: "w", run: func(s *side) (outcome, error) {
		s.node = &kit.Node{ID: 2, Dir: t.TempDir()}
		return outcome{}, errors.Join(errors.New("refused"), os.WriteFile(s.node.LogFile(), []byte("the reason"), 0o600))
	}}
	if _, _, err := s.runGroup(context.Background(), []workload{failing}, 0); err == nil {
		t.Error("the failure was not reported")
	}
	kept, err := filepath.Glob(filepath.Join(s.dir, "*", "node-2.log"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept %v: %v", kept, err)
	}
	if text, err := os.ReadFile(kept[0]); string(text) != "the reason" {
		t.Errorf("kept %q: %v", text, err)
	}
}
