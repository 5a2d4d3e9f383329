package console_test

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/console/transactions"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

func TestALiveTransactionThatTheUserCannotSeeIsNotAborted(t *testing.T) {
	t.Parallel()
	node := secured.Start(t, kafkatest.Topic("t", 1))
	r := rig{Console: consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT"}), t: t}
	properties := node.Login("root")
	properties["transactional.id"] = "pay-1"
	producer, err := cloudclient.NewProducer(properties)
	r.check(err)
	defer func() { r.check(producer.Close()) }()
	r.check(producer.InitTransactions(t.Context()))
	r.check(producer.BeginTransaction())
	_, err = producer.SendSync(t.Context(), client.ProducerRecord{Topic: "t"})
	r.check(err)

	const all, state = "ALLOW DESCRIBE TRANSACTIONAL_ID *", "ALLOW DESCRIBE TOPIC __transaction_state"
	const alter = "ALLOW ALTER CLUSTER kafka-cluster"
	for _, c := range []struct {
		user, reason string
		acls         []string
	}{
		{"none", "lack Describe", []string{alter, state}},
		{"prefix", "lack Describe", []string{alter, state, all, "DENY DESCRIBE TRANSACTIONAL_ID pay*"}},
		{"literal", "lack Describe", []string{alter, state, all, "DENY DESCRIBE TRANSACTIONAL_ID pay-1"}},
		{"topic", "__transaction_state", []string{alter}},
		{"cluster", "Describe on the cluster", []string{"ALLOW CLUSTER_ACTION CLUSTER kafka-cluster", state}},
	} {
		node.AddUsers(t, c.user)
		for _, acl := range append(c.acls, "ALLOW READ TOPIC t") {
			node.AddACLs(t, c.user+" "+acl)
		}
		r.Console = r.Browser()
		r.Must("POST", "/api/session", object{"user": c.user, "password": secured.Password(c.user)}, nil)
		var found transactions.Search
		r.Must("GET", "/api/transactions/hanging?topic=t&minutes=0", nil, &found)
		if len(found.Rows) != 1 || !found.Unconfirmed || !strings.Contains(string(r.Body), c.reason) {
			t.Fatalf("%s: %s", c.user, r.Body)
		}
		r.refuses(409, c.reason, "POST", "/api/transactions/hanging/abort", found.Rows[0])
	}
	r.check(producer.CommitTransaction(t.Context()))
}
