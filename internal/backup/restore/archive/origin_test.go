package archive

import (
	"testing"
	"time"
)

func TestATopicIDKeepsTheTimeOfItsCut(t *testing.T) {
	for _, want := range []Origin{
		{Point: 1 << 30, Topic: 7},
		{Topic: 7, At: time.Now().UnixMilli()},
		{Topic: 7, At: time.Now().AddDate(-8, 0, 0).UnixMilli(), Unfinished: true},
	} {
		id, err := want.NewID()
		if got, ok := OriginOf(id); err != nil || !ok || got != want {
			t.Errorf("%+v is read as %+v (%v, %v)", want, got, ok, err)
		}
	}
}
