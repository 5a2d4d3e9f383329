package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

// setQuota sets the default quota of a type of entity; a value of 0 removes it.
func (f *fixture) setQuota(entityType, key string, value float64) {
	f.t.Helper()
	resp := ask[*kmsg.AlterClientQuotasResponse](f.conn("PLAINTEXT"), &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: entityType}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: value, Remove: value == 0}}}}})
	if resp.Entries[0].ErrorCode != 0 {
		f.t.Fatalf("%+v", resp.Entries[0])
	}
}

// longWindows keeps what a test has used from being forgotten while the test runs.
func longWindows(t *testing.T) *fixture {
	return start(t, nil, "quota.window.num=2", "quota.window.size.seconds=60", "controller.quota.window.num=2", "controller.quota.window.size.seconds=60")
}

func TestProducersAndConsumersAreThrottled(t *testing.T) {
	t.Parallel()
	n := longWindows(t)
	to := target{topic: "a", id: n.conn("PLAINTEXT").create("a", 1)}
	n.setQuota("user", "producer_byte_rate", 1)
	var c *conn
	for range 2 { // a connection of its own for each, since the first is no longer read
		c = n.conn("PLAINTEXT")
		if r := ask[*kmsg.ProduceResponse](c, to.produce(12)[0]); r.Topics[0].Partitions[0].ErrorCode != 0 || r.ThrottleMillis < 5000 {
			t.Fatalf("%+v", r)
		}
	}
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, to.produce(12)[0], 1)); err != nil {
		t.Fatal(err)
	}

	fetch := func(replica int32) (records, throttle int) {
		r := at(12, kmsg.NewPtrFetchRequest())
		to.fetch(r)
		r.ReplicaID = replica
		r.MaxWaitMillis = 600_000
		resp := ask[*kmsg.FetchResponse](n.conn("PLAINTEXT"), r)
		return len(resp.Topics[0].Partitions[0].RecordBatches), int(resp.ThrottleMillis)
	}
	both, _ := fetch(-1)
	n.setQuota("client-id", "consumer_byte_rate", 1)
	if records, throttle := fetch(-1); records != both/2 || throttle == 0 {
		t.Errorf("the first fetch has %d of %d bytes and waits %d ms", records, both, throttle)
	}
	if records, throttle := fetch(-1); records != 0 || throttle == 0 {
		t.Errorf("the second fetch has %d bytes and waits %d ms", records, throttle)
	}
	if _, throttle := fetch(7); throttle != 0 {
		t.Errorf("a follower waits %d ms", throttle)
	}
	n.setQuota("client-id", "consumer_byte_rate", 0)
	if records, throttle := fetch(-1); records != both || throttle != 0 {
		t.Errorf("without a quota: %d bytes, want the %d that were there before the unread request; %d ms", records, both, throttle)
	}
}

func TestRequestTimeIsThrottledForOneWindow(t *testing.T) {
	n := longWindows(t)
	n.setQuota("user", "request_percentage", 1e-12)
	testwait.Until(t, "a throttle time", func() bool {
		return ask[*kmsg.MetadataResponse](n.conn("PLAINTEXT"), metadata(12)).ThrottleMillis == 60_000
	})
	if r := ask[*kmsg.ApiVersionsResponse](n.conn("PLAINTEXT"), &kmsg.ApiVersionsRequest{Version: 2}); r.ThrottleMillis != 60_000 {
		t.Errorf("ApiVersions has a throttle time of %d ms", r.ThrottleMillis)
	}
}

func TestMutationsAreRefusedInDebt(t *testing.T) {
	t.Parallel()
	n := longWindows(t)
	n.setQuota("user", "controller_mutation_rate", 0.01)
	n.conn("PLAINTEXT").create("a", 5)
	create := func(version int16, validateOnly bool) *kmsg.CreateTopicsResponse {
		return ask[*kmsg.CreateTopicsResponse](n.conn("PLAINTEXT"), &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: limitMillis, ValidateOnly: validateOnly,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "b", NumPartitions: 1, ReplicationFactor: 1}}})
	}
	const refused = int16(kafka.ErrThrottlingQuotaExceeded)
	if r := create(6, false); r.Topics[0].ErrorCode != refused || r.ThrottleMillis < 300_000 || r.ThrottleMillis > 380_000 {
		t.Errorf("version 6: %+v", r)
	}
	if r := create(6, true); r.Topics[0].ErrorCode != 0 {
		t.Errorf("validation: %+v", r)
	}
	if r := create(5, false); r.Topics[0].ErrorCode != 0 || r.ThrottleMillis == 0 {
		t.Errorf("version 5: %+v", r)
	}
	grown := ask[*kmsg.CreatePartitionsResponse](n.conn("PLAINTEXT"), &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: limitMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 6}}})
	deleted := ask[*kmsg.DeleteTopicsResponse](n.conn("PLAINTEXT"), &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: limitMillis, TopicNames: []string{"a"}})
	if grown.Topics[0].ErrorCode != refused || deleted.Topics[0].ErrorCode != refused {
		t.Errorf("%+v %+v", grown, deleted)
	}
}

func TestConnectionsOverTheirQuotaAreClosed(t *testing.T) {
	t.Parallel()
	n := start(t, nil, "quota.window.num=2")
	n.setQuota("ip", "connection_creation_rate", 1)
	// Each attempt opens a burst of connections, because a rate that pauses between them may stay within the quota.
	testwait.Until(t, "a connection to be closed", func() bool {
		for range 10 {
			if _, _, err := n.conn("PLAINTEXT").try(metadata(12)); err != nil {
				return true
			}
		}
		return false
	})
}
