package main

import (
	"fmt"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

// membersLoad is many members of the consumer protocol: of one group, or of many.
type membersLoad struct {
	groups, members int // members of each group
}

// run reads memory around the first members that come. They leave; others, of other
// groups, find the server warm and are measured.
func (l membersLoad) run(s *side) (outcome, error) {
	n, err := s.running()
	if err != nil {
		return outcome{}, err
	}
	topic := s.topicName()
	if _, err := load.CreateTopic(n.Address(), topic, int32(l.members), nil); err != nil {
		return outcome{}, err
	}
	first, then := l.named("first", topic, n), l.named("then", topic, n)
	if err := load.WaitGroups(n.Address(), append(first.Groups, then.Groups...)); err != nil {
		return outcome{}, err
	}
	added, err := memoryOfMembers(n, first)
	if err != nil {
		return outcome{}, err
	}
	var members []*load.ConsumerMember
	var wall time.Duration
	_, settling, err := s.window(n, func() (r load.Result, err error) {
		members, wall, err = then.Settle()
		return r, err
	})
	if err != nil {
		return outcome{}, err
	}
	beats, beatCost, err := s.memberRounds(n, members, (*load.ConsumerMember).Beat)
	if err != nil {
		return outcome{}, err
	}
	commits, commitCost, err := s.memberRounds(n, members, (*load.ConsumerMember).Commit)
	if err != nil {
		return outcome{}, err
	}
	if err := s.takeProfile(n, func() (load.Result, error) { return load.Result{}, settleAndLeave(first) }); err != nil {
		return outcome{}, err
	}
	return outcome{readings: []reading{
		{"all members settled", "ms", table.Goal{}, milliseconds(wall)},
		{"same, broker CPU", "ms", third, milliseconds(settling.Server)},
		{"RssAnon for 1,000 members", "MB", table.Goal{}, megabytes(added) / float64(len(members)) * 1000},
		{"heartbeats, broker CPU", "us/heartbeat", third, perRequest(beatCost.Server, beats.Requests)},
		{"commits", "per second", table.Goal{}, float64(commits.Requests) / commits.Wall.Seconds()},
		{"same, broker CPU", "us/commit", third, perRequest(commitCost.Server, commits.Requests)},
		compilers(commitCost),
	}}, nil
}

// named are the groups of a life of the members.
func (l membersLoad) named(life, topic string, n *kit.Node) load.ConsumerGroups {
	g := load.ConsumerGroups{Address: n.Address(), Topic: topic, Partitions: l.members, Members: l.members, Connections: groupMembers}
	for i := range l.groups {
		g.Groups = append(g.Groups, fmt.Sprintf("%s-%d", life, i))
	}
	return g
}

// settleAndLeave has the members of groups come, settle and leave.
func settleAndLeave(g load.ConsumerGroups) error {
	members, _, err := g.Settle()
	if err != nil {
		return err
	}
	return g.Leave(members)
}

// memoryOfMembers reads what members add to the memory that belongs to no file, as
// memoryOf does, and has them leave.
func memoryOfMembers(n *kit.Node, g load.ConsumerGroups) (int64, error) {
	time.Sleep(idleTime)
	before, err := proc.ReadMemory(n.PID())
	if err != nil {
		return 0, err
	}
	members, _, err := g.Settle()
	if err != nil {
		return 0, err
	}
	time.Sleep(idleTime)
	after, err := proc.ReadMemory(n.PID())
	if err != nil {
		return 0, err
	}
	return after.Anon - before.Anon, g.Leave(members)
}

// memberRounds has each connection do something for one of its members after the other:
// to warm the server up, and then measured.
func (s *side) memberRounds(n *kit.Node, members []*load.ConsumerMember, do func(*load.ConsumerMember, *load.Conn) error) (load.Result, proc.Cost, error) {
	at := make([]int, groupMembers)
	return s.groupRounds(n, s.pick(20_000, 3_200), s.pick(60_000, 16_000), func(c *load.Conn, i int) error {
		m := members[(i+groupMembers*at[i])%len(members)]
		at[i]++
		return do(m, c)
	})
}
