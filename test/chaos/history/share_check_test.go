package history

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The histories concern offset 0 of partition 0. Times are in seconds, a request takes one, and the
// last letter of a session is its broker.
var testRules = ShareRules{Topic: "t", Partitions: 1, Lock: 20 * time.Second, DeliveryLimit: 3, Late: 5 * time.Second}

func shareEvent(kind Kind, session string, at int, outcome Outcome, records ...ShareRecord) ShareEvent {
	e := ShareEvent{Kind: kind, Session: session, Outcome: outcome, Partitions: []int32{0}, Records: records}
	e.Begun = time.Duration(at) * time.Second
	e.Ended = e.Begun + time.Second
	if session != "" {
		e.Broker = int32(session[len(session)-1] - '0')
	}
	return e
}

func gets(session string, at, count int) ShareEvent {
	return shareEvent(Acquire, session, at, OK, ShareRecord{ID: "r", Count: count})
}

func says(session string, at int, kind Acknowledgement, outcome Outcome) ShareEvent {
	return shareEvent(Acknowledge, session, at, outcome, ShareRecord{Type: kind})
}

func fetches(session string, at int, outcome Outcome) ShareEvent {
	return shareEvent(Acquire, session, at, outcome)
}

func shows(at int, start, lag int64) ShareEvent {
	return shareEvent(Describe, "", at, OK, ShareRecord{Offset: start, Lag: lag})
}

// appended is another record, sent at a time and written in a leader epoch.
func appended(at int, epoch int32) []ShareEvent {
	r := ShareRecord{Offset: 1, ID: "later", LeaderEpoch: epoch, Count: 1}
	return []ShareEvent{shareEvent(Send, "", at, Unknown, r), shareEvent(Acquire, "z1", at+2, OK, r)}
}

func TestCheckShare(t *testing.T) {
	type events = []ShareEvent
	accepted := events{gets("a1", 2, 1), says("a1", 4, Accept, OK)}
	takenOver := func(at int, more ...ShareEvent) events {
		return append(more, gets("a1", 2, 1), gets("b1", at, 2), says("b1", at+2, Accept, OK))
	}
	for _, c := range []struct {
		name   string
		events events
		want   []Name
	}{
		{name: "accepted", events: accepted},
		{name: "rejected", events: events{gets("a1", 2, 1), says("a1", 4, Reject, OK)}},
		{name: "released with the next fetch", events: events{gets("a1", 2, 1), gets("a1", 4, 2), says("a1", 4, Release, OK), says("a1", 6, Accept, OK)}},
		{name: "delivery limit", events: events{gets("a1", 2, 3)}},
		{name: "accept without a response", events: events{gets("a1", 2, 1), says("a1", 4, Accept, Unknown)}},
		{name: "limit reached in lost fetches", events: events{gets("a1", 2, 1), fetches("b1", 30, Unknown), fetches("c1", 60, Unknown)}},

		{name: "never delivered", want: []Name{Skipped}},
		{name: "archived after a release", events: events{gets("a1", 2, 2), says("a1", 4, Release, OK)}, want: []Name{Skipped}},
		{name: "archived after a refused accept", events: events{gets("a1", 2, 1), says("a1", 4, Accept, Failed)}, want: []Name{Skipped}},
		{name: "archived after a renewal", events: events{gets("a1", 2, 1), says("a1", 4, Renew, OK)}, want: []Name{Skipped}},
		{name: "archived after an accept without effect", events: events{gets("a1", 2, 1), says("a1", 4, Accept, Unknown), gets("b1", 30, 2)}, want: []Name{Skipped}},
		{name: "too few lost fetches", events: events{gets("a1", 2, 1), fetches("b1", 30, Unknown), fetches("c1", 60, Failed)}, want: []Name{Skipped}},
		{name: "lost fetch after the end", events: events{gets("a1", 2, 2), shows(40, 1, 5), fetches("c1", 60, Unknown)}, want: []Name{Skipped}},
		{name: "lost fetch long before the last delivery", events: events{fetches("c1", 2, Unknown), gets("a1", 30, 2)}, want: []Name{Skipped}},

		{name: "delivered after an accept", events: append(events{gets("b2", 30, 1)}, accepted...), want: []Name{Redelivered}},
		{name: "delivered with the confirmation", events: append(events{gets("a1", 4, 2)}, accepted...), want: []Name{Redelivered}},
		{name: "delivered after a reject", events: events{gets("a1", 2, 1), says("a1", 4, Reject, OK), gets("b1", 30, 2)}, want: []Name{Redelivered}},
		{name: "delivered by a former leader before the confirmation", events: append(events{gets("b2", 3, 1)}, accepted...)},

		{name: "two leaders confirm accepts", events: slices.Concat(accepted, appended(50, 1), events{gets("b2", 2, 2), says("b2", 4, Accept, OK)}), want: []Name{TwoOwners}},
		{name: "one leader confirms one delivery twice", events: slices.Concat(accepted, appended(50, 0), events{gets("b1", 2, 1), says("b1", 4, Accept, OK)}), want: []Name{TwoOwners}},
		// Apache Kafka 4.4 confirms these, because the record is below the start offset.
		{name: "former owner confirmed after the accept", events: takenOver(30, append(appended(50, 0), says("a1", 40, Reject, OK))...)},
		{name: "former owner confirmed after the delivery limit", events: events{gets("a1", 2, 1), gets("b1", 30, 3), says("b1", 32, Release, OK), says("a1", 40, Accept, OK)}},
		{name: "former owner confirmed when its leader is back", events: append(appended(50, 2), gets("a1", 2, 1), gets("b2", 10, 1), says("b2", 12, Accept, OK), says("a1", 15, Accept, OK))},
		{name: "delivered within the lock of a former owner", events: takenOver(10, append(appended(50, 0), says("a1", 40, Accept, OK))...), want: []Name{TwoOwners}},
		{name: "one delivery count confirmed twice", events: events{gets("a1", 2, 1), says("a1", 4, Release, OK), gets("b2", 30, 1), says("b2", 32, Accept, OK)}, want: []Name{TwoOwners}},
		{name: "former owner confirmed", events: events{gets("a1", 2, 1), gets("b1", 30, 2), says("a1", 40, Accept, OK)}, want: []Name{TwoOwners}},
		{name: "former owner refused", events: takenOver(30, says("a1", 40, Accept, Failed))},
		{name: "delivered within the lock", events: takenOver(10, append(appended(50, 0), fetches("a1", 40, OK))...), want: []Name{TwoOwners}},
		{name: "delivered to both at once", events: takenOver(2, append(appended(50, 0), fetches("a1", 40, OK))...), want: []Name{TwoOwners}},
		{name: "delivered within the renewed lock", events: takenOver(30, append(appended(50, 0), says("a1", 15, Renew, OK), fetches("a1", 40, OK))...), want: []Name{TwoOwners}},
		{name: "delivered after the lock", events: takenOver(30, append(appended(50, 0), fetches("a1", 40, OK))...)},
		{name: "delivered after the session ended", events: takenOver(10, append(appended(50, 0), fetches("a1", 40, Failed))...)},
		{name: "delivered in a new leader epoch", events: takenOver(10, append(appended(50, 1), fetches("a1", 40, OK))...)},
		{name: "delivered after a release without confirmation", events: takenOver(10, append(appended(50, 0), says("a1", 4, Release, Unknown), fetches("a1", 40, OK))...)},

		{name: "lag remains", events: events{shows(200, 0, 1)}, want: []Name{Stuck}},
		{name: "another record at the offset", events: events{shareEvent(Acquire, "a1", 2, OK, ShareRecord{ID: "x", Count: 1})}, want: []Name{Lost, Phantom}},
	} {
		all := append(events{shareEvent(Send, "", 0, OK, ShareRecord{ID: "r"})}, c.events...)
		if c.name != "lag remains" {
			all = append(all, shows(100, 0, 0))
		}
		result := CheckShare(all, testRules)
		var got []Name
		for _, a := range result.Anomalies {
			got = append(got, a.Name)
		}
		if !slices.Equal(slices.Compact(got), c.want) {
			t.Errorf("%s: got %v, want %v", c.name, result.Anomalies, c.want)
		}
		if ended := result.Accepted + result.Rejected + result.Exhausted + result.Unconfirmed + result.Unseen; c.want == nil && ended != 1 {
			t.Errorf("%s: %d records ended, want 1", c.name, ended)
		}
	}
}

func TestCheckShareNeedsTheLagOfEachPartition(t *testing.T) {
	if got := fmt.Sprint(CheckShare(nil, testRules).Anomalies); got != "[stuck: the lag of t-0 was never reported]" {
		t.Errorf("got %s", got)
	}
}
