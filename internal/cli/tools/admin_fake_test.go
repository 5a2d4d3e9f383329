package tools

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tooltest"
)

// startOldCluster fakes two old brokers that hold t-0 and deny access to the cluster resource.
// Their replicas differ. They list the topic "gone", which is deleted before it is described.
func startOldCluster(t *testing.T) (address string) {
	listeners := []net.Listener{tooltest.Listen(t), tooltest.Listen(t)}
	versions := map[kmsg.Key]int16{kmsg.Produce: 8, kmsg.Metadata: 9, kmsg.DescribeConfigs: 2, kmsg.ListPartitionReassignments: 0, kmsg.ListOffsets: 5,
		kmsg.Fetch: 11, kmsg.UpdateFeatures: 0, kmsg.ElectLeaders: 1}
	for id, l := range listeners {
		go tooltest.FakeNode{MaxVersions: versions, Fill: func(resp kmsg.Response) {
			switch r := resp.(type) {
			case *kmsg.MetadataResponse:
				for id, l := range listeners {
					r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id), Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)})
				}
				r.ControllerID = 0
				r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("gone")},
					{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1}, ISR: []int32{0, 1}}}}}
			case *kmsg.DescribeConfigsResponse:
				r.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"},
					{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "gone", ErrorCode: kerr.UnknownTopicOrPartition.Code}}
			case *kmsg.ListPartitionReassignmentsResponse:
				r.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			case *kmsg.ListOffsetsResponse:
				r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: make([]kmsg.ListOffsetsResponseTopicPartition, 1)}}
			case *kmsg.FetchResponse:
				r.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: 1, RecordBatches: batchAt(int64(id))}}}}
			case *kmsg.UpdateFeaturesResponse:
				t.Error("a dry run reached a node that would apply it")
			}
		}}.Serve(l)
	}
	return listeners[0].Addr().String()
}

// batchAt returns an empty batch at offset 0 whose checksum depends on the timestamp.
func batchAt(timestamp int64) []byte {
	data := (&kmsg.RecordBatch{Length: 49, Magic: 2, FirstTimestamp: timestamp}).AppendTo(nil)
	binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

func TestAdminToolsOnOldBrokersWithoutClusterAccess(t *testing.T) {
	address := startOldCluster(t)
	checkAdminCases(t, address, []adminCase{
		{topics.Topics, "--describe", "\tTopic: t\tPartition: 0\tLeader: 0\tReplicas: 0,1\tIsr: 0,1\tElr: N/A\tLastKnownElr: N/A\n", "", 0},
		{topics.Topics, "--describe --topic gone", "Topic 'gone' does not exist as expected", "", 1},
		{records.GetOffsets, "--topic t", "t:0:0\n", "", 0},
		{records.GetOffsets, "--topic t --time max-timestamp", "", "needs version 7 of ListOffsets", 0},
		{features.Features, "upgrade --feature group.version=1 --dry-run", "", "does not support validate-only", 1},
		{reassign.LeaderElection, "--election-type preferred --topic t --partition 9", "for partition: t-9: ", "1 replica(s) could not be elected", 1},
	}...)
}

func TestReplicaVerificationFailsWhenInterruptedAfterAMismatch(t *testing.T) {
	ctx, interrupt := context.WithCancel(testwait.Context(t))
	defer interrupt()
	stdout := tooltest.Watch("partition t-0 has unmatched checksum at offset 0")
	stderr := &strings.Builder{}
	go func() {
		select {
		case <-stdout.Seen:
			interrupt()
		case <-ctx.Done():
		}
	}()
	exit := reassign.ReplicaVerification([]string{"--broker-list", "PLAINTEXT://" + startOldCluster(t) + ","}, tool.IO{Context: ctx, Stdout: stdout, Stderr: stderr})
	if exit != 1 || !strings.Contains(stderr.String(), "mismatch(es) between replicas") {
		t.Errorf("exit %d\n%s%s", exit, &stdout.Written, stderr)
	}
}

// TestAdminToolsFailAtOnceOnAController: a controller closes the connection on a request for
// brokers, which must not be taken for a restart.
func TestAdminToolsFailAtOnceOnAController(t *testing.T) {
	l := tooltest.Listen(t)
	go tooltest.FakeNode{Fill: func(r kmsg.Response) { t.Errorf("the controller got %s", kmsg.NameForKey(r.Key())) }}.Serve(l)
	for option, want := range map[string]string{"--bootstrap-server": "belongs to a controller", "--bootstrap-controller": "does not support Metadata"} {
		if _, stderr, exit := tooltest.Call(configs.Configs, option, l.Addr().String(), "--describe", "--entity-type", "topics"); exit != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %s", option, exit, stderr)
		}
	}
}
