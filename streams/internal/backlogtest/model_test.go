package backlogtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"barnabas/client"
)

const (
	partitions = 4
	users      = 20
)

// event is an input record.
type event struct {
	id, user string
	at       time.Time
}

// day is the input of a run. After its end come only records that close its windows.
type day struct {
	begin, end       time.Time
	visits, payments []event
	records          []client.ProducerRecord
	// lookups has the results of the lookups.
	lookups []string
}

func (d *day) add(topic string, partition *int32, key, value string, at time.Time) {
	d.records = append(d.records, client.ProducerRecord{Topic: topic, Partition: partition, Key: []byte(key), Value: []byte(value), Timestamp: at})
}

// newDay spreads the visits unevenly over the partitions, so that their tasks cover event time at
// different speeds. Some partitions end early or are empty.
func newDay(random *rand.Rand, visits int) *day {
	return newVisits(random, visits, 0, 23*time.Hour, func(int) int { return random.IntN(users) })
}

// newBusyMinutes is a day whose visits span the end of an hour. Each user comes once a minute, so even in live input
// no window closes so late that the next stage drops its result.
func newBusyMinutes(random *rand.Rand) *day {
	var order []int
	return newVisits(random, 12*users, 55*time.Minute, 10*time.Minute, func(i int) int {
		if i%users == 0 {
			order = random.Perm(users)
		}
		return order[i%users]
	})
}

func newVisits(random *rand.Rand, visits int, from, length time.Duration, userOf func(visit int) int) *day {
	d := &day{begin: time.Now().Add(-36 * time.Hour).Truncate(time.Hour)}
	d.end = d.begin.Add(24 * time.Hour)
	shares := [][]int32{{0, 0, 0, 0, 0, 0, 1, 2, 2, 3}, {0, 1, 1, 1, 1, 1, 1, 3}, {0, 1, 2, 3}}[random.IntN(3)]
	between := func(limit time.Duration) time.Duration {
		return time.Duration(random.Int64N(limit.Milliseconds())) * time.Millisecond
	}
	for i := range visits {
		now := d.begin.Add(from + disorder + time.Duration(i)*length/time.Duration(visits)).Truncate(time.Millisecond)
		v := event{id: fmt.Sprint("v", i), user: fmt.Sprint("u", userOf(i)), at: now.Add(-between(disorder))}
		partition := shares[random.IntN(len(shares))]
		if partition == 3 && i > visits/2 {
			partition = 0
		}
		d.visits = append(d.visits, v)
		d.add("visits", &partition, v.id, v.user, v.at)
		if random.IntN(5) == 0 {
			p := event{id: fmt.Sprint("p", i), user: v.user, at: now}
			d.payments = append(d.payments, p)
			d.add("payments", nil, p.user, p.id, p.at)
		}
		if random.IntN(5) == 0 {
			d.add("badges", &partition, fmt.Sprint("b", i), fmt.Sprint("member", i), now)
			d.add("logins", nil, fmt.Sprint("member", i), fmt.Sprint("l", i), now.Add(time.Millisecond))
			d.lookups = append(d.lookups, fmt.Sprintf("login l%d b%d", i, i))
		}
	}
	d.addLevels()
	// Each stage needs one more round to close its windows.
	for round := 1; round <= 3; round++ {
		for user := range users {
			d.add("visits", new(int32(0)), "last", fmt.Sprint("u", user), d.end.Add(time.Duration(round)*2*time.Hour))
		}
	}
	return d
}

// addLevels changes or deletes a user's level after every third visit. It leaves out the changes that a
// visit could be on either side of, because of its disorder. A user's first level is also beyond the tolerance of
// the visit before it; TestEachCaseOfALookup in streamstest has a first row that is not.
func (d *day) addLevels() {
	visits := slices.SortedFunc(slices.Values(d.visits), func(a, b event) int { return a.at.Compare(b.at) })
	levels := map[string]string{}
	for i, v := range visits {
		if level := levels[v.user]; level != "" {
			d.lookups = append(d.lookups, "level "+v.id+" "+level)
		}
		changed := v.at.Add(disorder + time.Millisecond)
		if levels[v.user] == "" {
			changed = changed.Add(lookupTolerance)
		}
		next := slices.IndexFunc(visits[i+1:], func(other event) bool { return other.user == v.user })
		if i%3 != 0 || (next >= 0 && !visits[i+1+next].at.After(changed)) {
			continue
		}
		levels[v.user] = fmt.Sprint("after-", v.id)
		d.add("levels", nil, v.user, levels[v.user], changed)
		if i%15 == 0 {
			delete(levels, v.user)
			d.records[len(d.records)-1].Value = nil
		}
	}
}

// results returns the output of the topology for the day, with how often each line occurs.
func (d *day) results() map[string]int {
	lines := map[string]int{}
	for _, line := range d.lookups {
		lines[line]++
	}
	type window struct {
		kind, key string
		start     int64
	}
	counts := map[window]int{}
	count := func(kind, key string, at time.Time, size time.Duration) (first bool) {
		w := window{kind: kind, key: key, start: at.Truncate(size).UnixMilli()}
		counts[w]++
		return counts[w] == 1
	}
	paymentsOf := map[string][]event{}
	for _, p := range d.payments {
		paymentsOf[p.user] = append(paymentsOf[p.user], p)
	}
	sessionOf := map[string]window{}
	last := map[string]time.Time{}
	for _, v := range slices.SortedFunc(slices.Values(d.visits), func(a, b event) int { return cmp.Compare(a.at.UnixMilli(), b.at.UnixMilli()) }) {
		if count("minute", v.user, v.at, time.Minute) {
			count("hour", teamOf(v.user), v.at, time.Hour)
		}
		if v.at.Sub(last[v.user]) > sessionGap {
			sessionOf[v.user] = window{kind: "session", key: v.user, start: v.at.UnixMilli()}
		}
		last[v.user] = v.at
		counts[sessionOf[v.user]]++
		matched := false
		for _, p := range paymentsOf[v.user] {
			if p.at.Sub(v.at).Abs() <= joinWindow {
				matched = true
				lines["pair "+v.id+" "+p.id]++
				count("pairs", v.user, time.UnixMilli(max(v.at.UnixMilli(), p.at.UnixMilli())), time.Hour)
			}
		}
		if !matched {
			lines["pair "+v.id]++
			count("pairs", v.user, v.at, time.Hour)
		}
	}
	for w, n := range counts {
		lines[fmt.Sprint(w.kind, " ", w.key, " ", w.start, " ", n)]++
	}
	return lines
}
