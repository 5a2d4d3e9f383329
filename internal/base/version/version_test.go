package version

import (
	"runtime/debug"
	"testing"
)

func TestTheCommitFollowsTheNumber(t *testing.T) {
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef"}
	for suffix, settings := range map[string][]debug.BuildSetting{
		"":                                 nil,
		" (commit 0123456789ab)":           {commit, {Key: "vcs.modified", Value: "false"}},
		" (commit 0123456789ab, modified)": {commit, {Key: "vcs.modified", Value: "true"}},
	} {
		if got, want := describe(settings), "v"+Number+suffix; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
