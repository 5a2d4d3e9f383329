package oracle

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// transactionalOffsetSequences are offsets that count when a transaction is committed.
// From version 3 on TxnOffsetCommit names the member (KIP-447), 4 knows
// TRANSACTION_ABORTABLE, from 5 on who leads the partition of the group adds it to the
// transaction (KIP-890), 6 has topic ids.
var transactionalOffsetSequences = slices.Concat(
	versions("txn-offsets/life", 0, 6, txnOffsetsLife),
	versions("txn-offsets/not-added", 0, 6, txnOffsetsNotAdded),
	versions("txn-offsets/epochs", 0, 6, txnOffsetsEpochs),
	versions("txn-offsets/refused", 0, 6, txnOffsetsRefused),
	versions("txn-offsets/classic-members", 3, 6, txnOffsetsClassicMembers),
	versions("txn-offsets/consumer-members", 3, 6, txnOffsetsConsumerMembers),
	versions("txn-offsets/late", 4, 6, txnOffsetsLate),
	[]sequence{
		{"txn-offsets/pending-of-two", txnOffsetsPendingOfTwo},
		{"txn-offsets/pending-and-plain", txnOffsetsPendingAndPlain},
		{"txn-offsets/deleted-group", txnOffsetsDeletedGroup},
		{"txn-offsets/fenced", txnOffsetsFenced},
	},
)

// commitIn is a TxnOffsetCommit of one partition, of nobody in particular.
func (p *txnClient) commitIn(v int16, group string, t topic, partition int32, offset int64) *kmsg.TxnOffsetCommitRequest {
	r := At(v, kmsg.NewPtrTxnOffsetCommitRequest())
	rp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	rp.Partition, rp.Offset, rp.LeaderEpoch, rp.Metadata = partition, offset, 0, kmsg.StringPtr("note")
	rt := kmsg.NewTxnOffsetCommitRequestTopic()
	rt.Topic, rt.TopicID, rt.Partitions = t.name, t.id, append(rt.Partitions, rp)
	r.TransactionalID, r.Group, r.ProducerID, r.ProducerEpoch, r.Generation = p.id, group, p.pid, p.epoch, -1
	r.Topics = append(r.Topics, rt)
	return r
}

// endOffsets is the version of EndTxn of clients that commit with a version.
func endOffsets(v int16) int16 {
	if v < 5 {
		return 4
	}
	return 5
}

// enlistGroup adds a group for clients that have to.
func (p *txnClient) enlistGroup(v int16, group string) {
	if v < 5 {
		p.offsets(3, group)
	}
}

// committed shows what a group has of a topic, to who waits for transactions and to who
// does not.
func (p *txnClient) committed(group string, t topic, partitions ...int32) {
	p.Say("all").Send(fetchFrom(9, group, &t, partitions...))
	r := fetchFrom(9, group, &t, partitions...)
	r.RequireStable = true
	p.Say("stable").Send(r)
}

func txnOffsetsLife(s *Session, v int16) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 2)
	p.begin(4)
	for i, commit := range []bool{true, false, true} {
		p.enlistGroup(v, g)
		p.Send(p.commitIn(v, g, t, 0, int64(5+i)))
		p.Say("again, further on").Send(p.commitIn(v, g, t, 0, int64(15+i)))
		p.describe()
		p.committed(g, t, 0, 1)
		p.end(endOffsets(v), commit)
		p.committed(g, t, 0, 1)
	}
	p.Send(describeGroup(5, g))
}

func txnOffsetsNotAdded(s *Session, v int16) {
	g, other := s.Topic("g"), s.Topic("other")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(4)
	p.Say("not added").Send(p.commitIn(v, g, t, 0, 5))
	p.describe()
	p.offsets(3, g)
	p.Send(p.commitIn(v, g, t, 0, 6))
	// All groups live in one partition here, so that another is in the transaction, too.
	p.Say("another group").Send(p.commitIn(v, other, t, 0, 7))
	p.end(endOffsets(v), true)
	p.Say("the transaction is over").Send(p.commitIn(v, g, t, 0, 8))
	p.describe()
	p.committed(g, t, 0)
	p.committed(other, t, 0)
}

func txnOffsetsEpochs(s *Session, v int16) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.Say("an id that nobody has begun").Send(p.commitIn(v, g, t, 0, 5))
	p.begin(4)
	p.begin(4)
	for _, open := range []bool{false, true} {
		s.Note("open: %v", open)
		for _, epoch := range []int16{p.epoch - 1, p.epoch + 1, -1, 32767} {
			r := p.commitIn(v, g, t, 0, 5)
			r.ProducerEpoch = epoch
			p.Say("epoch %d", epoch).Send(r)
		}
		for _, pid := range []int64{-1, 1 << 40} {
			r := p.commitIn(v, g, t, 0, 5)
			r.ProducerID = pid
			p.Say("producer %d", pid).Send(r)
		}
		for _, id := range []string{"", s.Topic("nosuch")} {
			r := p.commitIn(v, g, t, 0, 5)
			r.TransactionalID = id
			p.Say("transactional id %q", id).Send(r)
		}
		p.enlistGroup(v, g)
		p.Send(p.commitIn(v, g, t, 0, 6))
	}
	p.end(endOffsets(v), true)
	p.committed(g, t, 0)
}

func txnOffsetsRefused(s *Session, v int16) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 3)
	p.begin(4)
	p.enlistGroup(v, g)
	p.Say("no such partition").Send(p.commitIn(v, g, t, 9, 5))
	none := topic{name: s.Topic("none"), id: [16]byte{9}}
	p.Say("no such topic").Send(p.commitIn(v, g, none, 0, 5))
	two := p.commitIn(v, g, none, 0, 5)
	two.Topics = append(two.Topics, p.commitIn(v, g, t, 0, 5).Topics...)
	p.Say("one of two topics").Send(two)
	for _, size := range []int{4096, 4097, 32_000} {
		r := p.commitIn(v, g, t, 1, 5)
		r.Topics[0].Partitions[0].Metadata = kmsg.StringPtr(strings.Repeat("x", size))
		p.Say("%d bytes of metadata", size).Send(r)
	}
	r := p.commitIn(v, g, t, 2, 5)
	r.Topics[0].Partitions[0].Metadata = nil
	p.Say("no metadata").Send(r)
	r = p.commitIn(v, g, t, 2, -1)
	r.Topics[0].Partitions[0].LeaderEpoch = -1
	p.Say("a negative offset").Send(r)
	twice := p.commitIn(v, g, t, 2, 8)
	twice.Topics[0].Partitions = append(twice.Topics[0].Partitions, p.commitIn(v, g, t, 2, 9).Topics[0].Partitions...)
	p.Say("one partition twice").Send(twice)
	r = p.commitIn(v, g, t, 0, 5)
	r.Topics = nil
	p.Say("nothing").Send(r)
	p.Say("the empty group").Send(p.commitIn(v, "", t, 0, 5))
	p.Say("a group with a long name").Send(p.commitIn(v, strings.Repeat("g", 32_000), t, 0, 5))
	p.describe()
	p.end(endOffsets(v), true)
	p.committed(g, t, 0, 1, 2, 9)
}

// asMember is r as a member sends it.
func asMember(r *kmsg.TxnOffsetCommitRequest, member string, generation int32, instance *string) *kmsg.TxnOffsetCommitRequest {
	r.MemberID, r.Generation, r.InstanceID = member, generation, instance
	return r
}

func txnOffsetsClassicMembers(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(4)
	p.enlistGroup(v, g)
	send := func(what, member string, generation int32, instance *string) {
		p.Say("%s", what).Send(asMember(p.commitIn(v, g, t, 0, 5), member, generation, instance))
	}
	send("no group", "m", 1, nil)
	send("no group, no generation", "m", -1, nil)
	join := joinAs(5, g, "", "range")
	join.InstanceID = kmsg.StringPtr("i")
	j := c.join(join)
	send("before it has an assignment", j.MemberID, j.Generation, nil)
	c.Ask(syncAs(5, g, j, "mine"))
	send("the member", j.MemberID, j.Generation, nil)
	send("the member with its instance", j.MemberID, j.Generation, kmsg.StringPtr("i"))
	send("the generation before", j.MemberID, j.Generation-1, nil)
	send("the next generation", j.MemberID, j.Generation+1, nil)
	send("no generation", j.MemberID, -1, nil)
	send("another member", "nobody", j.Generation, nil)
	send("no member", "", j.Generation, nil)
	send("nobody in particular", "", -1, nil)
	send("another member with its instance", "nobody", j.Generation, kmsg.StringPtr("i"))
	send("an instance that is not there", j.MemberID, j.Generation, kmsg.StringPtr("k"))
	send("an instance alone", "", -1, kmsg.StringPtr("i"))
	c.Ask(joinAs(5, g, j.MemberID, "range", "more"))
	send("while it joins", j.MemberID, j.Generation, nil)
	p.end(endOffsets(v), true)
	p.committed(g, t, 0)
}

func txnOffsetsConsumerMembers(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 2)
	p.begin(4)
	p.enlistGroup(v, g)
	send := func(what, member string, epoch int32, instance *string) {
		p.Say("%s", what).Send(asMember(p.commitIn(v, g, t, 0, 5), member, epoch, instance))
	}
	m := c.Ask(beat(1, g, "m", 0, topicsOf(t), instanceOf("i"))).(*kmsg.ConsumerGroupHeartbeatResponse)
	e := m.MemberEpoch
	send("the member", "m", e, nil)
	send("the member with its instance", "m", e, kmsg.StringPtr("i"))
	send("the next epoch", "m", e+1, nil)
	send("an epoch before", "m", e-1, nil)
	send("no epoch", "m", -1, nil)
	send("another member", "nobody", e, nil)
	send("no member", "", e, nil)
	send("nobody in particular", "", -1, nil)
	send("another instance", "m", e, kmsg.StringPtr("k"))
	send("another member with its instance", "nobody", e, kmsg.StringPtr("i"))
	c.Ask(beat(1, g, "m", e, topicsOf(t, topic{name: s.Topic("none")})))
	send("the epoch before, of what it has had", "m", e, nil)
	c.Ask(beat(1, g, "m", -1))
	send("it has left", "m", e+1, nil)
	send("nobody, and nobody is there", "", -1, nil)
	p.end(endOffsets(v), true)
	p.committed(g, t, 0)
}

// txnOffsetsLate are commits that come when their transaction is over.
func txnOffsetsLate(s *Session, v int16) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(4)
	for _, commit := range []bool{true, false} {
		p.enlistGroup(v, g)
		p.Send(p.commitIn(v, g, t, 0, 5))
		late := *p
		p.end(endOffsets(v), commit)
		p.Say("late").Send(late.commitIn(v, g, t, 0, 6))
		p.enlistGroup(v, g)
		p.Send(p.commitIn(v, g, t, 0, 7))
		p.Say("late, the next is open").Send(late.commitIn(v, g, t, 0, 8))
		p.describe()
		p.end(endOffsets(v), commit)
		p.committed(g, t, 0)
	}
}

func txnOffsetsPendingOfTwo(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p, q := s.transactional("a", "p"), s.transactional("b", "q")
	t := p.topic("t", 2)
	p.begin(4)
	q.begin(4)
	p.Send(p.commitIn(5, g, t, 0, 5))
	q.Send(q.commitIn(5, g, t, 0, 6))
	q.Send(q.commitIn(5, g, t, 1, 7))
	p.committed(g, t, 0, 1)
	q.end(5, true)
	p.committed(g, t, 0, 1)
	p.end(5, true)
	p.committed(g, t, 0, 1)
	all := fetchFrom(9, g, nil)
	all.RequireStable = true
	p.Send(p.commitIn(5, g, t, 0, 8))
	p.Say("all of the group").Send(all)
	p.end(5, false)
	p.Say("all of the group").Send(all)
}

// txnOffsetsPendingAndPlain mixes offsets of transactions with others, and with what
// deletes offsets.
func txnOffsetsPendingAndPlain(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 2)
	p.begin(4)
	p.Send(p.commitIn(5, g, t, 0, 5))
	p.Say("a plain one after it").Send(commitTo(9, g, t, 0, 6, nil))
	p.committed(g, t, 0)
	p.end(5, true)
	p.committed(g, t, 0)
	remove := At(0, kmsg.NewPtrOffsetDeleteRequest())
	remove.Group = g
	remove.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: t.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}}}
	p.Send(p.commitIn(5, g, t, 0, 7))
	p.Say("while one is pending").Send(remove)
	p.committed(g, t, 0)
	p.end(5, true)
	p.committed(g, t, 0)
	p.Send(p.commitIn(5, g, t, 0, 8))
	p.Say("an older one after it").Send(commitTo(9, g, t, 0, 1, nil))
	p.end(5, false)
	p.committed(g, t, 0)
}

func txnOffsetsDeletedGroup(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(4)
	p.Send(p.commitIn(5, g, t, 0, 5))
	r := At(2, kmsg.NewPtrDeleteGroupsRequest())
	r.Groups = []string{g}
	p.Say("pending offsets alone").Send(r)
	p.committed(g, t, 0)
	p.end(5, true)
	p.committed(g, t, 0)
	p.Send(p.commitIn(5, g, t, 0, 6))
	p.Say("offsets and pending ones").Send(r)
	p.committed(g, t, 0)
	p.end(5, false)
	p.committed(g, t, 0)
	p.Send(describeGroup(6, g))
}

func txnOffsetsFenced(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(4)
	p.Send(p.commitIn(5, g, t, 0, 5))
	old := *p
	p.Say("another producer").Send(initTransactional(4, p.id, -1, -1, 60_000))
	p.awaitEnd(false)
	for _, v := range []int16{2, 3, 4, 5, 6} {
		p.Send(old.commitIn(v, g, t, 0, 6))
	}
	p.begin(4)
	for _, v := range []int16{2, 3, 4, 5, 6} {
		p.Send(old.commitIn(v, g, t, 0, 6))
	}
	p.committed(g, t, 0)
}
