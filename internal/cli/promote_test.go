package cli

import (
	"context"
	"io"
	"strings"
	"testing"

	"barnabas/internal/testnode"
)

func TestAnInterruptedPromotionIsNotSilenced(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t)
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var stderr strings.Builder
	exit := clusterCommand(ctx, []string{"promote", "--bootstrap-server", node.Addr(), "--source-lost"}, Streams{Stdout: io.Discard, Stderr: &stderr})
	if !strings.Contains(stderr.String(), context.Canceled.Error()) {
		t.Errorf("exit code %d\n%s", exit, &stderr)
	}
}
