package restproxy_test

import (
	"regexp"
	"strings"
	"testing"

	"barnabas/client"
)

// The expected values in this file are those of Confluent's REST Proxy.

func TestACreatedTopicHasALocation(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	response, err := open("POST", r.url+r.v3+"/topics", "-", strings.NewReader(`{"topic_name":"n"}`))
	check(t, err)
	check(t, response.Body.Close())
	if got, want := response.Header.Get("Location"), r.url+r.v3+"/topics/n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLagEndsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	record := client.ProducerRecord{Topic: "t", Partition: new(int32)}
	r.write(record, record)
	check(t, r.admin.AlterConsumerGroupOffsets(t.Context(), "a b", client.Offsets{{Topic: "t"}: {Offset: 1}}))
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": r.addr, "transactional.id": "open"})
	check(t, err)
	defer func() { check(t, producer.Close()) }()
	check(t, producer.InitTransactions(t.Context()))
	check(t, producer.BeginTransaction())
	_, err = producer.SendSync(t.Context(), record)
	check(t, err)
	group := r.v3 + "/consumer-groups/a%20b"
	summary := r.must("GET "+group+"/lag-summary", "-", "")
	for _, want := range []string{`"total_lag":1,`, `/consumer-group=a b/lag-summary"`, `"max_lag_consumer":{"related":"` + r.url + group + `/consumers"}`} {
		if !strings.Contains(summary, want) {
			t.Errorf("%s lacks %s", summary, want)
		}
	}
	check(t, producer.AbortTransaction(t.Context()))
}

func TestACLLinksAndTheRightsOfAReader(t *testing.T) {
	t.Parallel()
	call := startAsCaller(t)
	cluster := clusterOf(call)
	const (
		acl    = `{"resource_type":"TOPIC","resource_name":"t","pattern_type":"LITERAL","principal":"User:bob","host":"*","operation":"READ","permission":"ALLOW"}`
		search = `/acls?resource_type=ANY&resource_name=&pattern_type=ANY&principal=User%3Abob&host=&operation=ANY&permission=ANY","next"`
		self   = `/acls?resource_type=TOPIC&resource_name=t&pattern_type=LITERAL&principal=User%3Abob&host=*&operation=READ&permission=ALLOW"}`
	)
	expectCalls(t, call, [][3]string{
		{"root:r", "POST " + cluster + "/acls " + acl, "201"},
		{"bob:b", "GET /topics", `~200 \["t"\]`},
		{"root:r", "GET " + cluster + "/acls?principal=User:bob", "200.*" + regexp.QuoteMeta(search) + ".*" + regexp.QuoteMeta(self)},
		{"bob:b", "GET " + cluster + "/topics/t?include_authorized_operations=true", `200.*"authorized_operations":\["READ","DESCRIBE"\]`},
		{"bob:b", `POST /topics/t {"records":[{"value":1}]}`, `403 {"offsets":.*"error_code":40301`},
	})
}
