package backup

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
)

// absentTopic is a name that no ACL is meant for, so only a wildcard allows it.
const absentTopic = "barnabas-backup-probe"

func (b *run) readAccess(ctx context.Context) error {
	b.Progress("reading ACLs, quotas and users")
	acls, err := b.Cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	b.Index.Authorizer = !errors.Is(err, kerr.SecurityDisabled)
	if err != nil && b.Index.Authorizer {
		b.Index.ACLsUnknown = true
		b.lack("the ACLs", err)
	}
	if errors.Is(err, client.ErrClusterAuthorization) {
		b.lack("the groups that the principal may not describe", errors.New("listing all needs DESCRIBE on the cluster"))
	}
	for _, acl := range acls {
		b.Index.ACLs = append(b.Index.ACLs, generation.ACL(acl))
	}
	quotas, err := b.Cluster.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	b.lack("the quotas", err)
	for _, q := range quotas {
		b.Index.Quotas = append(b.Index.Quotas, generation.Quota{Entity: q.Entity, Values: q.Values})
	}
	users, err := b.Cluster.Admin.DescribeUserSCRAMCredentials(ctx)
	b.lack("the names of the SCRAM users", err)
	for _, user := range users {
		b.Index.Users = append(b.Index.Users, user.Name)
	}
	return b.findHiddenTopics(ctx, acls)
}

// findHiddenTopics asks for the names that could be hidden: a listing omits them without a word, but
// a request by name is refused, whether or not the topic exists.
func (b *run) findHiddenTopics(ctx context.Context, acls []client.ACL) error {
	names := map[string]bool{absentTopic: true}
	for _, acl := range acls {
		if _, listed := b.topics[acl.ResourceName]; acl.ResourceType == "TOPIC" && acl.PatternType == "LITERAL" && !listed {
			names[acl.ResourceName] = true
		} else if acl.ResourceType == "TOPIC" && acl.PatternType == "PREFIXED" {
			names[acl.ResourceName+"-"] = true
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return kafka.CheckTopicName(name) != nil })
	metadata, err := b.Cluster.Conn.Metadata(ctx, slices.Collect(maps.Keys(names)))
	if err != nil {
		return err
	}
	var hidden []string
	for _, t := range metadata.Topics {
		if kafka.ErrorCode(t.ErrorCode) == kafka.ErrTopicAuthorizationFailed {
			hidden = append(hidden, *t.Topic)
		}
	}
	if slices.Contains(hidden, absentTopic) {
		b.lack("the topics that the principal may not describe", errors.New("listing all needs DESCRIBE on the topic *"))
		return nil
	}
	for _, name := range hidden {
		b.lack("any topic with a name such as "+name, errors.New("the principal may not describe it"))
	}
	return nil
}
