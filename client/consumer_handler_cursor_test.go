package client

import "testing"

func TestPositionThatChangedDuringTheHandlerIsRewoundOnlyIfItSkipsRecords(t *testing.T) {
	const unfinished = 5
	deleted := [16]byte{1}
	for name, test := range map[string]struct {
		state partitionState
		want  bool
	}{
		"unchanged":                   {partitionState{position: 9}, true},
		"being reset":                 {partitionState{position: -1}, true},
		"truncated below the record":  {partitionState{position: 3}, false},
		"kept in a re-created topic":  {partitionState{position: 9, deletedID: deleted, inherited: true}, true},
		"reset in a re-created topic": {partitionState{position: 9, deletedID: deleted}, false},
	} {
		if got := test.state.needsRewindTo(unfinished); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
