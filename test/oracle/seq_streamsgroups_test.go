package oracle

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroupSequences are the lives of streams groups (KIP-1071).
func streamsGroupSequences() []sequence {
	return slices.Concat(
		recordedStreamsSequences(),
		versions("streamsgroups/transactions", 4, 6, sgTransactions),
		[]sequence{
			{"streamsgroups/other-types", sgOtherTypes},
			{"streamsgroups/list", sgList},
			{"streamsgroups/lost-response", sgLostResponse},
			{"streamsgroups/delay-ends", sgDelayEnds},
			{"streamsgroups/session-expires", sgSessionExpires},
			{"streamsgroups/revocation-expires", sgRevocationExpires},
		},
	)
}

// recordedStreamsSequences depend neither on time nor on ids that a server makes up.
func recordedStreamsSequences() []sequence {
	list := slices.Concat(
		versions("streamsgroups/refused", 0, 1, sgRefused),
		versions("streamsgroups/life", 0, 1, sgLife),
		versions("streamsgroups/configs", 0, 1, sgConfigs),
		[]sequence{
			{"streamsgroups/epochs", sgEpochs},
			{"streamsgroups/metadata", sgMetadata},
			{"streamsgroups/topologies", sgTopologies},
			{"streamsgroups/topics", sgTopics},
			{"streamsgroups/static", sgStatic},
			{"streamsgroups/static-while-revoking", sgStaticWhileRevoking},
			{"streamsgroups/delays", sgDelays},
			{"streamsgroups/shutdown", sgShutdown},
			{"streamsgroups/endpoints", sgEndpoints},
			{"streamsgroups/task-offsets", sgTaskOffsets},
			{"streamsgroups/commits", sgCommits},
			{"streamsgroups/delete", sgDelete},
		},
	)
	for seed := range uint64(8) {
		list = append(list, sequence{name: fmt.Sprintf("streamsgroups/random/%d", seed), run: func(s *Session) { sgRandom(s, seed) }})
	}
	return list
}

func tasksOf(subtopology string, partitions ...int32) []kmsg.TaskIDs {
	return []kmsg.TaskIDs{{SubtopologyID: subtopology, Partitions: partitions}}
}

func sgRefused(s *Session, v int16) {
	a := s.streamsApp(v)
	t := a.createTopic("t", 2)
	a.reads(t)
	try := func(what string, epoch int32, change streamsOption) {
		a.Say("%s", what)
		a.beat("m", epoch, change)
	}
	same := func(*streamsBeat) {}
	blank := new(" ")
	try("no member id", 0, func(r *streamsBeat) { r.MemberID = " " })
	try("no group id", 0, func(r *streamsBeat) { r.Group = " " })
	try("a blank instance", 0, func(r *streamsBeat) { r.InstanceID = blank })
	try("a blank rack", 0, func(r *streamsBeat) { r.RackID = blank })
	try("no rebalance timeout", 0, func(r *streamsBeat) { r.RebalanceTimeoutMillis = -1 })
	try("null active tasks", 0, func(r *streamsBeat) { r.ActiveTasks = nil })
	try("active tasks", 0, func(r *streamsBeat) { r.ActiveTasks = tasksOf("0", 0) })
	try("standby tasks", 0, func(r *streamsBeat) { r.StandbyTasks = tasksOf("0", 0) })
	try("warm-up tasks", 0, func(r *streamsBeat) { r.WarmupTasks = tasksOf("0", 0) })
	try("no topology", 0, func(r *streamsBeat) { r.Topology = nil })
	try("a pattern and no member id", 0, func(r *streamsBeat) {
		r.MemberID = ""
		r.Topology.Subtopologies = []streamsSubtopology{{SubtopologyID: "0", SourceTopicRegex: []string{"a.*"}}}
	})
	try("a changelog with partitions", 0, func(r *streamsBeat) {
		changelogs := []kmsg.TopicInfo{{Topic: "log", NumPartitions: 2}}
		r.Topology.Subtopologies = []streamsSubtopology{{SubtopologyID: "0", SourceTopics: []string{t.name}, StateChangelogTopics: changelogs}}
	})
	try("a temporary leave without an instance", -2, same)
	try("an epoch below all", -3, same)
	try("one list of three", 1, func(r *streamsBeat) { r.ActiveTasks = []kmsg.TaskIDs{} })
	try("a topology after the join", 1, func(r *streamsBeat) { r.Topology = &a.topology })
	try("no group", 1, same)
	try("no group to leave", -1, same)
	a.describe()
	a.beat("m", 0)
	a.beat("x", 1)
	a.beat("x", -1)
	try("an unknown instance", 2, asInstance("i"))
	try("an unknown instance leaves", -2, asInstance("i"))
	// KAFKA-19044: a member reports a task that the topology does not have.
	try("an unknown subtopology", 2, holding(&streamsMember{active: tasksOf("9", 0)}))
	try("a standby past the last task", 2, holding(&streamsMember{standby: tasksOf("0", 2)}))
	try("a negative warm-up task", 2, holding(&streamsMember{warmup: tasksOf("0", -1)}))
	try("a subtopology twice", 2, holding(&streamsMember{active: append(tasksOf("0", 0), tasksOf("0", 1)...)}))
	a.describe()
}

func sgLife(s *Session, v int16) {
	a := s.streamsApp(v)
	a.stores("t", 4)
	a.beat("a", 0)
	a.acknowledge("a")
	a.beat("b", 0)
	a.describe()
	a.stay("a")
	a.stay("a")
	a.stay("b")
	a.describe()
	a.acknowledge("a", "b", "a", "b")
	a.describe()
	a.beat("b", -1)
	a.describe()
	a.acknowledge("a")
	a.beat("a", -1)
	a.describe()
	a.beat("a", 0)
	a.describe()
}

func sgConfigs(s *Session, v int16) {
	a := s.streamsApp(v)
	a.stores("t", 2)
	a.beat("a", 0, withTags("zone"))
	a.beat("b", 0)
	a.acknowledge("a", "a", "b")
	a.configure("streams.num.standby.replicas=1")
	a.acknowledge("a", "b", "a", "b")
	a.configure("streams.rack.aware.assignment.tags=zone,rack,cluster")
	a.acknowledge("a", "b")
	a.configure("streams.heartbeat.interval.ms=6000", "streams.task.offset.interval.ms=20000", "streams.acceptable.recovery.lag=5",
		"streams.num.warmup.replicas=1", "streams.assignor.name=sticky")
	a.acknowledge("a", "b")
	a.describe()
	a.beat("b", -1)
	a.acknowledge("a")
}

func sgEpochs(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	a.beat("a", 0)
	first := *a.members["a"]
	a.beat("a", first.epoch+1)
	a.beat("a", first.epoch-1, holding(&first))
	a.beat("b", 0)
	a.acknowledge("a", "a")
	a.Say("the epoch before, with a task that has moved")
	a.beat("a", first.epoch, holding(&first))
	a.Say("the epoch before, without tasks")
	a.beat("a", first.epoch)
	a.Say("the epoch before, with what it has")
	a.beat("a", first.epoch, holding(a.members["a"]))
	a.Say("joins again")
	a.beat("a", 0)
	a.acknowledge("b")
	a.beat("c", 0)
	a.beat("a", -1)
	a.beat("b", 0)
	a.beat("d", 0)
	a.acknowledge("b")
	a.Say("joins again while it revokes")
	a.beat("b", 0)
	a.describe()
}

// sgMetadata changes each thing that a member says of itself, of a dynamic and a static one.
func sgMetadata(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 1)
	for _, instance := range []*string{nil, new("i")} {
		named := func(r *streamsBeat) { r.InstanceID = instance }
		a.beat("m", 0, named, func(r *streamsBeat) { r.ProcessID = nil })
		for _, change := range []streamsOption{
			func(r *streamsBeat) { r.RackID = new("rack") },
			func(r *streamsBeat) { r.RebalanceTimeoutMillis = 50_000 },
			inProcess("other"), atEndpoint("one"), atEndpoint("two"), withTags("z", "b", "a", "q"), withTags("a", "q", "b", "z"), withTags(),
		} {
			a.stay("m", named, change)
			a.stay("m", change)
		}
		a.describe()
		a.Say("joins again without an endpoint")
		a.beat("m", 0)
		a.describe()
		a.beat("m", -1)
	}
}

func sgTopologies(s *Session) {
	a := s.streamsApp(1)
	t := a.stores("t", 2)
	a.topology.Epoch = 3
	epoch := func(n int32) streamsOption { return func(r *streamsBeat) { r.Topology.Epoch = n } }
	other := func(r *streamsBeat) {
		r.Topology.Subtopologies = []streamsSubtopology{{SubtopologyID: "x", SourceTopics: []string{t.name}}}
	}
	a.beat("a", 0)
	a.beat("b", 0, epoch(4))
	a.beat("b", 0, other)
	a.beat("b", 0, other, epoch(2))
	a.acknowledge("a", "a", "b")
	a.describe()
	a.beat("a", -1)
	a.beat("b", -1)
	a.Say("another topology for an empty group")
	a.beat("b", 0, other, epoch(4))
	a.beat("b", 0, other)
	a.describe()
}

func sgTopics(s *Session) {
	a := s.streamsApp(1)
	t := a.createTopic("t", 2)
	a.reads(t, topic{name: s.Topic("u")})
	a.beat("a", 0)
	a.describe()
	a.stay("a", holding(&streamsMember{active: tasksOf("9", 0)}))
	u := a.createTopic("u", 1)
	a.describe()
	a.acknowledge("a", "a")
	a.growTopic(u, 3)
	a.describe()
	a.acknowledge("a", "a")
	a.beat("b", 0)
	a.growTopic(u, 4)
	a.beat("b", -1)
	a.acknowledge("a", "a")
	a.deleteTopic(u)
	a.acknowledge("a", "a")
	a.describe()
	a.beat("a", -1)
	a.describe()
}

func sgStatic(s *Session) {
	a := s.streamsApp(1)
	a.reads(a.createTopic("t", 2))
	i := asInstance("i")
	p := inProcess("p")
	a.beat("a", 0, i, p, atEndpoint("one"))
	a.beat("b", 0, i, p)
	a.beat("a", 0, i, p, atEndpoint("one"))
	a.beat("b", 2, i)
	a.beat("b", -2, i)
	a.beat("a", -2, i)
	a.describe()
	a.beat("a", 2, i)
	a.beat("b", 0, i, p, atEndpoint("one"))
	a.describe()
	a.beat("a", 2, i)
	a.beat("b", -2, i)
	a.Say("returns with another endpoint")
	a.beat("a", 0, i, p, atEndpoint("two"))
	a.beat("a", -2, i)
	a.Say("returns in another process")
	a.beat("c", 0, i)
	a.describe()
	a.beat("d", 0)
	a.Say("a dynamic member takes an instance id")
	a.beat("d", 0, asInstance("k"))
	a.describe()
	a.beat("c", -1, i)
	a.describe()
}

func sgStaticWhileRevoking(s *Session) {
	a := s.streamsApp(1)
	t := a.stores("t", 2)
	i := asInstance("i")
	p := inProcess("p")
	a.beat("a", 0, i, p)
	a.beat("b", 0)
	a.stay("a")
	a.beat("a", -2, i)
	a.acknowledge("b")
	a.describe()
	a.beat("c", 0, i, p)
	a.acknowledge("b", "c")
	a.describe()
	for partition := range int32(2) {
		a.send(commitAs(9, a.group, "c", 1, t, partition))
		a.send(commitAs(9, a.group, "c", 2, t, partition))
	}
}

func sgDelays(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	a.configure("streams.assignment.interval.ms=15000")
	a.beat("a", 0)
	a.beat("b", 0)
	a.acknowledge("a", "b")
	a.describe()
	a.beat("a", -1)
	a.beat("b", -1)
	a.Say("the interval does not outlast the members")
	a.beat("a", 0)
	a.beat("a", -1)
	a.configure("streams.initial.rebalance.delay.ms=40000")
	a.beat("a", 0)
	a.beat("b", 0)
	a.acknowledge("a")
	a.describe()
	a.beat("a", -1)
	a.beat("b", -1)
	a.configure("streams.initial.rebalance.delay.ms=0")
	a.Say("after all left during the delay")
	a.beat("a", 0)
}

func sgShutdown(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 1)
	shutdown := func(r *streamsBeat) { r.ShutdownApplication = true }
	a.beat("a", 0)
	a.beat("b", 0)
	a.beat("x", 7, shutdown)
	a.stay("a")
	a.stay("b", shutdown)
	a.stay("a", shutdown)
	a.beat("b", -1)
	a.beat("c", 0)
	a.beat("a", -1)
	a.beat("c", -1, shutdown)
	a.beat("a", 0)
	a.beat("b", 0)
	a.beat("b", -1, shutdown)
	a.stay("a")
	a.beat("a", -1)
	a.beat("a", 0, shutdown)
	a.stay("a")
}

// KAFKA-20885: a subtopology reads topics of two and five partitions.
func sgEndpoints(s *Session) {
	a := s.streamsApp(1)
	a.configure("streams.num.standby.replicas=1")
	sub := a.reads(a.createTopic("two", 2), a.createTopic("five", 5))
	sub.StateChangelogTopics = []kmsg.TopicInfo{{Topic: a.createTopic("changelog", 5).name}}
	repartition := a.createTopic("repartition", 5)
	sub.RepartitionSinkTopics = []string{repartition.name}
	a.reads().RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: repartition.name}}
	a.beat("a", 0, atEndpoint("a"))
	a.acknowledge("a")
	a.beat("b", 0, atEndpoint("b"))
	a.beat("c", 0)
	for range 3 {
		a.acknowledge("a", "b", "c")
	}
	a.stay("c", func(r *streamsBeat) { r.EndpointInformationEpoch = -1 })
	a.beat("b", -1)
	a.acknowledge("c", "a", "c", "a")
	a.describe()
	a.beat("a", -1)
	a.stay("c", func(r *streamsBeat) { r.EndpointInformationEpoch = -1 })
}

// KAFKA-20719: after a restart, tasks go to the members that report their offsets.
func sgTaskOffsets(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	reports := func(partitions ...int32) streamsOption {
		return func(r *streamsBeat) {
			r.TaskOffsets = []kmsg.TaskOffset{}
			for _, p := range partitions {
				r.TaskOffsets = append(r.TaskOffsets, kmsg.TaskOffset{SubtopologyID: "0", Partition: p, Offset: 100})
			}
		}
	}
	ends := func(r *streamsBeat) {
		r.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Partition: 1, Offset: 120}}
	}
	a.beat("a", 0)
	a.beat("a", -1)
	a.beat("a", 0, reports(1, 0), ends)
	a.describe()
	a.stay("a", reports(1, 0), ends)
	a.stay("a")
	a.describe()
	a.stay("a", reports(1, 1))
	a.stay("a", func(r *streamsBeat) { r.TaskEndOffsets = make([]kmsg.TaskOffset, 2) })
	a.stay("a", reports(7))
	a.describe()
	a.stay("a", reports())
	a.describe()
	for partition := range int32(2) {
		a.configure("streams.assignment.interval.ms=15000")
		a.beat("b", 0, reports(partition))
		a.beat("c", 0, reports(1-partition))
		a.beat("a", -1)
		a.configure("streams.assignment.interval.ms=0")
		a.acknowledge("b", "c")
		a.describe()
		a.beat("b", -1)
		a.beat("c", -1)
		a.beat("a", 0)
	}
}

// KAFKA-19779: a commit with an earlier epoch, for a task that stayed and one that moved.
func sgCommits(s *Session) {
	a := s.streamsApp(1)
	t := a.stores("t", 2)
	other := a.createTopic("other", 1)
	commit := func(member string, epochs ...int32) {
		for _, epoch := range epochs {
			a.send(commitAs(9, a.group, member, epoch, t, 0))
			a.send(commitAs(10, a.group, member, epoch, t, 1))
			a.send(commitAs(9, a.group, member, epoch, other, 0))
		}
	}
	fetchAs := func(member *string, epoch int32) {
		r := fetchFrom(9, a.group, &t, 0, 1)
		r.Groups[0].MemberID = member
		r.Groups[0].MemberEpoch = epoch
		a.send(r)
	}
	a.beat("a", 0)
	a.send(commitAs(8, a.group, "a", 2, t, 0))
	commit("x", 2)
	commit("", -1)
	commit("a", -1, 1, 2, 3)
	a.beat("b", 0)
	a.stay("a")
	commit("a", 2)
	a.acknowledge("a", "b")
	commit("a", 1, 2, 3)
	commit("b", 2, 3)
	fetchAs(nil, -1)
	fetchAs(new("x"), 3)
	for epoch := range int32(3) {
		fetchAs(new("a"), 2+epoch)
	}
	a.beat("a", -1)
	a.beat("b", -1)
	commit("", -1, 1)
	commit("x", -1)
}

// KAFKA-19372: an empty group is subscribed to nothing.
func sgDelete(s *Session) {
	a := s.streamsApp(1)
	t := a.stores("t", 1)
	repartition := a.createTopic("repartition", 1)
	a.topology.Subtopologies[0].RepartitionSinkTopics = []string{repartition.name}
	a.reads().RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: repartition.name}}
	offsets := At(0, kmsg.NewPtrOffsetDeleteRequest())
	offsets.Group = a.group
	for _, name := range []string{t.name, repartition.name, t.name + "-changelog"} {
		offsets.Topics = append(offsets.Topics, kmsg.OffsetDeleteRequestTopic{Topic: name, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)})
	}
	group := At(2, kmsg.NewPtrDeleteGroupsRequest())
	group.Groups = []string{a.group}
	a.send(commitTo(9, a.group, repartition, 0, 3, nil))
	a.beat("a", 0)
	a.send(commitAs(9, a.group, "a", 2, t, 0))
	a.send(offsets)
	a.send(group)
	a.send(fetchFrom(9, a.group, &repartition, 0))
	a.beat("a", -1)
	a.send(offsets)
	a.send(fetchFrom(9, a.group, &t, 0))
	a.send(group)
	a.describe()
	a.beat("a", 0)
}

// sgRandom has members of four processes join, leave, and follow their assignments late.
func sgRandom(s *Session, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1071))
	a := s.streamsApp(1)
	a.configure(fmt.Sprintf("streams.num.standby.replicas=%d", 1+seed%2))
	t := a.stores("t", 3)
	a.stores("u", 2)
	a.reads(a.createTopic("v", 2))
	var ids [6]string // "" while the thread is no member
	for step := range 150 {
		n := random.IntN(len(ids))
		id := ids[n]
		instance := asInstance(fmt.Sprintf("i%d", n))
		static := seed >= 4 && n >= 3
		switch choice := random.IntN(20); {
		case id == "" || (choice == 0 && !static):
			options := []streamsOption{inProcess(fmt.Sprintf("p%d", n%4))}
			if static {
				options = append(options, instance)
			}
			if n%2 == 0 {
				options = append(options, atEndpoint(fmt.Sprintf("host%d", n)))
			}
			ids[n] = cmp.Or(id, fmt.Sprintf("m%d-%d", n, step))
			a.beat(ids[n], 0, options...)
		case choice < 2 && static:
			a.beat(id, -2, instance)
			ids[n] = ""
		case choice < 3:
			a.beat(id, -1)
			ids[n] = ""
		case choice < 7:
			a.stay(id)
		case choice == 7:
			a.send(commitAs(9, a.group, id, a.members[id].previousEpoch, t, random.Int32N(3)))
		default:
			a.acknowledge(id)
		}
		if step%50 == 49 {
			a.describe()
		}
	}
}

func sgTransactions(s *Session, v int16) {
	a := s.streamsApp(1)
	t := a.stores("t", 2)
	p := s.transactional("p", "t")
	p.begin(4)
	p.enlistGroup(v, a.group)
	a.beat("a", 0)
	a.beat("b", 0)
	a.acknowledge("a", "a", "b")
	commit := func(member string, epoch int32, partitions ...int32) {
		r := asMember(p.commitIn(v, a.group, t, partitions[0], 5+int64(epoch)), member, epoch, nil)
		for _, partition := range partitions[1:] {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, p.commitIn(v, a.group, t, partition, 9).Topics[0].Partitions...)
		}
		p.Say("%q at %d", member, epoch).Send(r)
	}
	commit("", -1, 0)
	commit("x", 3, 0)
	for epoch := range int32(4) {
		commit("a", epoch+1, 0)
		commit("a", epoch+1, 1)
	}
	commit("a", 2, 0, 1)
	p.end(endOffsets(v), true)
	p.committed(a.group, t, 0, 1)
}

// KAFKA-20254: an id goes from a classic group to a streams group and back.
func sgOtherTypes(s *Session) {
	a := s.streamsApp(1)
	t := a.stores("t", 1)
	j := a.join(joinAs(4, a.group, "", "range"))
	a.beat("a", 0)
	a.beat("a", 1)
	a.beat("a", -1)
	a.describe()
	a.Send(leaveAs(5, a.group, j.MemberID))
	a.beat("a", 1)
	a.beat("a", 0)
	a.Send(joinAs(4, a.group, "", "range"))
	a.Send(heartbeatAs(4, a.group, "a", 2))
	a.Send(leaveAs(5, a.group, "a"))
	a.Send(syncAs(5, a.group, j))
	a.Send(describeGroup(6, a.group))
	a.Send(beat(1, a.group, "c", 0, topicsOf(t)))
	a.Send(describeConsumers(1, a.group))
	a.beat("a", -1)
	a.Say("a consumer joins the empty group").Send(beat(1, a.group, "c", 0, topicsOf(t)))
	j = a.join(joinAs(4, a.group, "", "range"))
	a.describe()
	a.Send(leaveAs(5, a.group, j.MemberID))
	a.Send(beat(1, a.group, "c", 0, topicsOf(t)))
	a.Send(beat(1, a.group, "c", -1))
	a.Say("joins an empty consumer group")
	a.beat("a", 0)
}

// sgLostResponse has a member miss the response that gives it a task.
func sgLostResponse(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	a.beat("a", 0)
	a.beat("b", 0)
	a.acknowledge("a", "a", "b")
	before := *a.members["a"]
	a.beat("b", -1)
	a.stay("a")
	a.Say("has missed the last response")
	a.beat("a", before.epoch, holding(&before))
}

func sgList(s *Session) {
	a := s.streamsApp(1)
	a.reads(topic{name: s.Topic("t")})
	list := func(states ...string) {
		r := At(5, kmsg.NewPtrListGroupsRequest())
		r.StatesFilter = states
		r.TypesFilter = []string{"Streams"}
		resp := a.Ask(r).(*kmsg.ListGroupsResponse)
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group != a.group })
		s.Note("in the states %v", states)
		s.out.answer(resp)
	}
	a.beat("a", 0)
	list()
	list("NotReady")
	list("NOT_READY")
	a.createTopic("t", 2)
	a.stay("a")
	list("stable")
	a.beat("b", 0)
	list("reconciling")
	a.beat("b", -1)
	list("assigning")
	a.beat("a", -1)
	list("empty")
}

// awaitGroup waits until the description of the group meets a condition, and shows it.
func (a *streamsApp) awaitGroup(what string, done func(kmsg.StreamsGroupDescribeResponseGroup) bool) {
	r := At(a.version, kmsg.NewPtrStreamsGroupDescribeRequest())
	r.Groups = []string{a.group}
	a.beforeExpiry(what, func() bool { return done(a.Ask(r).(*kmsg.StreamsGroupDescribeResponse).Groups[0]) })
	a.describe()
}

func sgDelayEnds(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	a.configure("streams.initial.rebalance.delay.ms=2000")
	a.beat("a", 0)
	a.beat("b", 0)
	a.awaitGroup("an assignment", func(g kmsg.StreamsGroupDescribeResponseGroup) bool { return g.AssignmentEpoch == g.Epoch })
	a.stay("a")
}

func sgSessionExpires(s *Session) {
	a := s.streamsApp(1)
	a.reads(a.createTopic("t", 2))
	a.configure("streams.session.timeout.ms=2000", "streams.heartbeat.interval.ms=500")
	a.beat("a", 0, asInstance("i"))
	a.beat("a", -2, asInstance("i"))
	a.awaitGroup("an empty group", func(g kmsg.StreamsGroupDescribeResponseGroup) bool { return len(g.Members) == 0 })
	a.beat("a", 2)
}

func sgRevocationExpires(s *Session) {
	a := s.streamsApp(1)
	a.stores("t", 2)
	a.beat("a", 0, func(r *streamsBeat) { r.RebalanceTimeoutMillis = 1500 })
	a.beat("b", 0)
	a.stay("a")
	a.awaitGroup("one member", func(g kmsg.StreamsGroupDescribeResponseGroup) bool { return len(g.Members) == 1 })
	a.stay("b")
}
