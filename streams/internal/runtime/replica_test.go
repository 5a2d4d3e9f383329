package runtime

import (
	"testing"
	"time"
)

func TestWhichCheckpointsAreUsable(t *testing.T) {
	id, now := [16]byte{1}, time.UnixMilli(10_000)
	for name, c := range map[string]struct {
		checkpoint checkpoint
		log        logBounds
		usable     bool
	}{
		"empty":                     {checkpoint{}, logBounds{topicID: id, start: 5, end: 9}, true},
		"behind":                    {checkpoint{id, 6, 9_500}, logBounds{id, 5, 9, 1000, false}, true},
		"another topic":             {checkpoint{[16]byte{2}, 8, 9_500}, logBounds{id, 5, 9, 1000, true}, false},
		"before the log":            {checkpoint{id, 4, 9_500}, logBounds{id, 5, 9, 1000, true}, false},
		"after the log":             {checkpoint{id, 10, 9_500}, logBounds{id, 5, 9, 1000, true}, false},
		"old and complete":          {checkpoint{id, 9, 0}, logBounds{id, 5, 9, 1000, false}, true},
		"old, may lack a tombstone": {checkpoint{id, 8, 0}, logBounds{id, 5, 9, 1000, false}, false},
		"old, lacks a transaction":  {checkpoint{id, 7, 0}, logBounds{id, 5, 9, 1000, true}, false},
		"old, lacks only a marker":  {checkpoint{id, 8, 0}, logBounds{id, 5, 9, 1000, true}, true},
		"the marker has expired":    {checkpoint{id, 8, 0}, logBounds{id, 9, 9, 1000, true}, true},
	} {
		if reason := decodeCheckpoint(c.checkpoint.encode()).unusable(c.log, now); (reason == "") != c.usable {
			t.Errorf("%s: the reason is %q", name, reason)
		}
	}
}
