package doctor

import (
	"slices"
	"strings"
	"testing"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/kafka"
)

func TestHeldTopicsAreNamed(t *testing.T) {
	e := &exam{topics: map[string]balance.Settings{"plain": {}, "held": {kafka.RestoreInProgressKey: {Value: "true"}}}}
	e.judgeHeldTopics()
	expectFindings(t, e, "Topics that a restore holds")
	if got := e.report.Findings[0].Examples; !slices.Equal(got, []string{"held"}) {
		t.Errorf("the finding names %v", got)
	}
}

func TestAStandbysTopicsAreOnlyNoted(t *testing.T) {
	const source = "npRIs8SrQSeJeDnISxusFA"
	e := &exam{topics: map[string]balance.Settings{
		"released": {kafka.RestoreFollowsKey: {Value: source}},
		"followed": {kafka.RestoreFollowsKey: {Value: source}, kafka.RestoreInProgressKey: {Value: "true"}},
		"readable": {kafka.RestoreFollowsKey: {Value: source}, kafka.RestoreInProgressKey: {Value: "true"}, kafka.RestoreReadableKey: {Value: "true"}},
	}}
	e.judgeHeldTopics()
	expectFindings(t, e, "Topics of a standby, which can be read", "Topics of a standby that cannot be read")
	for i, topic := range []string{"readable", "followed"} {
		if f := e.report.Findings[i]; f.Severity != Note || !slices.Equal(f.Examples, []string{topic}) || strings.Contains(f.Action, "delete") {
			t.Errorf("the finding is %+v", f)
		}
	}
}
