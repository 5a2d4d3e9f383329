package kafkatest_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/kafkatest"
)

// secured returns the options of nodes with one protocol on both listeners, and the properties
// of a client.
func secured(authority *catest.Authority, protocol string) ([]kafkatest.Option, map[string]string) {
	node := map[string]string{"listener.security.protocol.map": "PLAINTEXT:" + protocol + ",CONTROLLER:" + protocol}
	user := map[string]string{"security.protocol": protocol}
	if strings.HasSuffix(protocol, "SSL") {
		maps.Copy(node, authority.Properties("node"))
		maps.Copy(user, authority.Properties("alice"))
		node["ssl.client.auth"] = "required"
	}
	if strings.HasPrefix(protocol, "SASL") {
		node["sasl.enabled.mechanisms"] = "PLAIN"
		user["sasl.mechanism"] = "PLAIN"
		// The listeners have different credentials, so a connection with the wrong ones fails.
		node["listener.name.plaintext.plain.sasl.jaas.config"] = jaas.PlainModule + ` required username=broker password=b user_broker=b user_alice=a;`
		node["listener.name.controller.plain.sasl.jaas.config"] = jaas.PlainModule + ` required username=controller password=c user_controller=c;`
		user["sasl.jaas.config"] = jaas.PlainModule + ` required username=alice password=a;`
	}
	var options []kafkatest.Option
	for key, value := range node {
		options = append(options, kafkatest.Config(key, value))
	}
	return options, user
}

func securedClient(t *testing.T, addrs []string, properties map[string]string, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	properties = maps.Clone(properties)
	properties["bootstrap.servers"] = strings.Join(addrs, ",")
	options, _, err := client.Options(client.ForAdmin, properties)
	if err != nil {
		t.Fatal(err)
	}
	c, err := kgo.NewClient(append(append(options, kgo.MetadataMinAge(50*time.Millisecond)), more...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestSecuredClusterReplicatesTransactionsAndFailsOver(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"SSL", "SASL_PLAINTEXT", "SASL_SSL"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			ctx := testwait.Context(t)
			options, user := secured(catest.New(t), protocol)
			cluster := kafkatest.StartCluster(t, 3, append(options, kafkatest.Topic("t", 3))...)
			producer := securedClient(t, cluster.Addrs(), user, kgo.TransactionalID("tx"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			commit := func() {
				t.Helper()
				if err := producer.BeginTransaction(); err != nil {
					t.Fatal(err)
				}
				if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t", Partition: 1}, &kgo.Record{Topic: "t", Partition: 2}).FirstErr(); err != nil {
					t.Fatal(err)
				}
				if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
					t.Fatal(err)
				}
			}
			commit()
			if err := cluster.Node(cluster.Controller()).Crash(); err != nil {
				t.Fatal(err)
			}
			commit()
			consumer := securedClient(t, cluster.Addrs(), user, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			for got := 0; got < 6; got += consumer.PollFetches(ctx).NumRecords() {
				if ctx.Err() != nil {
					t.Fatalf("%d of 6 records", got)
				}
			}
		})
	}
}
