package api_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *conn) createHeld(name string) kafka.UUID {
	c.t.Helper()
	r := at(7, kmsg.NewPtrCreateTopicsRequest())
	r.TimeoutMillis = limitMillis
	r.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: kafka.RestoreInProgressKey, Value: new("true")}},
	}}
	resp := ask[*kmsg.CreateTopicsResponse](c, r)
	if resp.Topics[0].ErrorCode != 0 {
		c.t.Fatalf("create %s: %+v", name, resp.Topics)
	}
	return resp.Topics[0].TopicID
}

func TestImportIsAuthorizedAndAudited(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	g := &gate{}
	f := start(t, g, "barnabas.audit.file="+file)
	c := f.conn("PLAINTEXT")
	id := c.createHeld("a")
	c.clientID = kafka.ImportClientID
	send := func(version, acks int16, want string) {
		t.Helper()
		r := at(version, kmsg.NewPtrProduceRequest())
		r.Acks = acks
		r.TimeoutMillis = limitMillis
		r.Topics = []kmsg.ProduceRequestTopic{{Topic: "a", TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: record.AppendEmpty(nil, 0, 9, 1)}}}}
		p := ask[*kmsg.ProduceResponse](c, r).Topics[0].Partitions[0]
		if got := fmt.Sprint(kafka.ErrorCode(p.ErrorCode), " ", p.BaseOffset); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	alterCluster := func(op kmsg.ACLOperation, resource kmsg.ACLResourceType, _ string) bool {
		return op == kmsg.ACLOperationAlter && resource == kmsg.ACLResourceTypeCluster
	}
	writeTopic := topicRule(kmsg.ACLOperationWrite, "a")
	g.allow(writeTopic)
	send(13, -1, "CLUSTER_AUTHORIZATION_FAILED -1")
	g.allow(alterCluster)
	send(13, -1, "TOPIC_AUTHORIZATION_FAILED -1")
	g.allow(func(op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
		return alterCluster(op, resource, name) || writeTopic(op, resource, name)
	})
	send(13, 1, "INVALID_REQUIRED_ACKS -1")
	send(12, -1, "UNSUPPORTED_VERSION -1")
	send(13, -1, "NONE 0")
	send(13, -1, "OFFSET_OUT_OF_RANGE 10")
	f.stop()

	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return strings.Contains(line, `"import":true`) && strings.Contains(line, `"TOPIC:a"`) && strings.Contains(line, kafka.ImportClientID) && !strings.Contains(line, `"error"`)
	}) {
		t.Errorf("the audit log holds %s", text)
	}
}

func TestOnlyTheImporterSeesTheFeature(t *testing.T) {
	c := start(t, nil).conn("PLAINTEXT")
	for _, clientID := range []string{"test", kafka.ImportClientID} {
		c.clientID = clientID
		r := at(3, kmsg.NewPtrApiVersionsRequest())
		r.ClientSoftwareName = "test"
		r.ClientSoftwareVersion = "1"
		features := ask[*kmsg.ApiVersionsResponse](c, r).SupportedFeatures
		listed := slices.ContainsFunc(features, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == kafka.FeatureImport })
		if listed != (clientID == kafka.ImportClientID) {
			t.Errorf("%s sees %v", clientID, features)
		}
	}
}

func TestOnlyQuotasThatNameItThrottleAnAuthorizedImport(t *testing.T) {
	t.Parallel()
	g := &gate{}
	f := start(t, g, "quota.window.num=2", "quota.window.size.seconds=60")
	id := f.conn("PLAINTEXT").createHeld("a")
	throttled := func() bool {
		c := f.conn("PLAINTEXT")
		c.clientID = kafka.ImportClientID
		r := at(13, kmsg.NewPtrProduceRequest())
		r.Acks = -1
		r.TimeoutMillis = limitMillis
		r.Topics = []kmsg.ProduceRequestTopic{{TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: record.AppendEmpty(nil, 0, 9, 1)}}}}
		return ask[*kmsg.ProduceResponse](c, r).ThrottleMillis > 0
	}
	f.setQuota("user", "producer_byte_rate", 1)
	if throttled() {
		t.Error("a default quota throttles an import")
	}
	g.allow(topicRule(kmsg.ACLOperationWrite, "a"))
	if !throttled() {
		t.Error("the client id alone lifts a default quota")
	}
	g.allow(func(kmsg.ACLOperation, kmsg.ACLResourceType, string) bool { return true })
	ask[*kmsg.AlterClientQuotasResponse](f.conn("PLAINTEXT"), &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new(kafka.ImportClientID)}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
	}}})
	if !throttled() {
		t.Error("a quota for the import's client id does not apply")
	}
}
