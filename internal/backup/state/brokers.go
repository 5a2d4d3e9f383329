package state

// BrokerSettings is the part of a broker's configuration that clients notice. It is empty in the points of 0.5, and
// if the backup may not describe a broker.
type BrokerSettings struct {
	// Values has those of ClientFacingKeys that the broker shows.
	Values map[string]string `json:"values,omitempty"`
	// Set names those that are not left at the product's default, in order.
	Set []string `json:"set,omitempty"`
}

// ClientFacingKeys returns, in order, the broker keys whose values can make a client fail, or change what becomes of
// its topics and offsets. None names a host, a path or a class, or has a secret.
func ClientFacingKeys() []string {
	return []string{
		"auto.create.topics.enable",
		"compression.type",
		"connections.max.idle.ms",
		"connections.max.reauth.ms",
		"default.replication.factor",
		"delete.topic.enable",
		"fetch.max.bytes",
		"group.consumer.max.size",
		"group.consumer.session.timeout.ms",
		"group.max.session.timeout.ms",
		"group.max.size",
		"group.min.session.timeout.ms",
		"group.share.record.lock.duration.ms",
		"log.cleanup.policy",
		"log.message.timestamp.after.max.ms",
		"log.message.timestamp.before.max.ms",
		"log.message.timestamp.type",
		"log.retention.bytes",
		"log.retention.ms",
		"max.connections.per.ip",
		"message.max.bytes",
		"min.insync.replicas",
		"num.partitions",
		"offset.metadata.max.bytes",
		"offsets.retention.minutes",
		"producer.id.expiration.ms",
		"socket.request.max.bytes",
		"transaction.max.timeout.ms",
		"transactional.id.expiration.ms",
		"unclean.leader.election.enable",
	}
}
