package restore

import (
	"testing"
	"time"
)

func TestAnOldPointWhoseRecordsExpireNeedsADecision(t *testing.T) {
	aged := func(age time.Duration) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			p.point.Ended = time.Now().Add(-age)
			orders.configs = map[string]string{"cleanup.policy": "delete", "retention.ms": "36000000"}
		}
	}
	old := aged(61 * time.Minute)
	warned := []string{"warning: older than retention.ms"}
	testReports(t, func(_ *testing.T, p *Plan, orders *Topic) { p.checkOldest(orders, 1) }, map[string]planCase{
		"an old point":       {change: old, want: []string{"problem: --allow-expired"}},
		"a recent point":     {change: aged(59 * time.Minute), want: warned},
		"allowed":            {change: both(old, func(p *Plan, _ *Topic) { p.options.AllowExpired = true }), want: warned},
		"a chosen retention": {change: both(old, func(p *Plan, _ *Topic) { p.options.Configs = map[string]string{"retention.ms": "36000000"} }), want: warned},
		"a continued run":    {change: both(old, func(_ *Plan, orders *Topic) { orders.createdEarlier = true }), want: warned},
	})
}
