package produce

import (
	"bytes"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/acl"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/topicfit"
	"barnabas/internal/config"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// traffic notes the kinds of requests that a client sends, and the bytes of its Fetch responses.
type traffic struct {
	requests   [kmsg.MaxKey + 1]atomic.Int64
	fetchBytes atomic.Int64
}

func (f *traffic) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	f.requests[key].Add(1)
	if key == kmsg.Fetch.Int16() {
		f.fetchBytes.Add(int64(e.BytesRead))
	}
}

func sampleOf(t *testing.T, address string) ([]client.Record, *traffic) {
	t.Helper()
	seen := &traffic{}
	engine, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.WithHooks(seen), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	recent, _ := topicfit.ReadSample(t.Context(), adminconn.NewEngine(engine), "t")
	return recent, seen
}

// fill writes a batch of count records to each of the partitions.
func fill(t *testing.T, properties client.Properties, partitions []int32, count, size int) {
	t.Helper()
	producer, err := client.NewProducer(properties)
	if err != nil {
		t.Fatal(err)
	}
	for _, partition := range partitions {
		for range count {
			producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "t", Partition: &partition, Value: bytes.Repeat([]byte("x"), size)}, nil)
		}
	}
	if err := producer.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestASampleStaysWithinItsLimitsAndUsesNoGroup(t *testing.T) {
	for _, codec := range []string{"none", "zstd"} {
		node := testnode.Start(t, kafkatest.Topic("t", 50))
		fill(t, client.Properties{"bootstrap.servers": node.Addr(), "compression.type": codec}, []int32{40, 41, 42, 43, 44, 45, 46, 47, 48, 49}, 4, 200_000)
		records, seen := sampleOf(t, node.Addr())
		const largestBatch, sampleUnpackedBytes, sampleFetchBytes = 1 << 20, 1 << 20, 256 << 10
		if len(records) == 0 || (len(records)-1)*200_000 > sampleUnpackedBytes || seen.fetchBytes.Load() > largestBatch+sampleFetchBytes {
			t.Errorf("%s: %d records from %d bytes", codec, len(records), seen.fetchBytes.Load())
		}
		for key := range seen.requests {
			switch kind := kmsg.Key(key); kind {
			case kmsg.ApiVersions, kmsg.Metadata, kmsg.ListOffsets, kmsg.Fetch:
			default:
				if seen.requests[key].Load() > 0 {
					t.Errorf("%s: it has sent %s", codec, kind.Name())
				}
			}
		}
	}
}

func TestAUserWhoMayOnlyWriteSendsNoFetch(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("t", 1),
		kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	properties := client.Properties{"bootstrap.servers": node.Addr()}
	fill(t, properties, []int32{0}, 1, 10)
	if records, _ := sampleOf(t, node.Addr()); len(records) != 1 {
		t.Fatalf("a user who may read gets %d records", len(records))
	}
	var output bytes.Buffer
	run := func(command short.Command, args ...string) int {
		output.Reset()
		return short.Run(command, append(args, "-b", node.Addr()), tool.IO{Context: t.Context(), Stdin: strings.NewReader(`{"value":"v","timestamp":1000}`), Stdout: io.Discard, Stderr: &output})
	}
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	if run(acl.Command(), "create", "ANONYMOUS", "--allow", "write", "--topic", "t") != 0 {
		t.Fatal(&output)
	}
	testwait.Until(t, "the ACL", func() bool {
		records, _ := sampleOf(t, node.Addr())
		return len(records) == 0
	})
	if _, seen := sampleOf(t, node.Addr()); seen.requests[kmsg.Fetch].Load() > 0 {
		t.Error("it has sent a Fetch")
	}
	if exit := run(Command(), "t", "-k", "a", "-i", "json"); exit != 0 || output.Len() > 0 {
		t.Errorf("exit %d: %s", exit, &output)
	}
}
