package connectors

import (
	"cmp"
	"slices"
	"strings"
)

// Condition sums up a connector and its tasks. A worker reports a connector as RUNNING whatever its tasks do.
type Condition struct {
	Label string `json:"label"`
	// Tone is ok, warn, bad or neutral.
	Tone string `json:"tone"`
}

func (i Instance) hasFailed() bool { return i.State == "FAILED" }

func (i Instance) isStalled() bool { return strings.HasPrefix(i.Trace, stalledPrefix) }

func (i Instance) isNotRunning() bool { return i.State != "RUNNING" }

// reportsProblem reports whether the trace has more than a count of altered records, which the
// configuration asks for.
func (i Instance) reportsProblem() bool {
	for line := range strings.Lines(i.Trace) {
		if !strings.HasPrefix(line, "altered: ") {
			return true
		}
	}
	return false
}

func (s status) condition() Condition {
	all := append([]Instance{s.Connector}, s.Tasks...)
	state := cmp.Or(s.Connector.State, "UNASSIGNED")
	switch {
	case s.Connector.hasFailed():
		return Condition{Label: "Failed", Tone: "bad"}
	case slices.ContainsFunc(s.Tasks, Instance.hasFailed):
		return Condition{Label: "Task failed", Tone: "bad"}
	case slices.ContainsFunc(all, Instance.isStalled):
		return Condition{Label: "Stalled", Tone: "bad"}
	case state == "STOPPED":
		return Condition{Label: "Stopped", Tone: "neutral"}
	case state != "RUNNING":
		return Condition{Label: state[:1] + strings.ToLower(state[1:]), Tone: "warn"}
	case len(s.Tasks) == 0:
		return Condition{Label: "No tasks", Tone: "warn"}
	case slices.ContainsFunc(s.Tasks, Instance.isNotRunning):
		return Condition{Label: "Task not running", Tone: "warn"}
	case slices.ContainsFunc(all, Instance.reportsProblem):
		return Condition{Label: "Needs attention", Tone: "warn"}
	}
	return Condition{Label: "Running", Tone: "ok"}
}
