// Package serviceacl lists the Kafka users of Barnabas's services, and the least ACLs that each needs.
// The Helm chart, barnabas dev --secure and barnabas secure share it.
package serviceacl

import (
	"slices"

	"barnabas/client"
	"barnabas/internal/security"
	"barnabas/internal/security/preset"
)

// The users. The console has none, because it logs in as its visitors.
const (
	Registry = preset.ServicePrefix + "schema-registry"
	Connect  = preset.ServicePrefix + "connect"
	// ConnectOwners is a worker's second login, for the connectors that have an owner.
	ConnectOwners = preset.ServicePrefix + "connect-owners"
	// Proxy is the registry's login of a REST proxy that does not pass on those of its callers.
	Proxy   = preset.ServicePrefix + "rest-proxy"
	Backup  = preset.ServicePrefix + "backup"
	Standby = preset.ServicePrefix + "standby"
)

// Names say what the registry and Connect store in Kafka. Those of a service that is not used may be empty.
type Names struct {
	RegistryTopic, RegistryGroup string
	ConnectGroup                 string
	// ConnectTopics are the workers' topics, and OffsetsTopic is the one of them with the sources' offsets.
	ConnectTopics []string
	OffsetsTopic  string
}

// Of returns the ACLs of a service's user, or none for another user. The topics of the administrators'
// connectors are the operator's to allow.
func (n Names) Of(user string) []client.ACL {
	l := &list{user: user}
	ownTopic := []string{"READ", "WRITE", "CREATE", "DESCRIBE_CONFIGS"}
	switch user {
	case Registry:
		l.allow("CLUSTER", security.ClusterName, "DESCRIBE") // to read the ACLs
		l.allow("TOPIC", n.RegistryTopic, ownTopic...)
		l.allow("TRANSACTIONAL_ID", "schema-registry-"+n.RegistryTopic, "WRITE")
		l.allow("GROUP", n.RegistryGroup, "DESCRIBE")
	case Connect:
		l.allow("CLUSTER", security.ClusterName, "DESCRIBE")
		for _, topic := range n.ConnectTopics {
			l.allow("TOPIC", topic, ownTopic...)
		}
		l.allow("GROUP", n.ConnectGroup, "READ")
		l.allowPrefix("GROUP", "connect-", "READ", "DELETE") // of sinks; resetting their offsets deletes them
		// With exactly-once sources, the leader and the tasks write in transactions.
		l.allow("TRANSACTIONAL_ID", n.leaderTransactionalID(), "WRITE")
		l.allowPrefix("TRANSACTIONAL_ID", n.ConnectGroup+"-", "WRITE")
	case ConnectOwners:
		// The worker checks each owner's own rights. The denials hold even if an owner may use every topic.
		l.allow("TOPIC", "*", ownTopic...)
		l.allow("GROUP", "*", "READ", "DELETE") // a sink can choose its group
		l.allowPrefix("TRANSACTIONAL_ID", n.ConnectGroup+"-", "WRITE")
		n.denyServices(l)
	case Proxy:
		l.allow("TOPIC", "*", "WRITE") // to register the schemas of any topic
		for _, topic := range append(slices.Clone(n.ConnectTopics), n.RegistryTopic) {
			l.deny("TOPIC", topic, "ALL")
		}
	case Backup:
		l.allow("CLUSTER", security.ClusterName, "DESCRIBE", "DESCRIBE_CONFIGS")
		l.allow("TOPIC", "*", "READ", "DESCRIBE_CONFIGS")
		l.allow("GROUP", "*", "DESCRIBE", "DESCRIBE_CONFIGS")
		l.allow("TRANSACTIONAL_ID", "*", "DESCRIBE")
	case Standby:
		// Imports and the source's ACLs need ALTER, and its quotas ALTER_CONFIGS.
		l.allow("CLUSTER", security.ClusterName, "ALTER", "CREATE", "ALTER_CONFIGS")
		l.allow("TOPIC", "*", "ALL")
		l.allow("GROUP", "*", "READ", "DELETE", "ALTER_CONFIGS") // it keeps the positions, and closes the groups
	}
	return l.acls
}

func (n Names) leaderTransactionalID() string { return "connect-cluster-" + n.ConnectGroup }

// denyServices keeps a user from what the services store. It may still write offsets, because an
// exactly-once source does so in its own transaction.
func (n Names) denyServices(l *list) {
	for _, topic := range append(slices.Clone(n.ConnectTopics), n.RegistryTopic) {
		if topic == n.OffsetsTopic {
			l.deny("TOPIC", topic, "READ")
		} else {
			l.deny("TOPIC", topic, "ALL")
		}
	}
	l.deny("GROUP", n.RegistryGroup, "ALL")
	l.deny("GROUP", n.ConnectGroup, "ALL")
	l.deny("TRANSACTIONAL_ID", n.leaderTransactionalID(), "ALL")
}

// list collects the ACLs of one user.
type list struct {
	user string
	acls []client.ACL
}

func (l *list) allow(resource, name string, operations ...string) {
	l.add(client.ACL{Permission: "ALLOW", ResourceType: resource, PatternType: "LITERAL", ResourceName: name}, operations)
}

func (l *list) allowPrefix(resource, prefix string, operations ...string) {
	l.add(client.ACL{Permission: "ALLOW", ResourceType: resource, PatternType: "PREFIXED", ResourceName: prefix}, operations)
}

func (l *list) deny(resource, name string, operations ...string) {
	l.add(client.ACL{Permission: "DENY", ResourceType: resource, PatternType: "LITERAL", ResourceName: name}, operations)
}

func (l *list) add(entry client.ACL, operations []string) {
	if entry.ResourceName == "" {
		return
	}
	entry.Principal = "User:" + l.user
	entry.Host = "*"
	for _, operation := range operations {
		entry.Operation = operation
		l.acls = append(l.acls, entry)
	}
}
