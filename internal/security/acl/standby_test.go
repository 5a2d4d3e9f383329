package acl

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
)

func TestAWildcardDoesNotOpenThePointsOfAStandby(t *testing.T) {
	topics := readOfT()
	topics.Name = Wildcard
	topics.Operation = kmsg.ACLOperationAll
	groups := topics
	groups.Resource = kmsg.ACLResourceTypeGroup
	alter := readOfT()
	alter.Resource = kmsg.ACLResourceTypeCluster
	alter.Name = security.ClusterName
	alter.Operation = kmsg.ACLOperationAlter
	const points = kafka.StandbyPointsTopic
	for name, c := range map[string]struct {
		acls    []ACL
		op      kmsg.ACLOperation
		name    string
		allowed bool
	}{
		"read":                   {acls: []ACL{topics}, op: kmsg.ACLOperationRead, name: points},
		"write":                  {acls: []ACL{topics}, op: kmsg.ACLOperationWrite, name: points},
		"delete":                 {acls: []ACL{topics}, op: kmsg.ACLOperationDelete, name: points},
		"describe":               {acls: []ACL{topics}, op: kmsg.ACLOperationDescribe, name: points, allowed: true},
		"describe configs":       {acls: []ACL{topics}, op: kmsg.ACLOperationDescribeConfigs, name: points, allowed: true},
		"another topic":          {acls: []ACL{topics}, op: kmsg.ACLOperationRead, name: "t", allowed: true},
		"a group with that name": {acls: []ACL{groups}, op: kmsg.ACLOperationRead, name: points, allowed: true},
		"an administrator":       {acls: []ACL{topics, alter}, op: kmsg.ACLOperationRead, name: points, allowed: true},
		"without the topic":      {acls: []ACL{readOfT(), alter}, op: kmsg.ACLOperationRead, name: points},
	} {
		if got := authorizerOf(Options{}, c.acls...).Allows(client("User:a", "10.0.0.1"), c.op, c.acls[0].Resource, c.name); got != c.allowed {
			t.Errorf("%s: allowed is %v", name, got)
		}
	}
}
