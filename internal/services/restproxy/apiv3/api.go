// Package apiv3 is version 3 of the REST proxy's API: the cluster as linked resources, and producing.
//
// Files:
//
//	api.go         the table of operations
//	resource.go    what every resource and list has
//	clusters.go    the cluster and its brokers
//	topics.go      topics
//	partitions.go  partitions, replicas and reassignments
//	configs.go     configurations of topics, brokers and the cluster
//	groups.go      consumer groups and their members
//	acls.go        ACLs
//	lags.go        consumer lag
//	record.go      one record of a produce request
//	produce.go     streaming and batch produce
//	whole.go       produce requests that are not streams
//	examples.go    the examples of the OpenAPI document
package apiv3

import (
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

const (
	contentType = "application/json"
	// codeTopicNotFound is this version's code for an unknown topic. Other resources have 404.
	codeTopicNotFound = 40403
	clusterPath       = "/v3/clusters/{cluster_id}"
)

// call is a request about the one cluster.
type call struct {
	*httpd.Request
	*backend.Backend
	cluster string
}

// table collects routes below the cluster's path.
type table struct {
	backend *backend.Backend
	routes  []httpd.Route
}

// add adds an operation, given as "METHOD PATH".
func (t *table) add(operation, summary string, body, response any, handle func(call) (any, error)) *httpd.Route {
	method, path, _ := strings.Cut(operation, " ")
	route := httpd.Route{Method: method, Path: clusterPath + path, Summary: summary, Body: body, Response: response,
		Consumes: []string{contentType}, Produces: []string{contentType}}
	for _, name := range []string{"broker_id", "partition_id"} {
		if strings.Contains(path, "{"+name+"}") {
			route.Params = append(route.Params, httpd.Param{Name: name, Type: "integer"})
		}
	}
	route.Handle = func(r *httpd.Request) (any, error) {
		if topic := r.PathValue("topic_name"); topic != "" && r.IsChange() {
			r.Resource = "TOPIC:" + topic
		}
		id, err := t.backend.ClusterID(r.Context())
		if given := r.PathValue("cluster_id"); err == nil && given != "" && given != id {
			err = notFound("Cluster", given)
		}
		if err != nil {
			return nil, err
		}
		return handle(call{Request: r, Backend: t.backend, cluster: id})
	}
	t.routes = append(t.routes, route)
	return &t.routes[len(t.routes)-1]
}

// Routes returns the operations.
func Routes(b *backend.Backend) []httpd.Route {
	t := &table{backend: b}
	const (
		broker    = "/brokers/{broker_id}"
		topic     = "/topics/{topic_name}"
		partition = topic + "/partitions/{partition_id}"
		group     = "/consumer-groups/{consumer_group_id}"
		consumer  = group + "/consumers/{consumer_id}"
		assigned  = "/{topic_name}/partitions/{partition_id}"
	)
	t.add("GET ", "List the cluster.", nil, list[clusterData]{}, call.listClusters).Path = "/v3/clusters"
	t.add("GET ", "Get the cluster.", nil, clusterData{}, call.getCluster)
	addList(t, "/brokers", "{broker_id}", "brokers", "KafkaBroker", call.brokers)
	addList(t, broker+"/partition-replicas", "", "the replicas of a broker", "KafkaReplica", call.replicasOfBroker)

	t.add("GET /topics", "List topics.", nil, list[topicData]{}, call.listTopics)
	create := t.add("POST /topics", "Create a topic. With validate_only the status is 200.", createTopicRequest{}, topicData{}, call.createTopic)
	create.Status = 201
	create.Change = "CreateTopic"
	t.add("GET "+topic, "Get a topic.", nil, topicData{}, call.getTopic)
	t.add("PATCH "+topic, "Add partitions.", growTopicRequest{}, topicData{}, call.growTopic).Change = "CreatePartitions"
	t.add("DELETE "+topic, "Delete a topic.", nil, nil, call.deleteTopic).Change = "DeleteTopic"
	addList(t, topic+"/partitions", "{partition_id}", "partitions", "KafkaPartition", call.partitions)
	addList(t, partition+"/replicas", "{broker_id}", "replicas", "KafkaReplica", call.replicasOfPartition)
	t.add("GET "+partition+"/offset", "Get the first and the next offset.", nil, offsetsData{}, call.getOffsets)
	addList(t, "/topics/-/partitions/-/reassignment", "", "all reassignments", "KafkaReassignment", call.reassignments)
	addList(t, topic+"/partitions/-/reassignment", "", "the reassignments of a topic", "KafkaReassignment", call.reassignments)
	t.add("GET "+partition+"/reassignment", "Get the reassignment of a partition.", nil, reassignmentData{}, one(call.reassignments))

	addConfigs(t, "/broker-configs", "the cluster", "KafkaClusterConfig", call.clusterScope)
	addConfigs(t, broker+"/configs", "a broker", "KafkaBrokerConfig", call.brokerScope)
	addConfigs(t, topic+"/configs", "a topic", "KafkaTopicConfig", call.topicScope)
	addList(t, "/brokers/-/configs", "", "the configurations of all brokers", "KafkaBrokerConfig", call.allBrokerConfigs)
	addList(t, "/topics/-/configs", "", "the configurations of all topics", "KafkaTopicConfig", call.allTopicConfigs)

	addList(t, "/consumer-groups", "{consumer_group_id}", "consumer groups", "KafkaConsumerGroup", call.groups)
	addList(t, group+"/consumers", "{consumer_id}", "the members of a group", "KafkaConsumer", call.consumers)
	addList(t, consumer+"/assignments", assigned[1:], "the partitions of a member", "KafkaConsumerAssignment", call.assignments)
	addList(t, group+"/lags", assigned[1:], "the lags of a group", "KafkaConsumerLag", call.lags)
	t.add("GET "+group+"/lag-summary", "Get the total and the greatest lag.", nil, lagSummary{}, call.getLagSummary)

	addACLs(t)

	t.add("POST "+topic+"/records", "Write a stream of records, and get a report for each as it is acknowledged.", produceRequest{}, produceReport{}, call.produceRecords)
	t.add("POST "+topic+"/records:batch", "Write a batch of records.", batchRequest{}, batchResponse{}, call.produceBatch).Status = 207
	return backend.Translating(t.routes, codeTopicNotFound)
}

// addList adds the operation that lists what find returns and, if item is not empty, the one that
// gets an item. find returns only the items that match the path's parameters.
func addList[T any](t *table, path, item, what, kind string, find func(call) ([]T, error)) {
	t.add("GET "+path, "List "+what+".", nil, list[T]{}, func(c call) (any, error) {
		items, err := find(c)
		return listOf(c, kind, items), err
	})
	if item != "" {
		var sample T
		t.add("GET "+path+"/"+item, "Get one of "+what+".", nil, sample, one(find))
	}
}

func one[T any](find func(call) ([]T, error)) func(call) (any, error) {
	return func(c call) (any, error) {
		items, err := find(c)
		if err == nil && len(items) == 0 {
			err = httpd.Errorf(404, "The resource was not found.")
		}
		if err != nil {
			return nil, err
		}
		return items[0], nil
	}
}
