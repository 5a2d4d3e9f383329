package faults

import "barnabas/kafkatest"

// situation is a fault. The victim is the active controller, both coordinators and the leader
// of every partition, except in the leaderless situation.
type situation struct {
	name string
	// strike runs while every call is held at its request. It calls release. If it is nil,
	// the fault exists from the start and no request is held.
	strike       func(c *cluster, release func())
	loseResponse bool
	// leaderless gives each topic two partitions. The only replica of partition 0 is on the
	// victim, which is stopped.
	leaderless   bool
	topicConfigs string
	properties   map[clientKind]string
}

// The calls that wait for a partition without a leader give up after this many milliseconds.
// Their other requests must fit into it on a busy machine.
const giveUp = "10000"

func situations() []situation {
	const apiTimeout = "request.timeout.ms=" + giveUp + " default.api.timeout.ms=" + giveUp
	return []situation{
		{name: "limits", topicConfigs: "max.message.bytes=2000", properties: map[clientKind]string{
			producer: "max.request.size=4000 batch.size=500 buffer.memory=8000",
			consumer: "fetch.max.bytes=1 max.partition.fetch.bytes=1 max.poll.records=1",
		}},
		// The request is lost, and metadata names the dead node until its session expires.
		{name: "crash", strike: restartBy((*kafkatest.Node).Crash)},
		// The request takes effect, its response is lost, and the node hands its roles over.
		{name: "restart", strike: restartBy((*kafkatest.Node).Stop), loseResponse: true},
		{name: "leaderless", leaderless: true, properties: map[clientKind]string{
			admin: apiTimeout, consumer: apiTimeout,
			producer: "request.timeout.ms=" + giveUp + " delivery.timeout.ms=11000",
		}},
		{name: "recreate", strike: func(c *cluster, release func()) {
			c.recreateTopics()
			c.writeLaterRecords()
			release()
		}},
	}
}

func restartBy(stop func(*kafkatest.Node) error) func(*cluster, func()) {
	return func(c *cluster, release func()) {
		c.writeLaterRecords()
		c.stopVictim(stop)
		release()
		c.startVictim()
	}
}
