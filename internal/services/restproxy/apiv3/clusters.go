package apiv3

import "barnabas/internal/base/ptr"

type clusterData struct {
	resource
	Controller     *link `json:"controller,omitempty"`
	ACLs           link  `json:"acls"`
	Brokers        link  `json:"brokers"`
	BrokerConfigs  link  `json:"broker_configs"`
	ConsumerGroups link  `json:"consumer_groups"`
	Topics         link  `json:"topics"`
	Reassignments  link  `json:"partition_reassignments"`
}

type brokerData struct {
	resource
	BrokerID int32   `json:"broker_id"`
	Host     string  `json:"host"`
	Port     int32   `json:"port"`
	Rack     *string `json:"rack"`
	Configs  link    `json:"configs"`
	Replicas link    `json:"partition_replicas"`
}

func (c call) describeCluster() (clusterData, error) {
	cluster, err := c.Admin.DescribeCluster(c.Context())
	to := func(name string) link { return c.root().part(name).link() }
	return clusterData{
		resource:       c.resource("KafkaCluster", c.root()),
		Controller:     c.brokerLink(cluster.Controller),
		ACLs:           to("acls"),
		Brokers:        to("brokers"),
		BrokerConfigs:  to("broker-configs"),
		ConsumerGroups: to("consumer-groups"),
		Topics:         to("topics"),
		Reassignments:  to("topics/-/partitions/-/reassignment"),
	}, err
}

func (c call) getCluster() (any, error) { return c.describeCluster() }

func (c call) listClusters() (any, error) {
	cluster, err := c.describeCluster()
	return listOf(c, "KafkaCluster", []clusterData{cluster}), err
}

func (c call) brokers() (found []brokerData, err error) {
	cluster, err := c.Admin.DescribeCluster(c.Context())
	for _, node := range cluster.Nodes {
		if p := c.brokerPlace(node.ID); c.selects("broker_id", node.ID) {
			found = append(found, brokerData{
				resource: c.resource("KafkaBroker", p),
				BrokerID: node.ID,
				Host:     node.Host,
				Port:     node.Port,
				Rack:     ptr.OrNil(node.Rack),
				Configs:  p.part("configs").link(),
				Replicas: p.part("partition-replicas").link(),
			})
		}
	}
	if given := c.PathValue("broker_id"); err == nil && given != "" && len(found) == 0 {
		err = notFound("Broker", given)
	}
	return found, err
}
