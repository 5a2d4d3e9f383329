package restore

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/backup/state"
)

func TestARefusedValueIsLeftOutWithoutShorteningARetention(t *testing.T) {
	type configs = map[string]string
	failure := errors.New("the target is down")
	validate := func(_ context.Context, c configs) error {
		for _, value := range c {
			if value == "bad" {
				return kerr.InvalidConfig
			}
		}
		switch {
		case c["a"] == "needs b" && c["b"] == "":
			return kerr.PolicyViolation
		case c["a"] == "fails":
			return failure
		}
		return nil
	}
	for name, c := range map[string]struct {
		configs, overrides, want configs
		kind                     state.Kind
		warnings                 int
		err                      error
	}{
		"all are accepted": {configs: configs{"a": "1"}, want: configs{"a": "1"}},
		"one is refused":   {configs: configs{"a": "bad", "b": "1", "retention.ms": "5"}, want: configs{"b": "1", "retention.ms": "5"}, warnings: 1},
		"the retention is refused": {
			configs:  configs{"retention.ms": "bad", "retention.bytes": "bad", "cleanup.policy": "bad", "delete.retention.ms": "bad", "min.compaction.lag.ms": "bad"},
			want:     configs{"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "", "delete.retention.ms": state.ForeverMs, "min.compaction.lag.ms": state.ForeverMs},
			warnings: 5,
		},
		"one needs a later one":        {configs: configs{"a": "needs b", "b": "1", "c": "bad"}, want: configs{"a": "needs b", "b": "1"}, warnings: 1},
		"an override is refused":       {configs: configs{"a": "bad"}, overrides: configs{"a": "bad"}, err: kerr.InvalidConfig},
		"segments need tiering":        {configs: configs{remoteStorageKey: "bad"}, kind: state.Tiered, err: kerr.InvalidConfig},
		"segments need their policy":   {configs: configs{"cleanup.policy": "bad"}, kind: state.Tiered, err: kerr.InvalidConfig},
		"copied records need neither":  {configs: configs{remoteStorageKey: "bad"}, want: configs{}, warnings: 1},
		"a failure is no refusal":      {configs: configs{"a": "fails", "b": "bad"}, err: failure},
		"neither is one at the outset": {configs: configs{"a": "fails"}, err: failure},
	} {
		topic := &Topic{Kind: c.kind, configs: maps.Clone(c.configs)}
		err := (&configFilter{validate: validate, results: map[string]error{}}).filter(t.Context(), topic, c.overrides)
		if c.err != nil {
			c.want = c.configs
		}
		if !errors.Is(err, c.err) || !maps.Equal(topic.configs, c.want) || len(topic.Warnings) != c.warnings {
			t.Errorf("%s: got %v, %q and %v", name, topic.configs, topic.Warnings, err)
		}
	}
}

func TestAnEmptyCleanupPolicyDeletesNothing(t *testing.T) {
	p, orders := newOrdersPlan()
	p.defaults = map[string]string{"retention.ms": "1", "cleanup.policy": "delete"}
	if got := p.retention(orders, "retention.ms"); got != 1 {
		t.Errorf("with the default policy, the retention is %d", got)
	}
	orders.configs["cleanup.policy"] = ""
	if got := p.retention(orders, "retention.ms"); got != -1 {
		t.Errorf("with an empty policy, the retention is %d", got)
	}
}
