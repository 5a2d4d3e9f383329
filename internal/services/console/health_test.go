package console_test

import (
	"slices"
	"testing"

	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/services/console/consoletest"
)

func awaitReport(c *consoletest.Console) doctor.Report {
	var health struct {
		Report    doctor.Report
		Examining bool
	}
	c.Until("a finished examination", func() bool {
		c.Must("GET", "/api/health", nil, &health)
		return !health.Examining
	})
	return health.Report
}

func TestEachUserIsExaminedForWithItsOwnRights(t *testing.T) {
	t.Parallel()
	c := startSecured(t)
	if ofRoot := awaitReport(signIn(c, "root")); ofRoot.Partitions != 1 || ofRoot.Addresses != 1 {
		t.Errorf("for root: %+v", ofRoot)
	}
	ofAlice := awaitReport(signIn(c, "alice"))
	lacksRights := slices.ContainsFunc(ofAlice.Findings, func(f doctor.Finding) bool { return f.Check == "quorum" && f.Unchecked })
	if ofAlice.Partitions != 0 || ofAlice.Verdict != doctor.PartlyChecked || !lacksRights || ofAlice.Conditions == nil {
		t.Errorf("for alice: %+v", ofAlice)
	}
}
