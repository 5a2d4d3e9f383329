// Package client is Kafka's client for Go programs: Producer, Consumer and Admin, with
// the words, the properties and the promises of Apache's Java client. It works against
// any Kafka and knows nothing of this project's server. The engine is franz-go; Engine
// is the door to it.
//
// # Writing
//
//	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": "localhost:9092"})
//	...
//	defer producer.Close()
//	producer.Send(ctx, client.ProducerRecord{Topic: "orders", Key: id, Value: order}, nil)
//	err = producer.Flush(ctx)
//
// Send hands over and returns; SendSync waits. Partitions are chosen as in Java: the one
// that was asked for, murmur2 of the key, or one for many records (KIP-794). Records are
// written once and in order as long as the producer lives (enable.idempotence=true). What
// waits is bounded by buffer.memory, for how long by max.block.ms and
// delivery.timeout.ms; both end in ErrTimeout.
//
// # Reading
//
//	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": "localhost:9092", "group.id": "billing"})
//	...
//	defer consumer.Close()
//	err = consumer.Subscribe([]string{"orders"}, client.RebalanceListener{})
//	for {
//		records, err := consumer.Poll(ctx)
//		...
//		for record := range records.All() {
//			...
//		}
//	}
//
// Calling Poll again declares that the previous records are processed, so that they may
// be committed. Rebalances and their listeners run inside Poll, and a member that does
// not poll for max.poll.interval.ms leaves its group. The context ends a Poll; TryPoll
// never waits. Both group protocols are supported (group.protocol), and Assign reads
// without a group. A partition without a leader never blocks other partitions.
//
// # Transactions
//
//	err = producer.InitTransactions(ctx)
//	err = producer.InTransaction(ctx, func() error {
//		producer.Send(ctx, result, nil)
//		return producer.SendOffsetsToTransaction(ctx, records.NextOffsets(), consumer.GroupMetadata())
//	})
//	switch {
//	case client.IsFatal(err):     // fenced, or nobody says how it ended: close the producer
//	case err != nil:              // aborted: consumer.Rewind, and again
//	}
//
// # Managing
//
// Admin manages topics, configurations, reassignments, leader elections, groups, offsets,
// records, transactions and features. ValidateOnly checks a change without making it. A
// call about several resources returns the results of those that succeeded, together
// with one ResourceError for each that failed.
//
// # Errors
//
// An error that a broker answered wraps Kafka's code: errors.Is(err,
// client.ErrTopicExists). The end of the caller's context is the context's error, the end
// of a limit of Kafka's is ErrTimeout, with what the last attempt failed for. IsRetriable,
// IsAbortable and IsFatal say what to do, as the classes of Java's exceptions do. There are
// no panics.
//
// A broker that is away is no error of Poll; all other calls wait for it, until their limit.
//
// # The end
//
// Close may be called more than once and while other goroutines are inside other calls,
// which then return ErrClosed. CloseContext gives it a limit. Nothing is left of a client a
// moment later, no goroutine and no connection.
//
// # Properties
//
// Each property of Apache Kafka's three clients has an effect, or none, or is refused:
// an error of the constructor. What has no effect, is not known, or is for another kind
// of client is a line of the log, one for each reason.
//
// New and Options open franz-go's own client by the same properties, for tools that want
// the engine as it is.
//
// # What differs from Java
//
//   - Keys and values are bytes; there are no serializers and no interceptors.
//   - RecordMetadata has the record's own time, also with LogAppendTime.
//   - A batch may be larger than batch.size, up to max.request.size; batch.size is how
//     much goes to one partition before the next.
//   - In a transaction delivery.timeout.ms does not give up what may have been written;
//     max.block.ms ends the commit, and the abort.
//   - Poll waits until there are records, unless the option ReportProgress is set.
//   - Offsets of a transaction are sent in the way before KIP-890 part 2, one request
//     more for each transaction.
//
// # What it costs
//
// Beside the engine alone a record that is sent costs no further allocation (one in all,
// about 150 bytes more of it: the record with its callback and its deadline) and a record
// that is polled none: go test -run '^$' -bench 'Produce|Poll' -benchtime 200000x ./client
//
// # Locks
//
// The producer's buffer and the state of a transaction have a lock each. Consumer.mu
// guards all state of a consumer and is never held during I/O or application code.
// Consumer.polls serializes the calls that may change the assignment.
//
// Files:
//
//	record.go                what is written and read
//	errors.go                Kafka's codes, and what to do about them
//	options.go               constructors' options, the engine's log
//	producer.go              Producer: open, flush, close
//	producer_send.go         Send and callbacks
//	producer_topic.go        metadata, size limit and recreation of a topic
//	producer_queue.go        partition queues; batches within max.message.bytes
//	producer_partitioner.go  the choice of partitions
//	producer_linger.go       sending before linger.ms has passed
//	producer_transactions.go the calls of transactions
//	transaction.go           where a transaction stands
//	transaction_offsets.go   a consumer's offsets in a transaction
//	delivery.go              delivery.timeout.ms; what Flush waits for
//	room.go                  buffer.memory
//	topics.go                metadata of topics
//	consumer.go              Consumer: open, subscribe, assign, close
//	consumer_config.go       a consumer's settings
//	consumer_poll.go         Poll, TryPoll and Records
//	consumer_partition.go    the state of a partition; which request is due next
//	consumer_metadata.go     leaders and topic ids
//	consumer_fetch.go        fetch requests, fetch sessions and decoding
//	consumer_position.go     position, lag, seek, pause; truncation checks
//	consumer_reset.go        auto.offset.reset
//	consumer_offsets.go      ListOffsets
//	consumer_commit.go       commits and committed offsets
//	consumer_coordinator.go  finding the group coordinator
//	consumer_member.go       heartbeats, max.poll.interval.ms, leaving
//	consumer_rebalance.go    listeners; the steps of a rebalance inside Poll
//	consumer_classic.go      group.protocol=classic
//	consumer_assignor.go     custom and built-in assignors
//	consumer_reconcile.go    group.protocol=consumer
//	group_metadata.go        a consumer's place in its group
//	admin.go                 Admin: open, close, timeouts, errors of resources
//	admin_cluster.go         nodes, features, log directories
//	admin_topics.go          topics and their partitions
//	admin_configs.go         configurations
//	admin_replicas.go        reassignments and leader elections
//	admin_offsets.go         listing offsets, deleting records
//	admin_leaders.go         requests to the leaders of partitions
//	admin_coordinators.go    requests to coordinators and to all brokers
//	admin_groups.go          groups and their members
//	admin_group_offsets.go   committed offsets
//	admin_transactions.go    transactions and producers
//	client.go                New and Options: the engine by properties
//	translate.go             properties with an effect, one by one, and the values that are refused
//	together.go              options that follow from several of them, and Kafka's defaults
//	without.go               properties without an effect, and why
//	properties.go            config providers and the default client id
//	security.go              security.protocol
//	security_tls.go          the ssl.* properties
//	security_sasl.go         the sasl.* properties
//	metrics.go               metrics hooks
//	check.go                 values, with Kafka's words for those that are wrong
package client
