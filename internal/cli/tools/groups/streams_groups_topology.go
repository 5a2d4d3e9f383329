package groups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/groupadmin"
)

// The values of TopologyDescriptionStatus in a response.
const (
	descriptionNotStored = 1
	descriptionFailed    = 2
)

// The values of NodeType in a topology description.
const (
	sourceNode    = 1
	processorNode = 2
	sinkNode      = 3
)

// describeTopologies prints the processors of each group. It fails if a broker has none for one.
func (t *streamsTool) describeTopologies() error {
	ids, err := t.chosenGroups()
	if err != nil {
		return err
	}
	var failure error
	for _, id := range ids {
		g, err := groupadmin.DescribeStreamsTopology(t.o.Context, t.admin.Conn, id)
		if err != nil {
			return executionError(err)
		}
		if g.TopologyDescription != nil {
			t.o.Printf("%s\n", topologyText(g.TopologyDescription))
			continue
		}
		switch status := g.TopologyDescriptionStatus; status {
		case descriptionNotStored:
			printGroupsError(t.o, fmt.Sprintf("No topology description is stored for streams group '%s'.", id))
		case descriptionFailed:
			printGroupsError(t.o, fmt.Sprintf("The broker failed to fetch the topology description for streams group '%s'. See the broker logs for details.", id))
		default:
			printGroupsError(t.o, fmt.Sprintf("No topology description is available for streams group '%s' (status: %d).", id, status))
		}
		failure = errReported
	}
	return failure
}

// topologyText has the format of Topology.describe in Kafka Streams.
func topologyText(d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) string {
	var text strings.Builder
	text.WriteString("Topologies:\n")
	for _, s := range d.Subtopologies {
		fmt.Fprintf(&text, "   Sub-topology: %s\n%s\n", tool.Printable(s.SubtopologyID), nodesText(s.Nodes))
	}
	for i, store := range d.GlobalStores {
		fmt.Fprintf(&text, "   Sub-topology: %d for global store (will not generate tasks)\n%s\n",
			len(d.Subtopologies)+i, nodesText([]kmsg.TopologyDescriptionNode{store.Source, store.Processor}))
	}
	return text.String()
}

func nodesText(nodes []kmsg.TopologyDescriptionNode) string {
	joined := func(names []string) string {
		return tool.Printable(strings.Join(tool.SortedSet(slices.Clone(names)), ", "))
	}
	predecessors := map[string][]string{}
	for _, n := range nodes {
		for _, successor := range n.Successors {
			predecessors[successor] = append(predecessors[successor], n.Name)
		}
	}
	var text strings.Builder
	for _, n := range nodes {
		name := tool.Printable(n.Name)
		to := cmp.Or(joined(n.Successors), "none")
		from := cmp.Or(joined(predecessors[n.Name]), "none")
		switch n.NodeType {
		case sourceNode:
			fmt.Fprintf(&text, "    Source: %s (topics: [%s])\n      --> %s\n", name, joined(n.SourceTopics), to)
		case processorNode:
			fmt.Fprintf(&text, "    Processor: %s (stores: [%s])\n      --> %s\n      <-- %s\n", name, joined(n.Stores), to, from)
		case sinkNode:
			fmt.Fprintf(&text, "    Sink: %s (topic: %s)\n      <-- %s\n", name, tool.Printable(tool.OrNull(n.SinkTopic)), from)
		default:
			fmt.Fprintf(&text, "    Node of type %d: %s\n      --> %s\n      <-- %s\n", n.NodeType, name, to, from)
		}
	}
	return text.String()
}
