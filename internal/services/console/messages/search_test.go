package messages

import (
	"testing"

	"barnabas/client"
)

func TestAnUnreadHighWatermarkIsNotCountedAsNothing(t *testing.T) {
	u := update{Uncommitted: new(int64)}
	u.countUncommitted(nil, map[client.TopicPartition]int64{{Topic: "t"}: 5})
	if u.Uncommitted != nil || len(u.Unknown) != 1 {
		t.Errorf("%+v", u)
	}
}
