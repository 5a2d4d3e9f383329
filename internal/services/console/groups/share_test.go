package groups

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops/whyclient"
	"barnabas/internal/clientkit/groupadmin"
)

func TestTheLeadersReportsOmitTopicsThatTheUserMayNotDescribe(t *testing.T) {
	reported := []whyclient.SharePartition{{Topic: "secret", Leader: -1}, {Topic: "t", Leader: -1}}
	got := visibleShares(reported, map[client.TopicPartition]int32{{Topic: "t"}: -1})
	if len(got) != 1 || got[0].Topic != "t" || got[0].InFlight != nil || len(got[0].Findings) != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestTheLagOfAShareGroupIsNeverAPartialSum(t *testing.T) {
	lagging := groupadmin.ShareOffset{StartOffset: 3, Lag: 5}
	for name, c := range map[string]struct {
		other groupadmin.ShareOffset
		lag   int64
		known bool
	}{
		"known":         {other: lagging, lag: 10, known: true},
		"never fetched": {other: groupadmin.ShareOffset{StartOffset: -1, Lag: -1}, lag: 5, known: true},
		"without lag":   {other: groupadmin.ShareOffset{StartOffset: 3, Lag: -1}},
		"failed":        {other: groupadmin.ShareOffset{StartOffset: -1, Lag: -1, Err: client.ErrTimeout}},
	} {
		if sum, known := shareProgress([]groupadmin.ShareOffset{lagging, c.other}); sum.lag != c.lag || known != c.known {
			t.Errorf("%s: got %+v, %t", name, sum, known)
		}
	}
}
