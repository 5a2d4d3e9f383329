package secretkeeper

import (
	"context"
	"slices"

	"barnabas/client"
	"barnabas/internal/clientkit/serviceacl"
)

// kafkaServices returns what can have a user in Kafka. The console logs in as its visitors.
func kafkaServices() []string { return []string{connect, owners, registry, proxy, backup, standby} }

// needsUser reports whether one of kafkaServices has a user now. The proxy needs one only if it does not act as its
// callers, and only for a registry that asks Kafka.
func (k *keeper) needsUser(service string, r round) bool {
	switch service {
	case owners:
		return k.has(connect)
	case proxy:
		return k.hasOwnLogins(proxy, r) && k.usesKafkaLogins(registry)
	}
	return k.has(service)
}

func (c config) aclsOf(service string) []client.ACL {
	names := serviceacl.Names{RegistryTopic: c.registryTopic, RegistryGroup: c.registryGroup,
		ConnectGroup: c.connectGroup, ConnectTopics: c.connectTopics, OffsetsTopic: c.offsetsTopic}
	return names.Of(loginOf(service))
}

// syncACLs adds the missing ACLs of the services, and removes those of a proxy that has no user any more.
func (k *keeper) syncACLs(ctx context.Context, admin *client.Admin, r round) error {
	anyACL := client.ACLFilter{ResourceType: "ANY", PatternType: "ANY", Operation: "ANY", Permission: "ANY"}
	existing, err := admin.DescribeACLs(ctx, anyACL)
	if err != nil {
		return err
	}
	var missing []client.ACL
	for _, service := range kafkaServices() {
		if k.needsUser(service, r) {
			missing = append(missing, k.wantedACLs(service, existing)...)
		}
	}
	missing = slices.DeleteFunc(missing, func(acl client.ACL) bool { return slices.Contains(existing, acl) })
	if len(missing) > 0 {
		if err := admin.CreateACLs(ctx, missing...); err != nil {
			return err
		}
	}
	principal := "User:" + loginOf(proxy)
	if k.needsUser(proxy, r) || !slices.ContainsFunc(existing, func(acl client.ACL) bool { return acl.Principal == principal }) {
		return nil
	}
	anyACL.Principal = &principal
	_, err = admin.DeleteACLs(ctx, anyACL)
	return err
}

// wantedACLs returns a service's ACLs for a cluster that has the existing ones.
//
// With allow.everyone.if.no.acl.found, an ACL on all topics or on the cluster would lock out every application that
// has no ACLs. Such a right is then given only where others have ACLs, since the rest is open anyway. The backup
// and the standby keep theirs, because they must not miss a topic for a moment.
func (c config) wantedACLs(service string, existing []client.ACL) (wanted []client.ACL) {
	if !c.allowsIfNoACL || service == backup || service == standby {
		return c.aclsOf(service)
	}
	for _, acl := range c.aclsOf(service) {
		if acl.ResourceName != "*" && acl.ResourceType != "CLUSTER" {
			wanted = append(wanted, acl)
			continue
		}
		for _, other := range existing {
			narrowed := acl
			narrowed.PatternType = other.PatternType
			narrowed.ResourceName = other.ResourceName
			if other.ResourceType == acl.ResourceType && other.Principal != acl.Principal && !slices.Contains(wanted, narrowed) {
				wanted = append(wanted, narrowed)
			}
		}
	}
	return wanted
}
