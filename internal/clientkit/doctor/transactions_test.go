package doctor

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestARecentTransactionThatThePrincipalCannotSeeIsNotReported(t *testing.T) {
	t.Parallel()
	n := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	p := connect(t, nil, n.Addr())
	producer, err := kgo.NewClient(kgo.SeedBrokers(n.Addr()), kgo.TransactionalID("current"), kgo.TransactionTimeout(10*time.Minute))
	must(t, err)
	defer producer.Close()
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	p.expect(OK)

	deny := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTransactionalId, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:*", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeDeny,
	}}}
	resp, err := deny.RequestWith(t.Context(), producer)
	must(t, err)
	must(t, kerr.ErrorForCode(resp.Results[0].ErrorCode))
	p.expect(OK, "lack of a permission: recent transactions")
}
