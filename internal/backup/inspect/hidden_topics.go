package inspect

import (
	"context"
	"maps"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// AbsentTopic is a name that no ACL is meant for, so only a wildcard allows it.
const AbsentTopic = "barnabas-backup-probe"

// HiddenTopics returns names under which there may be topics that the client has no permission to describe. A listing
// silently omits such a topic, but a request by name is refused, whether or not the topic exists. So it asks for
// AbsentTopic, and for the unlisted names that the cluster's ACLs suggest, as far as selects accepts them.
func (c *Cluster) HiddenTopics(ctx context.Context, acls []state.ACL, listed map[string]Topic, selects func(name string) bool) (hidden []string, err error) {
	names := map[string]bool{AbsentTopic: true}
	for _, acl := range acls {
		if _, isListed := listed[acl.ResourceName]; acl.ResourceType == "TOPIC" && acl.PatternType == "LITERAL" && !isListed {
			names[acl.ResourceName] = true
		} else if acl.ResourceType == "TOPIC" && acl.PatternType == "PREFIXED" {
			names[acl.ResourceName+"-"] = true
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return kafka.CheckTopicName(name) != nil || !selects(name) })
	if len(names) == 0 {
		return nil, nil
	}
	metadata, err := c.Conn.Metadata(ctx, sorting.Keys(names))
	if err != nil {
		return nil, err
	}
	for _, t := range metadata.Topics {
		if kafka.ErrorCode(t.ErrorCode) == kafka.ErrTopicAuthorizationFailed {
			hidden = append(hidden, *t.Topic)
		}
	}
	return hidden, nil
}
