// Package inspect reads, as a client, what a backup, a restore and a verification need to know of a
// cluster. It changes nothing, and works against any Kafka.
//
// # Terms
//
//   - Catalog: the metadata of the remote segments, as read from the topic __remote_log_metadata.
//   - Finished: a remote segment whose upload has finished, and whose deletion has not begun.
//   - Position: the log start, local log start, high watermark and leader epochs of a partition at its leader.
//   - Store, or bucket: the object storage of tiered storage, with its key prefix.
//   - Marker: an object that brokers write to their store to show that the cluster uses it. It is unrelated to the
//     abort markers of transactions.
//   - Followed topic: a topic into which a standby keeps restoring a topic of another cluster.
//
// # Files
//
//	cluster.go    the connection; topics, configurations and the kind of the brokers
//	broker_settings.go  the settings of a broker that clients notice
//	hidden_topics.go  finds names that the client may not describe
//	clients.go    a Cluster from the properties of its clients
//	positions.go  the offsets and leader epochs of partitions
//	leader_epochs.go  leader epochs that a Cluster remembers
//	records.go    reads a range of committed records
//	roles.go      recognizes the records of a registry and of Connect
//	catalog.go    follows __remote_log_metadata
//	store.go      checks that a bucket is the cluster's
//	batches.go    reads the batches of a remote segment
//	indexes.go    decodes the leader epochs and transactions of a remote segment
package inspect
