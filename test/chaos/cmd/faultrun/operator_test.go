package main

import (
	"regexp"
	"strings"
	"testing"
)

// The first five scripts lose records, or depose a live leader, on release 0.2.
// KIT_BARNABAS selects that binary.
func TestLongOperatorsAndNetworksLoseNothing(t *testing.T) {
	for _, c := range []struct{ name, flags, script string }{
		{"a failed disk", "-seed 1 -replicas 2 -log-dirs 2", "last-leader-replace-disk"},
		{"a removed partition", "-seed 1", "last-leader-remove-partition"},
		{"an empty disk without ELR", "-seed 1 -replicas 2 -elr=false", "last-leader-replace-disk"},
		{"an old backup", "-seed 1", "rolling-restart,last-leader-restore-backup"},
		{"the relay of the last leader", "-seed 1 -relays -unclean -replicas 2 -elr=false", "last-leader-relay-restart,last-leader-relay-restart"},
		{"relays", "-seed 1 -relays -unclean", "relay-restart-all,relay-restart+reject,change-address,cancel-reassignment"},
		{"segments", "-seed 1", "last-leader-remove-newest-segment,last-leader-remove-oldest-segment,last-leader-remove-middle-segment"},
		{"full disks", "-seed 1 -default-timeouts", "full-disk-election,full-disk-restart"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out := faultrun(t, 0, append(strings.Fields(c.flags), "-script", c.script)...)
			for _, kind := range strings.FieldsFunc(c.script, func(r rune) bool { return r == '+' || r == ',' }) {
				if !regexp.MustCompile(`(?m)^  ` + kind + ` +\d+$`).MatchString(out) {
					t.Errorf("the summary does not count %s", kind)
				}
			}
		})
	}
}
