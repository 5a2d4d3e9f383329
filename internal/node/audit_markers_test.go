package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

func TestAuditLogHasAClientsMarkersButNotACoordinators(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	dir := t.TempDir()
	var nodes []*fixture
	for i, file := range []string{"one", "two"} {
		n := p.launch(i+1, "barnabas.audit.file="+filepath.Join(dir, file), "transaction.state.log.num.partitions=1")
		t.Cleanup(func() { _ = n.Kill() })
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	// Each broker leads a partition, so the coordinator sends one marker over the network.
	nodes[0].create("t", 2, nil)
	ctx := testwait.Context(t)
	client, done := nodes[0].client(kgo.TransactionalID("app"), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "both markers are written", func() bool {
		ends, err := kadm.NewClient(client).ListCommittedOffsets(ctx, "t")
		return err == nil && ends["t"][0].Offset == 2 && ends["t"][1].Offset == 2
	})
	abort := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
		{ProducerID: 4711, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}},
	}}
	if _, err := abort.RequestWith(ctx, client); err != nil {
		t.Fatal(err)
	}
	done()
	nodes[1].stop()
	nodes[0].stop()

	var markers []string
	for _, file := range []string{"one", "two"} {
		data, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(data)) {
			if strings.Contains(line, `"request":"WriteTxnMarkers"`) {
				markers = append(markers, line)
			}
		}
	}
	if len(markers) != 1 || !strings.Contains(markers[0], `"details":{"commit":false,"partition":0,"producer_id":4711}`) {
		t.Errorf("want only the client's marker, got\n%s", strings.Join(markers, ""))
	}
}
