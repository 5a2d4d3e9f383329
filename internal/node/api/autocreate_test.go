package api_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/node"
	"barnabas/internal/protocol/kafka"
)

// TestLogNamesTheSettingThatKeepsGroupsAway: a single broker with Kafka's defaults has
// neither groups nor transactions, and clients only learn that there is no coordinator.
func TestLogNamesTheSettingThatKeepsGroupsAway(t *testing.T) {
	log := &testwait.Log{}
	f := launch(t, t.TempDir(), func(o *node.Options) {
		o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}, "offsets.topic.replication.factor=3")
	f.awaitServing()
	c := f.conn("PLAINTEXT")
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKeys = 4, []string{"g"}
	const refusal = "cannot be created"
	testwait.Contains(t, func() string {
		resp, _ := c.exchange(req)
		if code := kafka.ErrorCode(resp.(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode); code != kafka.ErrCoordinatorNotAvailable {
			t.Fatalf("answer %v", code)
		}
		return log.String()
	}, refusal)
	for range 20 {
		c.exchange(req)
	}
	f.stop()
	told := 0
	for line := range strings.Lines(log.String()) {
		if !strings.Contains(line, refusal) {
			continue
		}
		told++
		if told > 1 {
			t.Errorf("told again: %s", line)
		}
		for _, want := range []string{"topic=__consumer_offsets", "error=INVALID_REPLICATION_FACTOR", "setting=offsets.topic.replication.factor", "reason="} {
			if !strings.Contains(line, want) {
				t.Errorf("%s is not in %s", want, line)
			}
		}
	}
}
