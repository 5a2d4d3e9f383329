package apiv2

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/httpd"
)

type brokerList struct {
	Brokers []int32 `json:"brokers"`
}

type topicInfo struct {
	Name       string             `json:"name"`
	Configs    map[string]*string `json:"configs"`
	Partitions []partitionInfo    `json:"partitions"`
}

type partitionInfo struct {
	Partition int32         `json:"partition"`
	Leader    int32         `json:"leader"`
	Replicas  []replicaInfo `json:"replicas"`
}

type replicaInfo struct {
	Broker int32 `json:"broker"`
	Leader bool  `json:"leader"`
	InSync bool  `json:"in_sync"`
}

type partitionOffsets struct {
	Beginning int64 `json:"beginning_offset"`
	End       int64 `json:"end_offset"`
}

func (a *API) listBrokers(r *httpd.Request) (any, error) {
	cluster, err := a.Admin.DescribeCluster(r.Context())
	list := brokerList{Brokers: []int32{}}
	for _, node := range cluster.Nodes {
		list.Brokers = append(list.Brokers, node.ID)
	}
	return list, err
}

func (a *API) listTopics(r *httpd.Request) (any, error) {
	names, err := a.Admin.ListTopics(r.Context())
	return append([]string{}, names...), err
}

func infoOf(partitions []client.PartitionInfo) []partitionInfo {
	infos := make([]partitionInfo, len(partitions))
	for i, p := range partitions {
		infos[i] = partitionInfo{Partition: p.Partition, Leader: p.Leader, Replicas: []replicaInfo{}}
		for _, id := range p.Replicas {
			infos[i].Replicas = append(infos[i].Replicas, replicaInfo{
				Broker: id,
				Leader: id == p.Leader,
				InSync: slices.Contains(p.InSync, id),
			})
		}
	}
	return infos
}

func (a *API) getTopic(r *httpd.Request) (any, error) {
	topic, err := a.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	resource := client.TopicConfigs(topic.Name)
	configs, err := a.Admin.DescribeConfigs(r.Context(), resource)
	info := topicInfo{Name: topic.Name, Configs: map[string]*string{}, Partitions: infoOf(topic.Partitions)}
	for _, c := range configs[resource] {
		info.Configs[c.Name] = &c.Value
		if c.Null {
			info.Configs[c.Name] = nil
		}
	}
	return info, err
}

func (a *API) listPartitions(r *httpd.Request) (any, error) {
	topic, err := a.Topic(r.Context(), r.PathValue("topic"))
	return infoOf(topic.Partitions), err
}

func partitionNotFound() error { return httpd.Errorf(codePartitionNotFound, "Partition not found.") }

// partitionOf returns the partition number in the path.
func partitionOf(r *httpd.Request) (int32, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(r.PathValue("partition")), 10, 31)
	if err != nil {
		return 0, partitionNotFound()
	}
	return int32(n), nil
}

func (a *API) findPartition(r *httpd.Request) ([]client.PartitionInfo, error) {
	topic, err := a.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	n, err := partitionOf(r)
	if err != nil || int(n) >= len(topic.Partitions) {
		return nil, partitionNotFound()
	}
	return topic.Partitions[n : n+1], nil
}

func (a *API) getPartition(r *httpd.Request) (any, error) {
	found, err := a.findPartition(r)
	if err != nil {
		return nil, err
	}
	return infoOf(found)[0], nil
}

func (a *API) getPartitionOffsets(r *httpd.Request) (any, error) {
	found, err := a.findPartition(r)
	if err != nil {
		return nil, err
	}
	first, next, err := a.Bounds(r.Context(), found[0].TopicPartition)
	return partitionOffsets{Beginning: first, End: next}, err
}
