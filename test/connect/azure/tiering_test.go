package azure

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

func TestTieredTopicIsUploadedReadVerifiedAndDeleted(t *testing.T) {
	t.Parallel()
	const topic, count = "orders", 4000
	azurite := startAzurite(t)
	store := open(t, createContainer(t, azurite, "logs"))
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	cluster, err := kit.NewCluster(barnabas, t.TempDir(), kit.ClusterOptions{Combined: 1, Properties: append(kit.TieredContainer(azurite.Endpoint, "logs", 1),
		"rsm.config.key.prefix=prod/", "rsm.config.storage.azure.upload.block.size=300000")})
	check(t, err)
	cluster.EndWith(t)
	check(t, cluster.Start())
	check(t, cluster.CreateTopic(topic, 1, 1, "remote.storage.enable=true", "segment.bytes=1048576", "local.retention.bytes=1"))

	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addresses()...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
	check(t, err)
	defer producer.Close()
	value := func(offset int64) []byte { return fmt.Appendf(nil, "%01000d", offset) }
	var records []*kgo.Record
	for offset := range int64(count) {
		records = append(records, &kgo.Record{Topic: topic, Value: value(offset)})
	}
	check(t, producer.ProduceSync(testwait.Context(t), records...).FirstErr())
	check(t, cluster.Await("the deletion of uploaded segments", func() error {
		start, err := kit.LocalStart(filepath.Join(cluster.Node(1).DataDir(), topic+"-0"))
		if err == nil && start < count/2 {
			err = fmt.Errorf("the local log starts at %d", start)
		}
		return err
	}))

	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addresses()...), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}}))
	check(t, err)
	defer consumer.Close()
	for next := int64(0); next < count; {
		fetches := consumer.PollFetches(testwait.Context(t))
		check(t, fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset != next || string(r.Value) != string(value(next)) {
				t.Fatalf("offset %d has another record, at %d", next, r.Offset)
			}
			next++
		}
	}
	out, err := barnabas.Tool("cluster", "verify-remote", "--bootstrap-server", cluster.Bootstrap(), "--storage-config", cluster.Node(1).Properties(), "--read-data")
	if err != nil || out.Exit != 0 {
		t.Errorf("verify-remote: %v, %+v", err, out)
	}

	segments := func() error {
		page, err := store.List(testwait.Context(t), "prod/"+topic+"-", "")
		if err == nil && len(page.Entries) > 0 {
			err = fmt.Errorf("the container has %s", page.Entries[0].Key)
		}
		return err
	}
	if segments() == nil {
		t.Fatal("the container has no object of the topic")
	}
	_, err = kadm.NewClient(producer).DeleteTopic(testwait.Context(t), topic)
	check(t, err)
	check(t, cluster.Await("the deletion of the objects", segments))
}
