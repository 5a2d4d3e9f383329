package cluster

import (
	"testing"
)

func TestApiVersionIsTold(t *testing.T) {
	n := func(v int16) *int16 { return &v }
	for want, a := range map[string]apiVersion{
		"Produce(0): 0 to 13 [usable: 13]":                  {0, "Produce", n(0), n(13)},
		"Produce(0): 0 to 99 [usable: 13]":                  {0, "Produce", n(0), n(99)},
		"OffsetDelete(47): 0 [usable: 0]":                   {47, "OffsetDelete", n(0), n(0)},
		"Produce(0): 50 to 99 [unusable: node too new]":     {0, "Produce", n(50), n(99)},
		"JoinGroup(11): UNSUPPORTED":                        {11, "JoinGroup", nil, nil},
		"CreateTopics(19): 0 to 1 [unusable: node too old]": {19, "CreateTopics", n(0), n(1)},
		"UNKNOWN(999): 0 to 1":                              {999, "UNKNOWN", n(0), n(1)},
	} {
		if got := a.text(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
