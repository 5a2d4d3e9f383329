package authmatrix

import (
	"net/netip"

	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// row is a kind of request. It is sent to each listener that serves its API, in the lowest
// and the highest version. A request that is allowed leaves the outcomes of the others
// unchanged: most name something that does not exist, or only validate.
type row struct {
	key      kmsg.Key
	name     string
	request  func(c *cluster) kmsg.Request
	from, to int16      // limit the versions; to is 0 for the highest
	only     []listener // limits the listeners
	// send replaces the single exchange.
	send func(c *cluster, user string, req kmsg.Request) kmsg.Response
}

func fixed(name string, req kmsg.Request) row {
	return row{key: kmsg.Key(req.Key()), name: name, request: func(*cluster) kmsg.Request { return req }}
}

func made[R kmsg.Request](name string, request func(c *cluster) R) row {
	var kind R
	return row{key: kmsg.Key(kind.Key()), name: name, request: func(c *cluster) kmsg.Request { return request(c) }}
}

func (r row) versions(from, to int16) row {
	r.from = from
	r.to = to
	return r
}

func (r row) on(l listener) row {
	r.only = []listener{l}
	return r
}

func createTopic(name string) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}
}

func (c *cluster) produce(transactionalID *string, o record.BatchOptions) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{TransactionID: transactionalID, Acks: 1, TimeoutMillis: 60_000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: dataTopic, TopicID: c.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch(o)}}}}}
}

func (c *cluster) transactionalBatch() record.BatchOptions {
	return record.BatchOptions{Producer: &record.Producer{ID: kafka.ProducerID(c.producerID), Epoch: kafka.ProducerEpoch(c.epoch)}, Transactional: true}
}

func (c *cluster) fetch(replica int32) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	p := kmsg.NewFetchRequestTopicPartition()
	r.ReplicaID = replica
	r.ReplicaState.ID = replica
	r.MaxBytes = 1
	r.SessionEpoch = -1
	p.PartitionMaxBytes = 1
	r.Topics = []kmsg.FetchRequestTopic{{Topic: dataTopic, TopicID: c.topicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

func metadata(topic string, create bool) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: create,
		IncludeTopicAuthorizedOperations: true, IncludeClusterAuthorizedOperations: true}
}

func findCoordinator(kind int8, key string) *kmsg.FindCoordinatorRequest {
	return &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: key, CoordinatorKeys: []string{key}}
}

func (c *cluster) offsetCommit(group string) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Group: group, Generation: -1, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: dataTopic, TopicID: c.topicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}}
}

func initProducerID(transactionalID *string) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{TransactionalID: transactionalID, TransactionTimeoutMillis: 900_000, ProducerID: -1, ProducerEpoch: -1}
}

func (c *cluster) addPartitions() *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{TransactionalID: openTxn, ProducerID: c.producerID, ProducerEpoch: c.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: dataTopic, Partitions: []int32{0}}},
		Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: openTxn, ProducerID: c.producerID, ProducerEpoch: c.epoch, VerifyOnly: true,
			Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: dataTopic, Partitions: []int32{0}}}}}}
}

func createToken(owner string) *kmsg.CreateDelegationTokenRequest {
	return &kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner, MaxLifetimeMillis: -1}
}

func rows() (all []row) {
	for _, group := range [][]row{recordRows(), shareFetchRows(), logComparisonRows(), metadataRows(), groupRows(), shareGroupRows(), transactionRows(), shareStateRows(), topicRows(), configRows(), adminRows(), securityRows(), nodeRows()} {
		all = append(all, group...)
	}
	return append(all, streamsRows()...)
}

// logComparisonRows are the requests of a replica that compares logs.
func logComparisonRows() []row {
	begin := func(c *cluster) *logcompare.Exchange {
		partition := kafka.TopicIDPartition{ID: c.topicID, Topic: dataTopic}
		return logcompare.NewExchange(1, []logcompare.Subject{{Partition: partition}})
	}
	second := func(c *cluster) *kmsg.FetchRequest {
		x := begin(c)
		x.Next()
		listed := kmsg.ListOffsetsResponseTopic{Topic: dataTopic, Partitions: make([]kmsg.ListOffsetsResponseTopicPartition, 1)}
		x.HandleResponse(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{listed}})
		return x.Next().(*kmsg.FetchRequest)
	}
	return []row{
		made("for a comparison of logs", func(c *cluster) *kmsg.ListOffsetsRequest { return begin(c).Next().(*kmsg.ListOffsetsRequest) }).versions(7, 7).on(broker),
		made("for a comparison of logs", second).versions(13, 13).on(broker),
		made("for the batch of a comparison", func(c *cluster) *kmsg.FetchRequest {
			req := second(c)
			req.ReplicaID = logcompare.BatchFetchReplicaID
			req.Topics[0].Partitions[0].FetchOffset = 0
			req.Topics[0].Partitions[0].LastFetchedEpoch = -1
			return req
		}).versions(13, 13).on(broker),
	}
}

func recordRows() []row {
	epoch := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}
	return []row{
		made("", func(c *cluster) *kmsg.ProduceRequest { return c.produce(nil, record.BatchOptions{}) }),
		made("idempotent", func(c *cluster) *kmsg.ProduceRequest {
			return c.produce(nil, record.BatchOptions{Producer: &record.Producer{ID: 1 << 40}})
		}),
		made("transactional", func(c *cluster) *kmsg.ProduceRequest { return c.produce(new(openTxn), c.transactionalBatch()) }),
		made("transactional without id", func(c *cluster) *kmsg.ProduceRequest { return c.produce(nil, c.transactionalBatch()) }),
		made("absent topic", func(c *cluster) *kmsg.ProduceRequest {
			r := c.produce(nil, record.BatchOptions{})
			r.Topics[0].Topic = "t-absent"
			r.Topics[0].TopicID = kafka.UUID{7}
			return r
		}),
		made("consumer", func(c *cluster) *kmsg.FetchRequest { return c.fetch(-1) }).on(broker),
		made("debugging consumer", func(c *cluster) *kmsg.FetchRequest { return c.fetch(-2) }).on(broker),
		made("replica", func(c *cluster) *kmsg.FetchRequest { return c.fetch(77) }).on(broker),
		fixed("", &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: 60_000,
			Topics: []kmsg.ListOffsetsRequestTopic{{Topic: dataTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}}),
		fixed("", &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: dataTopic, Partitions: epoch}}}),
		fixed("", &kmsg.DeleteRecordsRequest{TimeoutMillis: 60_000,
			Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: dataTopic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}}),
		fixed("", &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: dataTopic, Partitions: []int32{0}}}}),
	}
}

func metadataRows() []row {
	return []row{
		fixed("", &kmsg.ApiVersionsRequest{ClientSoftwareName: "matrix", ClientSoftwareVersion: "1", NodeID: -1}),
		fixed("by name", metadata(dataTopic, false)),
		fixed("cluster operations", metadata(openTopic, false)).versions(8, 10),
		fixed("all topics", &kmsg.MetadataRequest{}).versions(13, 0),
		fixed("absent topic", metadata("t-absent", false)).versions(4, 0),
		fixed("invalid topic", metadata("t-?", true)),
		made("auto-creation", func(c *cluster) *kmsg.MetadataRequest { return metadata(c.fresh("t-"), true) }).versions(13, 0),
		made("by id", func(c *cluster) *kmsg.MetadataRequest {
			return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: c.topicID}}}
		}).versions(12, 0),
		fixed("by name", &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: dataTopic}}}),
		fixed("all topics", &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}),
		fixed("", &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}).on(broker),
		fixed("", &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 2}).on(controller).versions(1, 0),
		fixed("group", findCoordinator(0, simpleGroup)),
		fixed("transaction", findCoordinator(1, openTxn)).versions(1, 0),
		fixed("share", findCoordinator(2, "invalid")).versions(6, 0),
		fixed("", &kmsg.GetTelemetrySubscriptionsRequest{}),
		fixed("", &kmsg.PushTelemetryRequest{}),
	}
}

func groupRows() []row {
	offsetFetch := func(c *cluster, named bool) *kmsg.OffsetFetchRequest {
		r := &kmsg.OffsetFetchRequest{Group: simpleGroup, Groups: []kmsg.OffsetFetchRequestGroup{{Group: simpleGroup, MemberEpoch: -1}}}
		if named {
			r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: dataTopic, Partitions: []int32{0}}}
			r.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: dataTopic, TopicID: c.topicID, Partitions: []int32{0}}}
		}
		return r
	}
	regex := made("regular expression", func(c *cluster) *kmsg.ConsumerGroupHeartbeatRequest {
		return &kmsg.ConsumerGroupHeartbeatRequest{Group: c.fresh("g-"), SubscribedTopicRegex: new(openTopic + "|t-dat.")}
	}).versions(1, 0)
	regex.send = func(c *cluster, user string, req kmsg.Request) kmsg.Response {
		return c.joinConsumerGroup(user, req.(*kmsg.ConsumerGroupHeartbeatRequest))
	}
	return []row{
		made("", func(c *cluster) *kmsg.OffsetCommitRequest { return c.offsetCommit(simpleGroup) }),
		made("by topic", func(c *cluster) *kmsg.OffsetFetchRequest { return offsetFetch(c, true) }),
		made("all topics", func(c *cluster) *kmsg.OffsetFetchRequest { return offsetFetch(c, false) }).versions(2, 0),
		fixed("", &kmsg.OffsetDeleteRequest{Group: consumerGroup,
			Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: dataTopic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}),
		fixed("", &kmsg.JoinGroupRequest{Group: simpleGroup, SessionTimeoutMillis: 1, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}),
		fixed("", &kmsg.SyncGroupRequest{Group: simpleGroup, MemberID: "m", ProtocolType: new("consumer"), Protocol: new("range")}),
		fixed("", &kmsg.HeartbeatRequest{Group: simpleGroup, MemberID: "m"}),
		fixed("", &kmsg.LeaveGroupRequest{Group: simpleGroup, MemberID: "m", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}}),
		fixed("", &kmsg.DescribeGroupsRequest{Groups: []string{simpleGroup}, IncludeAuthorizedOperations: true}),
		fixed("", &kmsg.ListGroupsRequest{}),
		fixed("", &kmsg.DeleteGroupsRequest{Groups: []string{consumerGroup}}),
		fixed("", &kmsg.ConsumerGroupHeartbeatRequest{Group: consumerGroup, MemberID: "m", MemberEpoch: 1, RebalanceTimeoutMillis: -1, SubscribedTopicNames: []string{dataTopic}}),
		regex,
		fixed("", &kmsg.ConsumerGroupDescribeRequest{Groups: []string{consumerGroup}, IncludeAuthorizedOperations: true}),
	}
}

func transactionRows() []row {
	return []row{
		fixed("idempotent", initProducerID(nil)),
		fixed("transactional", initProducerID(new("x-idle"))),
		made("client", (*cluster).addPartitions).versions(0, 3),
		made("broker", (*cluster).addPartitions).versions(4, 0),
		fixed("", &kmsg.AddOffsetsToTxnRequest{TransactionalID: "x-absent", Group: simpleGroup}),
		fixed("", &kmsg.EndTxnRequest{TransactionalID: "x-absent"}),
		made("", func(c *cluster) *kmsg.TxnOffsetCommitRequest {
			return &kmsg.TxnOffsetCommitRequest{TransactionalID: "x-absent", Group: simpleGroup, Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: dataTopic, TopicID: c.topicID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 9}}}}}
		}),
		fixed("", &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t-absent", Partitions: []int32{0}}}}}}),
		fixed("", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{openTxn}}),
		fixed("", &kmsg.ListTransactionsRequest{DurationFilterMillis: -1}),
	}
}

// shareStateRows name no group, so an allowed request does not depend on __share_group_state.
func shareStateRows() []row {
	return []row{
		fixed("", &kmsg.InitializeShareGroupStateRequest{Topics: []kmsg.InitializeShareGroupStateRequestTopic{
			{Partitions: make([]kmsg.InitializeShareGroupStateRequestTopicPartition, 1)}}}),
		fixed("", &kmsg.ReadShareGroupStateRequest{Topics: []kmsg.ReadShareGroupStateRequestTopic{
			{Partitions: make([]kmsg.ReadShareGroupStateRequestTopicPartition, 1)}}}),
		fixed("", &kmsg.WriteShareGroupStateRequest{Topics: []kmsg.WriteShareGroupStateRequestTopic{
			{Partitions: make([]kmsg.WriteShareGroupStateRequestTopicPartition, 1)}}}),
		fixed("", &kmsg.DeleteShareGroupStateRequest{Topics: []kmsg.DeleteShareGroupStateRequestTopic{
			{Partitions: make([]kmsg.DeleteShareGroupStateRequestTopicPartition, 1)}}}),
		fixed("", &kmsg.ReadShareGroupStateSummaryRequest{Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
			{Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1)}}}),
	}
}

func topicRows() []row {
	validate := createTopic("t-new")
	validate.ValidateOnly = true
	deletion := func(name string, byID bool) row {
		return made(name, func(c *cluster) *kmsg.DeleteTopicsRequest {
			create := createTopic("t-doomed")
			create.Version = 7
			if t := c.send(controller, "admin", create).(*kmsg.CreateTopicsResponse).Topics[0]; t.ErrorCode == 0 {
				c.doomed = &t
			}
			topic := kmsg.DeleteTopicsRequestTopic{Topic: &c.doomed.Topic}
			if byID {
				topic = kmsg.DeleteTopicsRequestTopic{TopicID: c.doomed.TopicID}
			}
			return &kmsg.DeleteTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteTopicsRequestTopic{topic}}
		}).versions(6, 0)
	}
	return []row{
		fixed("", validate),
		deletion("by name", false), deletion("by id", true),
		fixed("absent topic", &kmsg.DeleteTopicsRequest{TimeoutMillis: 60_000, TopicNames: []string{"t-absent"}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("t-absent")}}}),
		fixed("", &kmsg.CreatePartitionsRequest{TimeoutMillis: 60_000, ValidateOnly: true, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: dataTopic, Count: 2}}}),
	}
}

func configRows() (all []row) {
	for _, r := range []struct {
		kind kmsg.ConfigResourceType
		name string
	}{
		{kmsg.ConfigResourceTypeTopic, dataTopic}, {kmsg.ConfigResourceTypeBroker, "1"}, {kmsg.ConfigResourceTypeBrokerLogger, "1"},
		{kmsg.ConfigResourceTypeClientMetrics, "metrics"}, {kmsg.ConfigResourceTypeGroupConfig, simpleGroup},
	} {
		all = append(all,
			fixed(r.kind.String(), &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: r.kind, ResourceName: r.name, ConfigNames: []string{"x"}}}}),
			fixed(r.kind.String(), &kmsg.AlterConfigsRequest{ValidateOnly: true, Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: r.kind, ResourceName: r.name}}}),
			fixed(r.kind.String(), &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: true,
				Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: r.kind, ResourceName: r.name}}}))
	}
	return append(all, fixed("", &kmsg.ListConfigResourcesRequest{}))
}

func adminRows() []row {
	return []row{
		fixed("", &kmsg.DescribeLogDirsRequest{}),
		fixed("", &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/absent",
			Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: dataTopic, Partitions: []int32{0}}}}}}),
		fixed("", &kmsg.ElectLeadersRequest{TimeoutMillis: 60_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: dataTopic, Partitions: []int32{0}}}}),
		fixed("", &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 60_000, AllowReplicationFactorChange: true,
			Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: dataTopic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{}}}}}),
		fixed("", &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: 60_000}),
		fixed("", &kmsg.UpdateFeaturesRequest{TimeoutMillis: 60_000}),
		fixed("", &kmsg.UnregisterBrokerRequest{BrokerID: 77}),
		fixed("", &kmsg.UnregisterControllerRequest{ControllerID: 77}),
		fixed("", &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.ClusterMetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}),
		fixed("", &kmsg.AddRaftVoterRequest{ClusterID: new("other"), TimeoutMillis: 60_000}),
		fixed("", &kmsg.RemoveRaftVoterRequest{ClusterID: new("other")}),
		fixed("", &kmsg.DescribeClientQuotasRequest{}),
		fixed("", &kmsg.AlterClientQuotasRequest{ValidateOnly: true, Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1e9}}}}}),
	}
}

func securityRows() []row {
	return []row{
		fixed("", parseFilter("topic literal "+openTopic+" - - any any")),
		fixed("", &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{parseACL("topic literal " + openTopic + " User:* * describe allow")}}),
		fixed("", deletionOf("topic literal absent - - any any")),
		// Apache Kafka sends no response if it denies a request with a null list.
		fixed("", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}),
		fixed("", &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "absent", Mechanism: 1}}}),
		fixed("own", &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1}).versions(3, 0),
		fixed("other owner", createToken(tokenOwner)).versions(3, 0),
		made("", func(c *cluster) *kmsg.RenewDelegationTokenRequest {
			return &kmsg.RenewDelegationTokenRequest{HMAC: c.tokenHMAC, RenewTimeMillis: -1}
		}),
		made("", func(c *cluster) *kmsg.ExpireDelegationTokenRequest {
			return &kmsg.ExpireDelegationTokenRequest{HMAC: c.tokenHMAC, ExpiryPeriodMillis: 3_600_000}
		}),
		fixed("", &kmsg.DescribeDelegationTokenRequest{}),
	}
}

// nodeRows are the requests between nodes. Most name another cluster or an unknown broker.
func nodeRows() []row {
	other := new("other")
	inner := createTopic("t-new")
	inner.Version = 7
	inner.ValidateOnly = true
	quorumFetch := kmsg.NewPtrFetchRequest()
	quorumFetch.ClusterID = other
	return []row{
		fixed("", &kmsg.EnvelopeRequest{RequestData: kmsg.NewRequestFormatter().AppendRequest(nil, inner, 1)[4:],
			RequestPrincipal: []byte("\x00\x00\x05User\x06admin\x00\x00"), ClientHostAddress: []byte{127, 0, 0, 1}}),
		fixed("", quorumFetch).on(controller).versions(12, 0),
		fixed("", &kmsg.VoteRequest{ClusterID: other}),
		fixed("", &kmsg.BeginQuorumEpochRequest{ClusterID: other}),
		fixed("", &kmsg.EndQuorumEpochRequest{ClusterID: other}),
		fixed("", &kmsg.FetchSnapshotRequest{ClusterID: other}),
		fixed("", &kmsg.UpdateRaftVoterRequest{ClusterID: other}),
		fixed("", &kmsg.BrokerRegistrationRequest{BrokerID: 77, ClusterID: "other"}),
		fixed("", &kmsg.BrokerHeartbeatRequest{BrokerID: 77}),
		made("", func(c *cluster) *kmsg.ControllerRegistrationRequest {
			own := netip.MustParseAddrPort(c.addresses[controller])
			return &kmsg.ControllerRegistrationRequest{ControllerID: 78, IncarnationID: kafka.UUID{7},
				Listeners: []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: own.Addr().String(), Port: own.Port()}},
				Features:  []kmsg.ControllerRegistrationRequestFeature{{Name: "metadata.version", MinSupportedVersion: 7, MaxSupportedVersion: int16(kafka.LatestMetadataVersion)}}}
		}),
		fixed("", &kmsg.AlterPartitionRequest{BrokerID: 77, Topics: []kmsg.AlterPartitionRequestTopic{{TopicID: kafka.UUID{7}}}}),
		fixed("", &kmsg.AllocateProducerIDsRequest{BrokerID: 77}),
		fixed("", &kmsg.AssignReplicasToDirsRequest{BrokerID: 77}),
	}
}
