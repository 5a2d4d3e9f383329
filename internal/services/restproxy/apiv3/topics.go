package apiv3

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
	"barnabas/internal/services/restproxy/members"
)

// metadataWait is how long a change may take to reach the broker that describes its result.
const metadataWait = 2 * time.Second

type topicData struct {
	resource
	Name              string `json:"topic_name"`
	Internal          bool   `json:"is_internal"`
	ReplicationFactor int    `json:"replication_factor"`
	PartitionsCount   int    `json:"partitions_count"`
	Partitions        link   `json:"partitions"`
	Configs           link   `json:"configs"`
	Reassignments     link   `json:"partition_reassignments"`
	// Operations is empty unless the request asks for it.
	Operations []string `json:"authorized_operations"`
}

type createTopicRequest struct {
	Name              string             `json:"topic_name" openapi:"required"`
	PartitionsCount   *int32             `json:"partitions_count" also:"partitions,num_partitions" unless:"replicas_assignments"`
	ReplicationFactor *int16             `json:"replication_factor" also:"replicas,replication" unless:"replicas_assignments"`
	Assignments       map[string][]int32 `json:"replicas_assignments" also:"replica_assignment,assignments,0"`
	Configs           []struct {
		Name  string  `json:"name"`
		Value *string `json:"value" member:"content"`
	} `json:"configs" also:"configuration,topic_configs"`
	ValidateOnly bool `json:"validate_only" also:"validate,dry_run"`
}

type growTopicRequest struct {
	PartitionsCount int32 `json:"partitions_count" openapi:"required"`
}

func (c call) topicData(t client.TopicDescription) topicData {
	p := c.topicPlace(t.Name)
	data := topicData{
		resource:          c.resource("KafkaTopic", p),
		Name:              t.Name,
		Internal:          t.Internal,
		ReplicationFactor: 0,
		PartitionsCount:   len(t.Partitions),
		Partitions:        p.part("partitions").link(),
		Configs:           p.part("configs").link(),
		Reassignments:     p.part("partitions/-/reassignment").link(),
		Operations:        []string{},
	}
	if len(t.Partitions) > 0 {
		data.ReplicationFactor = len(t.Partitions[0].Replicas)
	}
	return data
}

// describeTopics describes topics, in the order of their names. One that is deleted meanwhile is left out.
func (c call) describeTopics(names []string) (topics []client.TopicDescription, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	described, err := c.Admin.DescribeTopics(c.Context(), names...)
	for _, name := range sorting.Keys(described) {
		topics = append(topics, described[name])
	}
	return topics, backend.IgnoreUnknownTopics(err)
}

// addOperations sets what the caller may do with each topic, if the request asks for it.
func (c call) addOperations(topics []topicData) error {
	if len(topics) == 0 || (!c.Flag("include_authorized_operations") && !c.Flag("includeAuthorizedOperations")) {
		return nil
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	allowed, err := c.TopicOperations(c.Context(), names...)
	for i, t := range topics {
		topics[i].Operations = append(t.Operations, allowed[t.Name]...)
	}
	return err
}

func (c call) listTopics() (any, error) {
	names, err := c.Admin.ListTopics(c.Context())
	if err != nil {
		return nil, err
	}
	topics, err := c.describeTopics(names)
	if err != nil {
		return nil, err
	}
	var data []topicData
	for _, t := range topics {
		data = append(data, c.topicData(t))
	}
	err = c.addOperations(data)
	return listOf(c, "KafkaTopic", data), err
}

func (c call) pathTopic() (client.TopicDescription, error) {
	return c.Topic(c.Context(), c.PathValue("topic_name"))
}

func (c call) getTopic() (any, error) {
	t, err := c.pathTopic()
	if err != nil {
		return nil, err
	}
	data := []topicData{c.topicData(t)}
	err = c.addOperations(data)
	return data[0], err
}

func (b createTopicRequest) newTopic() (t client.NewTopic, err error) {
	t = client.NewTopic{Name: b.Name, Configs: map[string]string{}}
	if !backend.IsTopicName(b.Name) {
		return t, httpd.Errorf(400, "The topic_name must have 1 to 249 letters, digits, '.', '_' or '-'.")
	}
	// -1 asks for the broker's default, which is 0 for the client.
	if n := b.PartitionsCount; n != nil && *n != -1 {
		t.Partitions = *n
		if *n < 1 {
			err = errors.New("partitions_count")
		}
	}
	if n := b.ReplicationFactor; n != nil && *n != -1 {
		t.ReplicationFactor = *n
		if *n < 1 {
			err = errors.New("replication_factor")
		}
	}
	if err != nil {
		return t, httpd.Errorf(backend.CodeKafkaRefused, "The %v must be at least 1.", err)
	}
	for p := range len(b.Assignments) {
		replicas := b.Assignments[strconv.Itoa(p)]
		if len(replicas) == 0 || t.Partitions != 0 || t.ReplicationFactor != 0 {
			return t, httpd.Errorf(400, "replicas_assignments must list the brokers of partitions 0, 1 and so on, and excludes partitions_count and replication_factor.")
		}
		t.Assignments = append(t.Assignments, replicas)
	}
	for _, entry := range b.Configs {
		if err := checkConfigText(entry.Name, entry.Value); err != nil {
			return t, err
		}
		if entry.Value != nil {
			t.Configs[entry.Name] = *entry.Value
		}
	}
	return t, nil
}

func topicConfigNames() (names []string) {
	for _, key := range config.TopicKeys().Keys() {
		names = append(names, key.Name)
	}
	return names
}

func (c call) createTopic() (any, error) {
	var body createTopicRequest
	if err := backend.ReadJSON(c.Request, &body, members.Also("configs", topicConfigNames())); err != nil {
		return nil, err
	}
	t, err := body.newTopic()
	c.Resource = "TOPIC:" + t.Name
	c.DryRun = body.ValidateOnly
	if err != nil {
		return nil, err
	}
	var data topicData
	if body.ValidateOnly {
		c.Status = 200
		data, err = c.validateTopic(t)
	} else {
		err = c.Admin.CreateTopics(c.Context(), t)
		if err == nil {
			data = c.awaitTopic(t.Name, 1)
		}
	}
	if err != nil {
		return nil, err
	}
	c.SetHeader("Location", data.Metadata.Self)
	return data, nil
}

// validateTopic describes the topic that t would create.
func (c call) validateTopic(t client.NewTopic) (topicData, error) {
	data := c.topicData(client.TopicDescription{Name: t.Name})
	if err := c.Admin.ValidateOnly().CreateTopics(c.Context(), t); err != nil {
		return data, err
	}
	data.PartitionsCount = int(t.Partitions)
	data.ReplicationFactor = int(t.ReplicationFactor)
	if len(t.Assignments) > 0 {
		data.PartitionsCount = len(t.Assignments)
		data.ReplicationFactor = len(t.Assignments[0])
	}
	if data.PartitionsCount > 0 && data.ReplicationFactor > 0 {
		return data, nil
	}
	// Admin does not return the defaults that the controller has chosen.
	request := kmsg.NewPtrCreateTopicsRequest()
	request.ValidateOnly = true
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: t.Name, NumPartitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.ReplicationFactor, -1)}}
	response, err := c.Conn.Controller(c.Context(), request)
	if err != nil {
		return data, err
	}
	for _, chosen := range response.(*kmsg.CreateTopicsResponse).Topics {
		// The counts are -1 for a caller who may not describe the topic's configuration.
		data.PartitionsCount = max(data.PartitionsCount, int(chosen.NumPartitions))
		data.ReplicationFactor = max(data.ReplicationFactor, int(chosen.ReplicationFactor))
	}
	return data, nil
}

// awaitTopic describes a topic that has just got at least so many partitions. The change has been
// made, so a broker that does not show it yet is no error.
func (c call) awaitTopic(name string, partitions int) topicData {
	for deadline := time.Now().Add(metadataWait); ; time.Sleep(10 * time.Millisecond) {
		t, _ := c.Topic(c.Context(), name)
		t.Name = name
		if len(t.Partitions) >= partitions || time.Now().After(deadline) || c.Context().Err() != nil {
			return c.topicData(t)
		}
	}
}

func (c call) growTopic() (any, error) {
	var body growTopicRequest
	if err := backend.ReadJSON(c.Request, &body); err != nil {
		return nil, err
	}
	t, err := c.pathTopic()
	if err == nil {
		err = c.Admin.CreatePartitions(c.Context(), client.NewPartitions{Topic: t.Name, Total: body.PartitionsCount})
	}
	if err != nil {
		return nil, err
	}
	return c.awaitTopic(t.Name, int(body.PartitionsCount)), nil
}

func (c call) deleteTopic() (any, error) {
	t, err := c.pathTopic()
	if err != nil {
		return nil, err
	}
	return nil, c.Admin.DeleteTopics(c.Context(), t.Name)
}
