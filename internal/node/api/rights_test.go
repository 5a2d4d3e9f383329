package api_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/node/api"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// allBut allows everything except some operations on one type of resource.
func allBut(resource kmsg.ACLResourceType, ops ...kmsg.ACLOperation) rule {
	return func(o kmsg.ACLOperation, r kmsg.ACLResourceType, _ string) bool {
		return r != resource || !slices.Contains(ops, o)
	}
}

func TestNoOtherRightReplacesTheOneOnTheCluster(t *testing.T) {
	t.Parallel()
	const alter, describe = kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe
	// A request that is not listed is one between nodes, and needs CLUSTER_ACTION.
	needs := map[kmsg.Key][]kmsg.ACLOperation{
		kmsg.CreateACLs: {alter}, kmsg.DeleteACLs: {alter}, kmsg.DescribeACLs: {describe},
		kmsg.AlterUserSCRAMCredentials: {alter}, kmsg.DescribeUserSCRAMCredentials: {describe},
		kmsg.AlterPartitionAssignments: {alter}, kmsg.ListPartitionReassignments: {describe},
		kmsg.AlterReplicaLogDirs: {alter}, kmsg.DescribeLogDirs: {describe},
		kmsg.AddRaftVoter: {alter}, kmsg.RemoveRaftVoter: {alter}, kmsg.DescribeQuorum: {describe},
		kmsg.UnregisterBroker: {alter}, kmsg.UnregisterController: {alter}, kmsg.DescribeCluster: {alter},
		kmsg.UpdateFeatures: {alter}, kmsg.ElectLeaders: {alter},
		kmsg.AlterClientQuotas:    {kmsg.ACLOperationAlterConfigs},
		kmsg.DescribeClientQuotas: {kmsg.ACLOperationDescribeConfigs},
		kmsg.ListConfigResources:  {kmsg.ACLOperationDescribeConfigs},
		kmsg.WriteTxnMarkers:      {alter, kmsg.ACLOperationClusterAction},
	}
	g := &gate{}
	n := start(t, g)
	to := target{cluster: n.ClusterID(), topic: "classified"}
	to.id = n.conn("PLAINTEXT").create(to.topic, 1)
	for _, table := range tables() {
		c := n.conn(table.listener)
		for _, a := range table.served {
			want := table.refused[a.Key]
			// The right to write to a topic is enough for a producer id.
			if len(want) == 0 || want[0] != kafka.ErrClusterAuthorizationFailed || a.Key == kmsg.InitProducerID {
				continue
			}
			ops, listed := needs[a.Key]
			if !listed {
				ops = []kmsg.ACLOperation{kmsg.ACLOperationClusterAction}
			}
			g.allow(allBut(kmsg.ACLResourceTypeCluster, ops...))
			for _, req := range to.requests(a.Key, a.Max) {
				resp, _ := c.exchange(req)
				checkRefused(t, req, resp, want)
			}
		}
	}
}

func TestListsOmitWhatTheClientMayNotDescribe(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := start(t, g, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1").conn("PLAINTEXT")
	to := target{topic: "classified"}
	to.id = c.create(to.topic, 1)
	c.coordinated("g")
	c.exchange(to.requests(kmsg.OffsetCommit, 9)[0])
	const id = "payments"
	var producer *kmsg.InitProducerIDResponse
	testwait.Until(t, "a producer id", func() bool {
		c.exchange(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: 1, CoordinatorKey: id})
		producer = ask[*kmsg.InitProducerIDResponse](c,
			&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new(id), TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1})
		return producer.ErrorCode == 0
	})
	c.exchange(&kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: to.topic, Partitions: []int32{0}}}})
	for _, list := range []struct {
		req      kmsg.Request
		resource kmsg.ACLResourceType
		name     string
	}{
		{req: &kmsg.OffsetFetchRequest{Version: 7, Group: "g"}, resource: kmsg.ACLResourceTypeTopic, name: to.topic},
		{req: &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}, resource: kmsg.ACLResourceTypeTopic, name: to.topic},
		{req: &kmsg.ListTransactionsRequest{}, resource: kmsg.ACLResourceTypeTransactionalId, name: id},
	} {
		shown := func() bool {
			_, answer := c.exchange(list.req)
			return bytes.Contains(answer, []byte(list.name))
		}
		g.allow(allBut(list.resource))
		testwait.Until(t, kmsg.NameForKey(list.req.Key())+" shows "+list.name, shown)
		g.allow(allBut(list.resource, kmsg.ACLOperationDescribe))
		if shown() {
			t.Errorf("%s shows %s", kmsg.NameForKey(list.req.Key()), list.name)
		}
	}
}

func TestARegularExpressionAssignsOnlyTopicsThatTheMemberMayDescribe(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := start(t, g, "offsets.topic.num.partitions=1").conn("PLAINTEXT")
	c.create("t-classified", 1)
	open := c.create("t-open", 1)
	c.coordinated("g")
	g.allow(func(_ kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool { return name != "t-classified" })
	beat := at(1, kmsg.NewPtrConsumerGroupHeartbeatRequest())
	beat.Group = "g"
	beat.MemberID = "m"
	beat.RebalanceTimeoutMillis = 60_000
	beat.SubscribedTopicRegex = new("t-.*")
	beat.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	var resp *kmsg.ConsumerGroupHeartbeatResponse
	testwait.Until(t, "an assignment", func() bool {
		resp = ask[*kmsg.ConsumerGroupHeartbeatResponse](c, beat)
		beat.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	})
	if got := resp.Assignment.Topics; len(got) != 1 || got[0].TopicID != open {
		t.Errorf("assigned %+v", got)
	}
}

func TestTheReplicaIDOfAToolGivesNoRights(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := start(t, g).conn("PLAINTEXT")
	to := target{topic: "classified"}
	to.id = c.create(to.topic, 1)
	g.allow(nothing)
	offsets := to.requests(kmsg.ListOffsets, 7)[0].(*kmsg.ListOffsetsRequest)
	offsets.ReplicaID = -2
	fetch := to.requests(kmsg.Fetch, 12)[0].(*kmsg.FetchRequest)
	fetch.ReplicaID = -2
	fetch.Topics[0].Partitions[0].LastFetchedEpoch = 0
	fetch.Topics[0].Partitions[0].FetchOffset = 1<<63 - 1
	for _, req := range []kmsg.Request{offsets, fetch} {
		resp, _ := c.exchange(req)
		checkRefused(t, req, resp, []kafka.ErrorCode{kafka.ErrTopicAuthorizationFailed})
	}
}

func TestTheCreatorOfATopicSeesItsConfigurationOnlyWithTheRight(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := start(t, g).conn("PLAINTEXT")
	for name, r := range map[string]rule{"shown": allBut(kmsg.ACLResourceTypeTopic), "hidden": allBut(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationDescribeConfigs)} {
		g.allow(r)
		got := ask[*kmsg.CreateTopicsResponse](c, createRequest(name)).Topics[0]
		if got.ErrorCode != 0 || (len(got.Configs) > 0) != (name == "shown") {
			t.Errorf("%s: error %d, %d keys", name, got.ErrorCode, len(got.Configs))
		}
	}
}

func TestAForwardedRequestIsRetriedUntilTheACLsAreLoaded(t *testing.T) {
	authorizer := acl.New(acl.Options{})
	controller := api.NewController(api.Options{ACLs: authorizer, Authorizer: &gate{}})
	var got kafka.ErrorCode
	controller.ServeLocal(envelope(&kmsg.DeleteACLsRequest{Version: 3}), func(resp kmsg.Response) {
		got = kafka.ErrorCode(resp.(*kmsg.EnvelopeResponse).ErrorCode)
	})
	if got != kafka.ErrNotController {
		t.Errorf("got %v", got)
	}
}

func TestDescribeACLsSelectsByEachFieldAndKeepsPatternsApart(t *testing.T) {
	c := start(t, nil, "authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS").conn("PLAINTEXT")
	all := slices.Repeat([]kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}, 8)
	all[1].ResourceType = kmsg.ACLResourceTypeGroup
	all[2].ResourceName = "u"
	all[3].ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	all[4].Principal = "User:b"
	all[5].Host = "127.0.0.9"
	all[6].Operation = kmsg.ACLOperationWrite
	all[7].PermissionType = kmsg.ACLPermissionTypeDeny
	c.exchange(&kmsg.CreateACLsRequest{Version: 3, Creations: all})
	describe := func(req *kmsg.DescribeACLsRequest) (found []kmsg.CreateACLsRequestCreation) {
		for _, r := range ask[*kmsg.DescribeACLsResponse](c, at(3, req)).Resources {
			for _, a := range r.ACLs {
				found = append(found, kmsg.CreateACLsRequestCreation{
					ResourceType: r.ResourceType, ResourceName: r.ResourceName, ResourcePatternType: r.ResourcePatternType,
					Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.PermissionType,
				})
			}
		}
		return found
	}
	var listed []kmsg.CreateACLsRequestCreation
	testwait.Until(t, "all ACLs", func() bool {
		listed = describe(&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny})
		return len(listed) == len(all)
	})
	for _, a := range all {
		same := func(b kmsg.CreateACLsRequestCreation) bool { return reflect.DeepEqual(a, b) }
		found := describe(&kmsg.DescribeACLsRequest{ResourceType: a.ResourceType, ResourceName: &a.ResourceName, ResourcePatternType: a.ResourcePatternType,
			Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.PermissionType})
		if len(found) != 1 || !same(found[0]) || !slices.ContainsFunc(listed, same) {
			t.Errorf("%+v: its filter finds %+v, and the list is %+v", a, found, listed)
		}
	}
}
