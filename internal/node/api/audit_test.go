package api_test

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/security/credentials/jaas"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditLines returns each line's event, principal, request or mechanism, resource, details and error.
func auditLines(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for line := range strings.Lines(string(data)) {
		var e struct {
			Event, Principal, Mechanism, Request, Resource, Error string
			Details                                               json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		fields := strings.Fields(fmt.Sprintln(e.Event, e.Principal, e.Mechanism, e.Request, e.Resource, string(e.Details), e.Error))
		out.WriteString(strings.Join(fields, " ") + "\n")
	}
	return out.String()
}

func TestTheAuditLogHasLoginsDenialsAndChangesButNoSecret(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, nil, autoCreate, "barnabas.audit.file="+path, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:admin;User:ANONYMOUS",
		"listener.name.plaintext.plain.sasl.jaas.config="+jaas.PlainModule+" required username=admin password=p user_admin=p user_guest=p;")
	login := func(user, password string) *conn {
		c := n.conn("PLAINTEXT")
		c.exchange(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		c.exchange(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00" + password)})
		return c
	}
	login("guest", "hunter2")
	guest := login("guest", "p")
	admin := login("admin", "p")
	topic := []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("9000000")}}}}
	admin.exchange(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: limitMillis, Topics: topic, ValidateOnly: true})
	admin.exchange(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: limitMillis, Topics: topic})
	remove := &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: limitMillis, TopicNames: []string{"t"}}
	guest.exchange(remove)
	guest.exchange(target{topic: "t"}.produce(9)[0])
	admin.exchange(&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "listener.name.other.ssl.key.password", Value: new("hunter2")}, {Name: "ssl.key.pasword", Value: new("hunter2")},
			{Name: "node.id", Value: new("2")}, {Name: "max.connections", Op: kmsg.IncrementalAlterConfigOpDelete},
		},
	}}})
	admin.exchange(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "u", Mechanism: 2, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte("hunter2")},
	}})
	admin.exchange(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal: "User:u", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}})
	admin.exchange(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}})
	admin.exchange(&kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("u")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "nonsense", Value: math.NaN()}},
	}}})
	admin.exchange(&kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: limitMillis, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}},
	}})
	// A node's client id hides markers only together with a node's right.
	markers := &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{
		{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}},
	}}
	for _, c := range []*conn{guest, admin} {
		c.clientID = "broker-2-txn-marker-sender"
		c.exchange(markers)
		c.clientID = ""
	}
	n.conn("CONTROLLER").exchange(remove)
	admin.exchange(&kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("auto")}}})
	testwait.Until(t, "the line of the automatic creation", func() bool {
		data, _ := os.ReadFile(path)
		return strings.Contains(string(data), "TOPIC:auto")
	})
	n.stop()

	const acl = `TOPIC:t {"host":"*","operation":"READ","pattern":"PREFIXED","permission":"ALLOW","principal":"User:u"}`
	const want = `login PLAIN PLAIN: wrong password for user "guest"
login User:guest PLAIN
login User:admin PLAIN
change User:admin CreateTopics TOPIC:t {"partitions":1,"replication_factor":1,"set":{"retention.ms":"9000000"}}
denial User:guest DeleteTopics TOPIC:t
change User:guest DeleteTopics TOPIC:t TOPIC_AUTHORIZATION_FAILED
denial User:guest Produce TOPIC:t
change User:admin IncrementalAlterConfigs BROKER:1 {"delete":{"max.connections":null},"set":{"listener.name.other.ssl.key.password":"[hidden]","node.id":"2","ssl.key.pasword":"[hidden]"}} INVALID_REQUEST
change User:admin AlterUserScramCredentials USER:u {"set":"SCRAM-SHA-512"}
change User:admin CreateAcls ` + acl + `
change User:admin DeleteAcls ` + acl + `
change User:admin AlterClientQuotas QUOTA:user=u {"quotas":{"nonsense":"NaN"}} INVALID_REQUEST
change User:admin DeleteRecords TOPIC:t {"before_offset":0,"partition":0}
denial User:guest WriteTxnMarkers CLUSTER:kafka-cluster
change User:guest WriteTxnMarkers TOPIC:t {"commit":false,"partition":0,"producer_id":7} CLUSTER_AUTHORIZATION_FAILED
change User:ANONYMOUS DeleteTopics TOPIC:t
change User:admin Metadata TOPIC:auto {"partitions":1,"replication_factor":1}
`
	if got := auditLines(t, path); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
