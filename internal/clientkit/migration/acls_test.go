package migration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/acl"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// reviewRelease returns a review of one Apache Kafka node that supports up to a metadata.version.
func reviewRelease(t *testing.T, level kafka.MetadataVersion, lines string) *review {
	t.Helper()
	r := reviewFile(t, lines)
	n := addNode(r, kmsg.ConfigSourceStaticBrokerConfig)
	n.versions.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: "metadata.version", MaxVersion: int16(level)}}
	return r
}

func allowRead(host string) acl.ACL {
	return acl.ACL{Resource: kmsg.ACLResourceTypeTopic, Name: "t", Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:a", Host: host, Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow}
}

func TestHostsThatBeginToMatch(t *testing.T) {
	for _, test := range []struct {
		host               string
		before44, starting bool // whether it is listed for releases before 4.4, and starting with it
	}{
		{"*", false, false}, {"192.0.2.1", false, false}, {"0:0:0:0:0:0:0:1", false, false},
		{"host.example", false, false}, {"192.0.2.0/33", false, false}, {"169.254.0.1", false, false},
		{"192.0.2.0/24", true, false}, {"192.000.2.1/32", true, false}, {"2001:db8::/32", true, false},
		{"::1", true, true}, {"::ffff:192.0.2.1", true, true}, {"192.000.2.1", true, true},
		{"fe80:0:0:0:0:0:0:1", true, true}, {"fe80:0:0:0:0:0:0:1%2", true, true}, {"192.0.2.1%2", true, true},
	} {
		for level, listed := range map[kafka.MetadataVersion]bool{21: test.before44, kafka.LatestMetadataVersion: test.starting} {
			r := reviewRelease(t, level, "")
			r.checkACL(allowRead(test.host))
			if (len(r.findings) == 1) != listed {
				t.Errorf("host %s at level %d: %+v", test.host, level, r.findings)
			}
		}
	}
}

func TestCommandsRemoveOnlyTheListedACL(t *testing.T) {
	r := reviewRelease(t, 21, "")
	deny := allowRead("192.0.2.0/24")
	deny.Permission = kmsg.ACLPermissionTypeDeny
	deny.Resource = kmsg.ACLResourceTypeGroup
	deny.Pattern = kmsg.ACLResourcePatternTypePrefixed
	deny.Name = "-a b"
	r.checkACL(deny)
	padded := allowRead("192.0.2.0/24")
	padded.Name = "t "
	r.checkACL(padded)
	expect(t, r.report(), "change|begin to deny|--remove --force --deny-principal User:a --deny-host 192.0.2.0/24 --operation READ '--group=-a b' --resource-pattern-type PREFIXED false}",
		"change|begin to allow|DeleteAcls| []")
}

func TestUnreadACLsAreUnknown(t *testing.T) {
	r := reviewRelease(t, 21, "")
	r.reportUnreadACLs(kerr.SecurityDisabled)
	expect(t, r.report())
	r.reportUnreadACLs(kerr.UnknownServerError)
	expect(t, r.report(), "unknown|ACLs|UNKNOWN_SERVER_ERROR")
	r = reviewRelease(t, 21, "authorizer.class.name="+config.StandardAuthorizer+"\n")
	r.reportUnreadACLs(kerr.SecurityDisabled)
	expect(t, r.report(), "unknown|ACLs|SECURITY_DISABLED")
}

func TestStoredACLsAreRead(t *testing.T) {
	n := testnode.Start(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS"))
	engine, err := kgo.NewClient(kgo.SeedBrokers(n.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	for _, a := range []acl.ACL{allowRead("*"), allowRead("192.0.2.0/24")} {
		req := kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: a.Resource, ResourceName: a.Name, ResourcePatternType: a.Pattern,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission}}}
		resp, err := req.RequestWith(t.Context(), engine)
		if err != nil || resp.Results[0].ErrorCode != 0 {
			t.Fatal(resp, err)
		}
	}
	r := reviewRelease(t, 21, "")
	r.checkACLs(t.Context(), engine)
	expect(t, r.report(), "change|begin to allow|[ALLOW READ for User:a from 192.0.2.0/24 on TOPIC:LITERAL:t]|--allow-host 192.0.2.0/24 --operation READ --topic t")
	expect(t, runAgainst(t, n.Addr(), writeFile(t, baseFile))) // Nothing changes where Barnabas already runs.
}
