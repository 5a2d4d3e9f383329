package group

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/grouprec"
)

var storedOffset = regexp.MustCompile(`(\w+):\d+ at \d`)

// topicsWithOffsets lists the topic of each offset of g.
func (s *stage) topicsWithOffsets() string {
	var topics []string
	for _, m := range storedOffset.FindAllStringSubmatch(s.play("fetch g"), -1) {
		topics = append(topics, m[1])
	}
	return strings.Join(topics, " ")
}

// The retention is a minute, and begins with a commit for the topics t and u.
func TestOffsetsExpireOnlyWhenNobodyCanNeedThem(t *testing.T) {
	const almost = time.Minute - time.Millisecond
	emptied := classicStable + "time 50s; leave g id=i#1;"
	for name, tc := range map[string]struct {
		state string
		after time.Duration
		then  string
		want  string
	}{
		"before the time":                       {after: almost, want: "t u"},
		"at the time":                           {after: time.Minute},
		"a later commit":                        {state: "time 50s; commit g offsets=u:0=6 retention=1", after: almost, want: "u"},
		"a classic member subscribes to t":      {state: classicStable, after: 2 * time.Minute, want: "t"},
		"the same after a restart":              {state: classicStable + "restart", after: 2 * time.Minute, want: "t"},
		"a consumer member subscribes to t":     {state: consumerStable, after: 2 * time.Minute, want: "t"},
		"the group is rebalancing":              {state: classicPreparing, after: 2 * time.Minute, want: "t u"},
		"the members are not consumers":         {state: "join g v=3 type=connect session=30m rebalance=30m", after: 2 * time.Minute, want: "t u"},
		"the time counts from the last leave":   {state: emptied, after: almost, want: "t u"},
		"that time survives a restart":          {state: emptied + "restart", after: almost, want: "t u"},
		"that time ends":                        {state: emptied, after: time.Minute},
		"a transaction is open for the offset":  {state: "commit g offsets=u:0=6 producer=7", after: time.Minute, want: "u"},
		"a transaction is open for another one": {state: "commit g offsets=v:0=6 producer=7", after: time.Minute, then: "end producer=7 commit", want: "v"},
	} {
		settings := defaults()
		settings.OffsetsRetention = time.Minute
		settings.RetentionCheck = time.Second
		s := &stage{rig: newRig(settings)}
		s.play("commit g offsets=t:0=5,u:0=5;" + tc.state)
		s.Now = s.Now.Add(tc.after)
		s.play("time 0s;" + tc.then)
		if got := s.topicsWithOffsets(); got != tc.want {
			t.Errorf("%s: the offsets of %q are left, want %q", name, got, tc.want)
		}
	}
}

func TestPendingOffsetOfADeletedTopicSparesThatOfItsSuccessor(t *testing.T) {
	s := stageAfter("pending g offsets=t:0=9 producer=7; commit g v=10 offsets=t:0=5; topic-deleted t id=old")
	if got := s.topicsWithOffsets(); got != "t" {
		t.Errorf("the offsets of %q are left", got)
	}
}

func TestOffsetOfTheOldestFormatKeepsItsAge(t *testing.T) {
	s := stageAfter("")
	s.put(&grouprec.LegacyOffsetCommitKey{Group: "g", Topic: "t"}, &grouprec.LegacyOffsetCommitValue{Offset: 5, CommitTimestamp: s.Now.UnixMilli()}, 0, -1)
	s.play("restart; time 1h")
	if got := s.play("fetch g as=r"); !strings.HasPrefix(got, "r: t:0 at 5 ") {
		t.Error(got)
	}
}

// To skip it would bring back the offset before it.
func TestUnreadableOffsetFailsTheLoad(t *testing.T) {
	s := stageAfter("commit g offsets=t:0=5")
	r := s.Log[0]
	r.Value = r.Value[:len(r.Value)/2]
	if err := s.Replay(r); err == nil {
		t.Error("the record was accepted")
	}
}

// Compaction can remove the group's own record first, and any other key would bring the group back.
func TestDeletedGroupLeavesNoKeyWithoutATombstone(t *testing.T) {
	for _, life := range []string{
		consumerRebalanced + "beat g id=a epoch=-1; beat g id=b epoch=-1",
		"topics t=2; beat g id=a regex=t.*; resolve; beat g id=a epoch=-1",
		// The last member of the consumer protocol leaves, which converts the group.
		"topics t=2; beat g id=a regex=t.*; resolve; join g v=3; beat g id=a epoch=-1; leave g id=" + classicID,
	} {
		s := stageAfter("commit g offsets=t:0=5;" + life)
		if said := s.play("delete g as=r"); said != "r: delete NONE" {
			t.Fatalf("%s: %s", life, said)
		}
		last := map[string]machine.Replayed{}
		for _, r := range s.Log {
			last[string(r.Key)] = r
		}
		for key, r := range last {
			if r.Value != nil {
				t.Errorf("%s: %q is left", life, key)
			}
		}
	}
}
