package oracle

import "github.com/twmb/franz-go/pkg/kmsg"

// describeShareOffsets asks for partitions 0 and 1 of the topics, or without topics for all offsets.
func describeShareOffsets(v int16, group string, topics ...topic) *kmsg.DescribeShareGroupOffsetsRequest {
	g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	for _, t := range topics {
		g.Topics = append(g.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.name, Partitions: []int32{0, 1}})
	}
	r := At(v, kmsg.NewPtrDescribeShareGroupOffsetsRequest())
	r.Groups = append(r.Groups, g)
	return r
}

// alterShareOffsets sets the start offsets of the first partitions of a topic.
func alterShareOffsets(group string, t topic, offsets ...int64) *kmsg.AlterShareGroupOffsetsRequest {
	rt := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
	for p, offset := range offsets {
		rt.Partitions = append(rt.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: int32(p), StartOffset: offset})
	}
	r := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	r.GroupID = group
	r.Topics = append(r.Topics, rt)
	return r
}

func deleteShareOffsets(group string, topics ...topic) *kmsg.DeleteShareGroupOffsetsRequest {
	r := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	r.GroupID = group
	for _, t := range topics {
		r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: t.name})
	}
	return r
}

func deleteShareGroup(v int16, group string) *kmsg.DeleteGroupsRequest {
	r := At(v, kmsg.NewPtrDeleteGroupsRequest())
	r.Groups = []string{group}
	return r
}

// storedShareState shows what the share coordinator has for partition 0.
func (c *Conn) storedShareState(group string, t topic) {
	r := At(1, kmsg.NewPtrReadShareGroupStateSummaryRequest())
	r.GroupID = group
	r.Topics = []kmsg.ReadShareGroupStateSummaryRequestTopic{{TopicID: t.id, Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1)}}
	c.Send(r)
}

// shareGroupOffsetsRefused describes no partition that its topic lacks: Apache Kafka takes half a minute for that.
func shareGroupOffsetsRefused(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 2)
	absent := topic{name: s.Topic("absent")}
	c.Send(describeShareOffsets(1, g))
	c.Send(describeShareOffsets(1, g, absent, t))
	r := describeShareOffsets(1, g, t)
	r.Groups[0].Topics[0].Partitions = nil
	c.Say("no partitions").Send(r)
	r.Groups[0].Topics[0].Partitions = []int32{-1, 0}
	c.Say("a negative partition").Send(r)
	r.Groups[0].Topics = r.Groups[0].Topics[:0]
	c.Say("no topics").Send(r)
	c.Send(deleteShareOffsets(g, t))
	c.Send(deleteShareOffsets(g))
	c.Send(describeShareOffsets(1, ""))
	c.Say("no group id").Send(describeShareOffsets(1, "", t))
	c.Send(alterShareOffsets("", t, 0))
	c.Send(deleteShareOffsets("", t))
	alter := alterShareOffsets(g, t)
	alter.Topics = nil
	c.Say("no topics").Send(alter)
	c.Send(describeShareGroups(g))
	c.Send(alterShareOffsets(g, absent, 0))
	c.Send(describeShareGroups(g))
	c.Ask(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 2)
	c.Say("the group has a member").Send(alterShareOffsets(g, t, 0))
	c.Send(deleteShareOffsets(g, t))
	c.Send(deleteShareGroup(2, g))
	c.Send(deleteShareGroup(3, g))
}

func shareGroupAlter(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 2)
	produce(c, t.name, 0, Batch{Records: filled(10, 1)})
	c.Say("creates the group").Send(alterShareOffsets(g, t, 4))
	c.awaitInitialized(g, 1)
	c.Send(describeShareGroups(g))
	c.Send(describeShareOffsets(0, g, t))
	c.Send(describeShareOffsets(1, g, t))
	c.storedShareState(g, t)
	epoch := c.shareEpoch(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 2)
	c.Send(shareHeartbeat(g, "m", epoch))
	c.Send(shareHeartbeat(g, "m", -1))
	c.Say("the offset has stayed").Send(describeShareOffsets(1, g))
	c.Say("beyond the end; partition 2 does not exist").Send(alterShareOffsets(g, t, 20, 0, 0))
	c.Send(describeShareOffsets(1, g))
	c.storedShareState(g, t)
	c.Say("no partitions").Send(alterShareOffsets(g, t))
	r := alterShareOffsets(g, t, 1)
	r.Topics[0].Partitions[0].Partition = -1
	c.Say("a negative partition").Send(r)
	c.Send(describeShareGroups(g))
	c.Say("no start offset").Send(alterShareOffsets(g, t, -1))
	c.Send(describeShareOffsets(1, g))
}

func shareGroupDelete(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 2)
	u := c.topic("u", 1)
	unused := c.topic("unused", 1)
	c.Ask(alterShareOffsets(g, t, 0, 0))
	c.Ask(alterShareOffsets(g, u, 0))
	c.awaitInitialized(g, 3)
	c.Send(deleteShareOffsets(g, topic{name: s.Topic("absent")}, unused, t))
	c.Send(describeShareOffsets(1, g))
	c.Send(describeShareOffsets(1, g, t))
	c.Say("again").Send(deleteShareOffsets(g, t))
	c.Send(describeShareGroups(g))
	c.Send(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 3)
	c.storedShareState(g, t)
	c.Send(shareHeartbeat(g, "m", -1))
	c.Send(deleteShareGroup(3, g))
	c.Send(describeShareGroups(g))
	c.storedShareState(g, u)
	c.Say("again").Send(deleteShareGroup(3, g))
	c.Say("a new group").Send(shareHeartbeat(g, "m", 0, u))
	c.awaitInitialized(g, 1)
	c.storedShareState(g, u)
}

// shareGroupLag writes state as a partition's leader would.
func shareGroupLag(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	produce(c, t.name, 0, Batch{Records: filled(10, 1)})
	c.Ask(alterShareOffsets(g, t, 0))
	c.awaitInitialized(g, 1)
	p := kmsg.NewWriteShareGroupStateRequestTopicPartition()
	p.StateEpoch = 100
	p.LeaderEpoch = 0
	p.StartOffset = 2
	p.DeliveryCompleteCount = 3
	p.StateBatches = []kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{{FirstOffset: 4, LastOffset: 6, DeliveryState: 2, DeliveryCount: 1}}
	write := At(1, kmsg.NewPtrWriteShareGroupStateRequest())
	write.GroupID = g
	write.Topics = []kmsg.WriteShareGroupStateRequestTopic{{TopicID: t.id, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{p}}}
	c.Send(write)
	c.Send(describeShareOffsets(1, g))
}
