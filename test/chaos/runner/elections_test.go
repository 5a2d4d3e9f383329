package runner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/test/chaos/workload"
)

func second(s float64) time.Time { return time.UnixMilli(int64(s * 1000)) }

// step is a change of the partition, as JSON fields, at a time in seconds.
type step struct {
	at     float64
	fields string
}

// dumpOf returns what dump-log prints for a partition on brokers 1, 2 and 3, which were
// unfenced at second 1, and for its changes.
func dumpOf(steps ...step) (dump []byte, records int64) {
	add := func(at float64, text string) {
		dump = fmt.Appendf(dump, "| offset: %d CreateTime: %d keySize: -1 valueSize: 9 sequence: -1 headerKeys: [] %s\n", records, second(at).UnixMilli(), text)
		records++
	}
	add(0, `LeaderChange: {"version":0,"leaderId":1}`)
	for id := 1; id <= 3; id++ {
		add(1, fmt.Sprintf(`payload: {"type":"BROKER_REGISTRATION_CHANGE_RECORD","version":0,"data":{"brokerId":%d,"brokerEpoch":15,"fenced":-1}}`, id))
	}
	add(1, `payload: {"type":"TOPIC_RECORD","version":0,"data":{"name":"t","topicId":"T"}}`)
	add(1, `payload: {"type":"PARTITION_RECORD","version":2,"data":{"partitionId":0,"topicId":"T","replicas":[1,2,3],"isr":[1,2,3],"leader":1}}`)
	for _, s := range steps {
		add(s.at, `payload: {"type":"PARTITION_CHANGE_RECORD","version":2,"data":{"partitionId":0,"topicId":"T",`+s.fields+`}}`)
	}
	return dump, records
}

func electionsOf(t *testing.T, steps ...step) []election {
	t.Helper()
	dump, count := dumpOf(steps...)
	records, err := parseDump(dump, 0, count)
	if err != nil {
		t.Fatal(err)
	}
	return newElectionLog("t").replay(records)
}

func TestEarlyUncleanElectionsAreFound(t *testing.T) {
	const unclean = `"leader":3,"isr":[3],"leaderRecoveryState":1`
	alone := step{at: 1.5, fields: `"isr":[1]`}
	offline := step{at: 10, fields: `"isr":[],"leader":-1,"eligibleLeaderReplicas":[1]`}
	for name, c := range map[string]struct {
		steps    []step
		expiries []time.Time
		want     bool
	}{
		"a live leader is replaced":     {steps: []step{alone, {10, unclean}}, want: true},
		"after a moment offline":        {steps: []step{alone, offline, {10.3, unclean}}, want: true},
		"the state is not set":          {steps: []step{alone, {10, `"leader":3,"isr":[3]`}}, want: true},
		"an earlier session expired":    {steps: []step{alone, {10, unclean}}, expiries: []time.Time{second(0.5)}, want: true},
		"the session cannot have ended": {steps: []step{alone, {2, unclean}}, expiries: []time.Time{second(2)}, want: true},
		"the session expired":           {steps: []step{alone, {10, unclean}}, expiries: []time.Time{second(10)}},
		"after a session offline":       {steps: []step{alone, offline, {13, unclean}}},
		"an in-sync replica":            {steps: []step{{10, `"leader":2,"isr":[2,3]`}}},
		"an eligible replica":           {steps: []step{{5, `"isr":[1],"eligibleLeaderReplicas":[2]`}, {10, `"leader":2,"isr":[2]`}}},
		"a reassignment completes":      {steps: []step{{10, `"leader":4,"isr":[4,2],"replicas":[4,2]`}}},
		"a recovering leader yields":    {steps: []step{alone, {10, unclean}, {10.1, `"leader":2,"isr":[2]`}}, expiries: []time.Time{second(10)}},
	} {
		got := false
		for _, e := range electionsOf(t, c.steps...) {
			expiries := c.expiries
			if e.previous.broker != 1 {
				expiries = nil
			}
			got = got || e.isEarly(3*time.Second, expiries)
		}
		if got != c.want {
			t.Errorf("%s: early is %t", name, got)
		}
	}
}

func TestAnElectionExplainsOnlyWhatItsLeaderMissed(t *testing.T) {
	e := electionsOf(t, step{at: 5, fields: `"isr":[1,2]`}, step{at: 10, fields: `"leader":3,"isr":[3],"leaderRecoveryState":1`})[0]
	e.settled = second(20)
	for name, c := range map[string]struct {
		index    int32
		at, seen float64
		want     bool
	}{
		"while it was out of sync": {at: 7, want: true},
		"by the deposed leader":    {at: 11, want: true},
		"while it was in sync":     {at: 4},
		"after the recovery":       {at: 21},
		"seen after the election":  {at: 7, seen: 21},
		"in another partition":     {at: 7, index: 1},
	} {
		entry := workload.Entry{Sent: second(c.at), Acknowledged: second(c.at), Seen: second(c.seen),
			Topic: "t", Index: c.index}
		if got := e.mayLose(entry); got != c.want {
			t.Errorf("a record acknowledged %s: mayLose is %t", name, got)
		}
	}
}

func TestAGapInTheMetadataLogIsAnError(t *testing.T) {
	dump, count := dumpOf()
	gap := strings.Replace(string(dump), "| offset: 2 ", "", 1)
	if _, err := parseDump([]byte(gap), 0, count); err == nil || !strings.Contains(err.Error(), "offset 2 is missing") {
		t.Errorf("got %v", err)
	}
}
