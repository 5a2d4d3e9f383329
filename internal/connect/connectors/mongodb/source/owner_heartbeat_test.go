package source

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/drivers/mongoconn"
)

func TestHeartbeatsMoveUnderThePrefixThatTheOwnerMayWrite(t *testing.T) {
	limits := &confine.Limits{Topic: func(_ context.Context, _ kmsg.ACLOperation, topic string) error {
		if !strings.HasPrefix(topic, "shop.") && !strings.HasPrefix(topic, "d.") {
			return os.ErrPermission
		}
		return nil
	}}
	for setting, want := range map[string]string{
		"topic.prefix=shop": "shop.__mongodb_heartbeats", "topic.prefix=": "d.__mongodb_heartbeats",
		"topic.prefix=pay": "__mongodb_heartbeats", "heartbeat.topic.name=beats": "beats",
	} {
		r := newRig(t, "publish.full.document.only.tombstone.on.delete=false", "heartbeat.interval.ms=60000", setting)
		c := configure(t, r.config)
		c.Confine(limits)
		c.dial = func(context.Context, mongoconn.Config, *slog.Logger) (deployment, error) { return &r.fake, nil }
		var err error
		r.source, err = r.task.Open(t.Context(), c)
		check(t, err)
		r.delete(1)
		check(t, r.drain())
		if got := r.task.Records; len(got) != 1 || got[0].Topic != want || !strings.Contains(c.AdviseOnTopic(want), "heartbeat.topic.name") {
			t.Errorf("%s: got %v", setting, got)
		}
	}
}
