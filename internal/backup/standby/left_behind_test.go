package standby

import (
	"testing"

	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
)

func TestOnlyRecordsThatWouldStayBehindAreAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		lack  string
		topic restore.Topic
		want  string
	}{
		"hidden topics":           {lack: state.LacksHiddenTopics + ": denied", want: "on the topic *"},
		"a hidden topic":          {lack: state.LacksHiddenTopic + "t: denied", want: "stay behind: t."},
		"an unreadable topic":     {lack: state.LacksRecords + "t: denied", want: "stay behind: t."},
		"an excluded one":         {lack: state.LacksRecords + "excluded: denied"},
		"a setting":               {lack: "the quotas: denied"},
		"unprotected records":     {topic: restore.Topic{Source: "t", Kind: state.Unprotected, Missing: 1}, want: "stay behind: t."},
		"an empty topic":          {topic: restore.Topic{Source: "t", Kind: state.Unprotected}},
		"a backup that is behind": {topic: restore.Topic{Source: "t", Kind: state.Copied, Missing: 1}},
	} {
		var report Report
		var point state.Point
		point.Lacks = []string{c.lack}
		refuseLeftBehind(&report, part{Exclude: []string{"excluded"}}, point, []*restore.Topic{&c.topic})
		wantText(t, name, report.Problems, c.want)
	}
}
