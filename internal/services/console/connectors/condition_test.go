package connectors

import "testing"

func TestOnlyAConnectorWhoseTasksAllRunWithoutAProblemIsGreen(t *testing.T) {
	running := Instance{State: "RUNNING"}
	with := func(task Instance) status { return status{Connector: running, Tasks: []Instance{running, task}} }
	for _, c := range []struct {
		status status
		want   string
	}{
		{status: with(running), want: "ok Running"},
		{status: with(Instance{State: "RUNNING", Trace: "altered: 2 records"}), want: "ok Running"},
		{status: with(Instance{State: "RUNNING", Trace: "the file /in does not exist; waiting for it"}), want: "warn Needs attention"},
		{status: with(Instance{State: "RUNNING", Trace: "altered: 2 records\ngap: 1"}), want: "warn Needs attention"},
		{status: with(Instance{State: "RUNNING", Trace: "stalled: 3 retries"}), want: "bad Stalled"},
		{status: with(Instance{State: "UNASSIGNED"}), want: "warn Task not running"},
		{status: with(Instance{State: "FAILED"}), want: "bad Task failed"},
		{status: status{Connector: running}, want: "warn No tasks"},
		{status: status{Connector: Instance{State: "FAILED"}}, want: "bad Failed"},
		{status: status{Connector: Instance{State: "STOPPED"}}, want: "neutral Stopped"},
		{status: status{}, want: "warn Unassigned"},
	} {
		if got := c.status.condition(); got.Tone+" "+got.Label != c.want {
			t.Errorf("%+v: %+v, want %s", c.status, got, c.want)
		}
	}
}
