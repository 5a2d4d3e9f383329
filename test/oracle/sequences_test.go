package oracle

import "slices"

// sequences lists all of them, by subject.
func sequences() []sequence {
	return slices.Concat(
		apiVersionsSequences,
		metadataSequences,
		produceSequences,
		batchSequences,
		codecSequences,
		producerSequences,
		timeSequences,
		fetchSequences,
		sessionSequences,
		topicSequences,
		logSequences,
		groupSequences,
		offsetSequences,
		consumerGroupSequences,
		upgradeSequences,
		shareGroupSequences,
		streamsGroupSequences(),
		topologySequences,
		shareFetchSequences,
		clusterSequences,
		protocolSequences,
		controllerSequences,
		reassignmentSequences,
		featureSequences,
		quotaSequences,
		scramSequences,
		configSequences,
		adminSequences,
		randomSequences(),
		// They make both create topics of their own.
		coordinatorSequences,
		shareStateSequences,
		shareDeliverySequences(),
		transactionSequences,
		transactionalProduceSequences,
		transactionalOffsetSequences,
		transactionWalks(),
		oversizedSequences,
	)
}
