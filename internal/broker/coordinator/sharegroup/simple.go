package sharegroup

import (
	"cmp"
	"slices"

	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/protocol/kafka"
)

// AssignorName is the name of the only assignor.
const AssignorName = "simple"

// partition identifies a partition in an assignment.
type partition struct {
	topic  kafka.UUID
	number int32
}

// assignee is a member while the assignor runs.
type assignee struct {
	previous assign.Assignment
	next     []Topic
	load     int // partitions in next
}

// simple returns one assignment for each member. If all members have the same subscription,
// the partitions of all topics are balanced together, and otherwise each topic is balanced
// among its subscribers. Apache Kafka's assignor gives the same counts, but picks the
// partitions by hash order.
func simple(members []*Member, previous []assign.Assignment, topics []Topic) []assign.Assignment {
	all := make([]*assignee, len(members))
	for i := range all {
		all[i] = &assignee{previous: previous[i]}
	}
	if slices.ContainsFunc(members, func(m *Member) bool { return !slices.Equal(m.Topics, members[0].Topics) }) {
		for _, t := range topics {
			var subscribers []*assignee
			for i, m := range members {
				if m.subscribes(t.Name) {
					subscribers = append(subscribers, all[i])
				}
			}
			balance(subscribers, []Topic{t})
		}
	} else {
		balance(all, topics)
	}
	result := make([]assign.Assignment, len(all))
	for i, a := range all {
		result[i] = NewSet(a.next...).assignment()
	}
	return result
}

// seat is a member in one balancing. Partitions are indexes into the balancing's list.
type seat struct {
	*assignee
	had   []int
	has   []int
	quota int
}

// balance gives each partition the same number of members, the smallest that leaves no member
// idle. The members' counts differ by at most one. Within those rules a member keeps what it had.
func balance(members []*assignee, topics []Topic) {
	var partitions []partition
	for _, t := range topics {
		for _, n := range t.Partitions {
			partitions = append(partitions, partition{topic: t.ID, number: n})
		}
	}
	if len(partitions) == 0 || len(members) == 0 {
		return
	}
	sharing := (len(members) + len(partitions) - 1) / len(partitions)
	seats := newSeats(members, partitions, sharing)
	holders := make([]int, len(partitions))
	for _, s := range seats {
		for _, p := range s.had {
			if len(s.has) < s.quota && holders[p] < sharing {
				s.has = append(s.has, p)
				holders[p]++
			}
		}
	}
	fill(seats, holders, sharing)
	for _, s := range seats {
		for _, p := range s.has {
			s.next = append(s.next, Topic{ID: partitions[p].topic, Partitions: []int32{partitions[p].number}})
		}
		s.load += len(s.has)
	}
}

// newSeats sets the quotas. The larger quota goes to the members that can fill it with what they
// had, and then to those with the fewest partitions of other topics.
func newSeats(members []*assignee, partitions []partition, sharing int) []*seat {
	index := make(map[partition]int, len(partitions))
	for i, p := range partitions {
		index[p] = i
	}
	oneTopic := partitions[0].topic == partitions[len(partitions)-1].topic
	seats := make([]*seat, len(members))
	for i, m := range members {
		seats[i] = &seat{assignee: m}
		for _, t := range m.previous {
			if oneTopic && t.Topic != partitions[0].topic {
				continue
			}
			for _, n := range t.Numbers {
				if p, ok := index[partition{topic: t.Topic, number: n}]; ok {
					seats[i].had = append(seats[i].had, p)
				}
			}
		}
	}
	total := sharing * len(partitions)
	quota := total / len(seats)
	slices.SortStableFunc(seats, func(a, b *seat) int {
		return cmp.Or(cmp.Compare(max(len(b.had), quota), max(len(a.had), quota)), cmp.Compare(a.load, b.load))
	})
	for i, s := range seats {
		s.quota = quota
		if i < total%len(seats) {
			s.quota++
		}
	}
	return seats
}

// fill deals the free places of the partitions to the seats in turn, so that a member's
// partitions are spread over the topics.
func fill(seats []*seat, holders []int, sharing int) {
	open := slices.DeleteFunc(slices.Clone(seats), func(s *seat) bool { return len(s.has) == s.quota })
	for p, held := range holders {
		lacks := func(s *seat) bool { return sharing == 1 || !slices.Contains(s.has, p) }
		for range sharing - held {
			i := slices.IndexFunc(open, lacks)
			given := p
			if i < 0 {
				// Every open seat has p and, as no quota exceeds 2 with sharing, nothing else. A
				// full seat takes p and passes on one of its own.
				full := seats[slices.IndexFunc(seats, lacks)]
				given = full.has[0]
				full.has[0] = p
				i = 0
			}
			s := open[i]
			s.has = append(s.has, given)
			open[i] = open[0]
			open = open[1:]
			if len(s.has) < s.quota {
				open = append(open, s)
			}
		}
	}
}
