package console_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/console/transactions"
	"barnabas/internal/testnode"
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

func TestALiveTransactionWhoseCoordinatorIsDownIsNotAborted(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Config("transaction.state.log.replication.factor", "1"),
		kafkatest.Config("transaction.state.log.min.isr", "1"), kafkatest.Config("transaction.state.log.num.partitions", "1"))
	setup := rigFor(t, strings.Join(cluster.Addrs(), ","), map[string]string{})
	setup.check(setup.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3}))
	producer := setup.engine(kgo.TransactionalID("live"), kgo.TransactionTimeout(10*time.Minute))
	setup.check(producer.BeginTransaction())
	setup.write(producer, "t", 1, nil)
	coordinator := cluster.Leader("__transaction_state", 0)
	setup.check(cluster.Node(coordinator).Stop())

	r := rigFor(t, cluster.Node(coordinator%3+1).Addr(), map[string]string{})
	var found transactions.Search
	r.Until("the open transaction", func() bool {
		return r.Do("GET", "/api/transactions/hanging?topic=t&minutes=0", nil, &found) == 200 && len(found.Rows) == 1
	})
	if !found.Unconfirmed {
		t.Errorf("%s", r.Body)
	}
	r.refuses(409, "coordinator is down", "POST", "/api/transactions/hanging/abort", found.Rows[0])
	var list backend.Paged[transactions.Transaction]
	r.Must("GET", "/api/transactions", nil, &list)
	if len(list.Unknown) == 0 {
		t.Errorf("the list claims to be complete: %s", r.Body)
	}
}
