package oracle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// oversizedSequences are requests of members of the consumer protocol, and about
// transactions, that nobody in his right mind sends: names as long as a string may be and
// longer, thousands of elements, numbers at their ends.
var oversizedSequences = slices.Concat(
	versions("oversized/member-epochs", 0, 1, oversizedMemberEpochs),
	versions("oversized/member-names", 0, 1, oversizedMemberNames),
	versions("oversized/owned", 0, 1, oversizedOwned),
	versions("oversized/subscriptions", 0, 1, oversizedSubscriptions),
	versions("oversized/describe", 0, 1, oversizedDescribe),
	versions("oversized/add-partitions", 2, 5, oversizedAddPartitions),
	[]sequence{
		{"oversized/regexes", oversizedRegexes},
		{"oversized/regexes-refused", oversizedRegexesRefused},
		{"oversized/regex-of-everything", oversizedRegexOfEverything},
		{"oversized/groups", oversizedGroups},
		{"oversized/transactional-ids", oversizedTransactionalIDs},
		{"oversized/transactions", oversizedTransactions},
		{"oversized/transactional-offsets", oversizedTransactionalOffsets},
		{"oversized/markers", oversizedMarkers},
	},
)

// longest is the length that a string of a request may have.
const longest = 32_767

func oversizedMemberEpochs(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 2)
	epochs := []int32{-1 << 31, -100, -3, 1, 1<<31 - 1}
	for _, epoch := range epochs {
		c.Say("nobody: %d", epoch).Send(beat(v, g, "m", epoch))
	}
	e := c.epochOf(beat(v, g, "m", 0, topicsOf(t)))
	for _, epoch := range append(epochs, e+1, e-1) {
		c.Say("a member: %d", epoch).Send(beat(v, g, "m", epoch))
		c.Say("nobody in the group: %d", epoch).Send(beat(v, g, "n", epoch))
		c.Say("by an instance: %d", epoch).Send(beat(v, g, "m", epoch, instanceOf("i")))
	}
	c.Say("it goes on").Send(beat(v, g, "m", e))
	c.Send(describeConsumers(v, g))
}

func oversizedMemberNames(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 1)
	for _, length := range []int{200, longest, longest + 1, 1 << 16} {
		long := strings.Repeat("x", length)
		for what, r := range ordered[*kmsg.ConsumerGroupHeartbeatRequest](
			"member", beat(v, g, long, 0, topicsOf(t)),
			"instance", beat(v, g, "i", 0, topicsOf(t), instanceOf(long)),
			"rack", beat(v, g, "r", 0, topicsOf(t), rackOf(long)),
			"assignor", beat(v, g, "a", 0, topicsOf(t), assignorOf(long)),
		) {
			own := s.Conn("b")
			if resp := own.Say("%s of %d bytes", what, length).Send(r).(*kmsg.ConsumerGroupHeartbeatResponse); resp.MemberEpoch > 0 {
				c.Ask(beat(v, g, r.MemberID, -1))
			}
		}
	}
	c.Say("another is well").Send(beat(v, g, "m", 0, topicsOf(t)))
}

// oversizedOwned has members that say they have what nobody has.
func oversizedOwned(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 2)
	e := c.epochOf(beat(v, g, "m", 0, topicsOf(t)))
	c.Say("a partition twice").Send(beat(v, g, "m", e, owns(t, 0, 0, 1)))
	c.Say("a topic twice").Send(beat(v, g, "m", e, owns(t, 0), owns(t, 1)))
	c.Say("the same twice").Send(beat(v, g, "m", e, owns(t, 0, 1), owns(t, 0, 1)))
	c.Say("partitions that cannot be").Send(beat(v, g, "m", e, owns(t, -1, -1<<31, 1<<31-1)))
	c.Say("a topic without an id").Send(beat(v, g, "m", e, owns(topic{}, 0)))
	many := make([]int32, 20_000)
	for i := range many {
		many[i] = int32(i)
	}
	c.Say("20,000 partitions").Send(beat(v, g, "m", e, owns(t, many...)))
	topics := beat(v, g, "m", e, owns(t))
	for i := range 5000 {
		owns(topic{id: [16]byte{9, byte(i), byte(i >> 8)}}, 0)(topics)
	}
	c.Say("5,000 topics").Send(topics)
	c.Say("the epoch before, a partition twice").Send(beat(v, g, "m", e-1, owns(t, 0, 0)))
	c.Say("twice, when it comes").Send(beat(v, g, "n", 0, topicsOf(t), owns(t, 0, 0)))
	c.Send(describeConsumers(v, g))
}

func oversizedSubscriptions(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 1)
	names := make([]string, 3000)
	for i := range names {
		names[i] = fmt.Sprintf("%s.%d", s.Name, i)
	}
	e := c.epochOf(beat(v, g, "m", 0, namesOf(append(names, t.name)...)))
	r := c.Ask(describeConsumers(v, g)).(*kmsg.ConsumerGroupDescribeResponse)
	s.Note("%d topics", len(r.Groups[0].Members[0].SubscribedTopics))
	same := make([]string, 10_000)
	for i := range same {
		same[i] = t.name
	}
	e = c.epochOf(beat(v, g, "m", e, namesOf(same...)))
	c.Send(describeConsumers(v, g))
	e = c.epochOf(beat(v, g, "m", e, namesOf("", " ", "a b", "..", strings.Repeat("x", longest))))
	c.Send(describeConsumers(v, g))
	s.Conn("b").Say("a name too long").Send(beat(v, g, "m", e, namesOf(strings.Repeat("x", longest+1))))
	c.Send(beat(v, g, "m", -1))
}

func oversizedDescribe(s *Session, v int16) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	names := make([]string, 500)
	for i := range names {
		names[i] = fmt.Sprintf("%s.%d", s.Name, i)
	}
	codes := map[int16]int{}
	for _, g := range c.Ask(describeConsumers(v, names...)).(*kmsg.ConsumerGroupDescribeResponse).Groups {
		codes[g.ErrorCode]++
	}
	s.Note("500 groups, by error: %v", codes)
	c.Send(describeConsumers(v, strings.Repeat("g", longest)))
	s.Conn("b").Send(describeConsumers(v, strings.Repeat("g", longest+1)))
}

func oversizedRegexes(s *Session) {
	s.regexes(strings.Repeat("x", 4096), strings.Repeat("x", 1<<16), strings.Repeat("(", 900)+"x"+strings.Repeat(")", 900),
		"a{1000}", "a{1001}", "(a*)*b", "(x+x+)+y", strings.Repeat("x?", 1000)+strings.Repeat("x", 1000))
}

// oversizedRegexesRefused are those that cost more than a subscription may.
func oversizedRegexesRefused(s *Session) {
	s.regexes(strings.Repeat("x", longest), strings.Repeat("(", 5000)+"x"+strings.Repeat(")", 5000), strings.Repeat("x|", 10_000),
		"(a{100}){100}", "((a{30}){30}){30}", strings.Repeat("a{900}", 100), "["+strings.Repeat("a-z", 5000)+"]")
}

// regexes has a member of its own subscribe to each.
func (s *Session) regexes(list ...string) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	for i, regex := range list {
		s.Conn("b").Say("%d bytes: %.20s", len(regex), regex).Send(beat(1, g, fmt.Sprint("m", i), 0, regexOf(regex)))
	}
	c.Say("another is well").Send(beat(1, s.Topic("h"), "m", 0))
}

// oversizedRegexOfEverything subscribes to whatever there is. What that is depends on
// other sequences; the transcript has what is certain.
func oversizedRegexOfEverything(s *Session) {
	c := s.coordinator("a", s.Topic("g"))
	t := c.topic("t", 1)
	for _, regex := range []string{".*", "", "|.*", ".*.*.*.*.*.*.*.*.*.*"} {
		// A group of its own for each: what one matches is looked up every ten seconds.
		g, member := s.Topic(fmt.Sprint(len(regex))), "m"
		r := beat(1, g, member, 0, regexOf(regex))
		epoch := c.Ask(r).(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch
		if epoch == 0 {
			s.Note("%q is refused", regex)
			continue
		}
		has := map[[16]byte]bool{}
		if regex != "" {
			c.awaitBeat(beat(1, g, member, epoch), func(r *kmsg.ConsumerGroupHeartbeatResponse) bool {
				if r.Assignment != nil {
					clear(has)
					for _, topic := range r.Assignment.Topics {
						has[topic.TopicID] = true
					}
				}
				return has[t.id]
			})
		}
		offsets := c.Ask(metadata(12, "__consumer_offsets")).(*kmsg.MetadataResponse).Topics[0].TopicID
		s.Note("%q: its topic %v, internal ones %v", regex, has[t.id], has[offsets])
		c.Ask(beat(1, g, member, -1))
	}
}

// oversizedGroups are ids of groups as long as they may be, for members of both protocols.
func oversizedGroups(s *Session) {
	c := s.coordinator("a", s.Topic("g"))
	t := c.topic("t", 1)
	for _, length := range []int{300, longest} {
		g := strings.Repeat("g", length-len(s.Name)) + s.Name
		for v := range int16(2) {
			e := c.epochOf(beat(v, g, "m", 0, topicsOf(t)))
			c.Send(commitAs(9, g, "m", e, t, 0))
			c.Send(describeConsumers(v, g))
			c.Say("leaves").Send(beat(v, g, "m", -1))
		}
		r := At(2, kmsg.NewPtrDeleteGroupsRequest())
		r.Groups = []string{g}
		c.Send(r)
	}
	s.Conn("b").Send(beat(1, strings.Repeat("g", longest+1), "m", 0, topicsOf(t)))
}

func addOffsets(v int16, id string, pid int64, epoch int16, group string) *kmsg.AddOffsetsToTxnRequest {
	r := At(v, kmsg.NewPtrAddOffsetsToTxnRequest())
	r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Group = id, pid, epoch, group
	return r
}

func oversizedTransactionalIDs(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	long := *p
	long.id = strings.Repeat("t", longest-len(s.Name)) + s.Name
	long.Say("nobody has begun").Send(endTransaction(5, long.id, 1, 0, true))
	long.begin(5)
	long.Send(addPartitions(3, long.id, long.pid, long.epoch, partitionsOf(t.name, 0)))
	long.write(11, t, 0, 0, 1)
	long.Send(addOffsets(4, long.id, long.pid, long.epoch, g))
	long.Send(long.commitIn(4, g, t, 0, 1))
	long.end(5, true)
	long.write(12, t, 0, 0, 1)
	long.Send(long.commitIn(5, g, t, 0, 2))
	long.describe()
	long.end(5, false)
	long.logged()
	p.begin(5)
	tooLong := strings.Repeat("t", longest+1)
	produce := p.inTransaction(12, t, 0, p.batch(0, 1))
	produce.TransactionID = &tooLong
	offsets := p.commitIn(5, g, t, 0, 1)
	offsets.TransactionalID = tooLong
	describe := At(0, kmsg.NewPtrDescribeTransactionsRequest())
	describe.TransactionalIDs = []string{tooLong}
	for _, r := range []kmsg.Request{
		initTransactional(5, tooLong, -1, -1, 60_000), addPartitions(3, tooLong, 1, 0, partitionsOf(t.name, 0)),
		addTransactions(5, transactionOf(tooLong, 1, 0, false, t.name, 0)), addOffsets(4, tooLong, 1, 0, g),
		endTransaction(5, tooLong, 1, 0, true), produce, offsets, describe,
	} {
		s.Conn("b").Say("too long").Send(r)
	}
}

func oversizedAddPartitions(s *Session, v int16) {
	p := s.transactional("a", "t")
	t := p.topic("t", 2)
	p.begin(4)
	many := make([]int32, 500)
	for i := range many {
		many[i] = int32(i)
	}
	p.Say("500 partitions, two of which are there")
	p.add(v, t.name, many...)
	p.Say("one partition 500 times")
	p.add(v, t.name, make([]int32, 500)...)
	p.Say("a name that no topic has")
	p.add(v, strings.Repeat("x", longest), 0)
	p.Say("partitions that cannot be")
	p.add(v, t.name, -1, -1<<31, 1<<31-1)
	p.describe()
	p.end(4, false)
	p.describe()
}

// oversizedTransactions are requests about thousands of transactions.
func oversizedTransactions(s *Session) {
	p := s.transactional("a", "t")
	t := p.topic("t", 1)
	p.begin(5)
	var list []kmsg.AddPartitionsToTxnRequestTransaction
	describe := At(0, kmsg.NewPtrDescribeTransactionsRequest())
	ids := []int64{p.pid}
	for i := range 1000 {
		id := fmt.Sprintf("%s.%d", s.Name, i)
		list = append(list, transactionOf(id, int64(i), 0, i%2 == 0, t.name, 0))
		describe.TransactionalIDs = append(describe.TransactionalIDs, id)
		ids = append(ids, int64(1<<40+i))
	}
	p.Send(addTransactions(5, list...))
	p.Send(describe)
	p.Send(listTransactions(2, ids))
	states := make([]string, 1000)
	for i := range states {
		states[i] = fmt.Sprint("state", i)
	}
	p.Send(listTransactions(2, ids, states...))
	p.Send(listTransactions(2, ids, strings.Repeat("x", longest)))
	same := transactionOf(p.id, p.pid, p.epoch, false, t.name, 0)
	p.Say("one twice").Send(addTransactions(5, same, same))
	p.describe()
	p.end(5, false)
}

func oversizedTransactionalOffsets(s *Session) {
	g := s.Topic("g")
	s.coordinator("g", g)
	p := s.transactional("a", "t")
	t := p.topic("t", 2)
	p.beginWithTimeout(4, 600_000) // three requests below get no response, and waiting for them takes a minute
	r := p.commitIn(5, g, t, 0, 1)
	for i := range int32(500) {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, p.commitIn(5, g, t, i, 2).Topics[0].Partitions...)
	}
	p.Say("500 partitions, two of which are there").Send(r)
	r = p.commitIn(5, g, t, 0, 3)
	for range 500 {
		r.Topics = append(r.Topics, r.Topics[0])
	}
	p.Say("one topic 500 times").Send(r)
	for _, length := range []int{longest, longest + 1} {
		for i := range 3 {
			long := strings.Repeat("x", length)
			r := p.commitIn(5, g, t, 0, 4)
			if i == 0 {
				r.MemberID = long
			} else if i == 1 {
				r.InstanceID = &long
			} else {
				r.Topics[0].Partitions[0].Metadata = &long
			}
			s.Conn("b").Say("%d: %d bytes", i, length).Send(r)
		}
	}
	p.end(5, true)
	p.committed(g, t, 0, 1)
}

func oversizedMarkers(s *Session) {
	c := s.Conn("a")
	t := c.topic("t", 2)
	var list []kmsg.WriteTxnMarkersRequestMarker
	for i := range int64(300) {
		list = append(list, marker(1<<40+i, 0, 0, 0, true, t.name, 0))
	}
	c.Say("300 producers").Send(markers(1, list...))
	many := make([]int32, 2000)
	for i := range many {
		many[i] = int32(i)
	}
	c.Say("2,000 partitions, two of which are there").Send(markers(1, marker(1<<40, 0, 0, 0, true, t.name, many...)))
	c.listOffsets(5, t, 0, -1)
}
