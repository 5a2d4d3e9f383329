package migration

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/acl"
)

const authorizerKey = "authorizer.class.name"

// checkACLs finds the stored ACLs that apply to more clients on Barnabas than on a running node.
func (r *review) checkACLs(ctx context.Context, broker kmsg.Requestor) {
	if !slices.ContainsFunc(r.nodes, func(n *node) bool { return !n.isBarnabas() }) {
		return
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeAny
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = adminconn.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		r.reportUnreadACLs(err)
		return
	}
	var stored []acl.ACL
	for _, resource := range resp.Resources {
		for _, a := range resource.ACLs {
			stored = append(stored, acl.ACL{Resource: resource.ResourceType, Name: resource.ResourceName, Pattern: resource.ResourcePatternType,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	sorting.SortFunc(stored, acl.Compare)
	for _, a := range stored {
		r.checkACL(a)
	}
}

// reportUnreadACLs adds a finding unless no node has an authorizer, now or by its file.
func (r *review) reportUnreadACLs(err error) {
	enforced := slices.ContainsFunc(r.nodes, func(n *node) bool {
		return n.setting(authorizerKey) != "" || (n.file != nil && n.file.value(authorizerKey) != "")
	})
	if enforced || !errors.Is(err, kerr.SecurityDisabled) {
		r.unread("acls", "whether stored ACLs begin to match", err)
	}
}

// checkACL looks at the host, because Apache Kafka 3.7 to 4.4 compare the other fields alike.
func (r *review) checkACL(a acl.ACL) {
	block := acl.HostBlock(a.Host)
	lacksCIDR := func(n *node) bool { return !n.isBarnabas() && n.newestLevel() < kafka.MetadataVersionCIDR }
	isCIDR := strings.Contains(a.Host, "/")
	var reason string
	switch {
	case !block.IsValid():
		return
	case isCIDR && slices.ContainsFunc(r.nodes, lacksCIDR):
		reason = "their hosts are CIDR blocks, which match no client before Apache Kafka 4.4."
	case !isCIDR && (strings.Contains(a.Host, "%") || (block.Addr().Is6() && block.Addr().IsLinkLocalUnicast())):
		reason = "Barnabas ignores the zone of an address, such as %eth0, and Apache Kafka compares it."
	case acl.PortableHost(a.Host) != a.Host: // No request shows whether a node is 4.4.0 or 4.4.1.
		reason = "Barnabas matches an address in any spelling, such as ::1, and Apache Kafka does so only since 4.4.1."
	default:
		return
	}
	f := Finding{Severity: Change, Check: "acls", Problem: "ACLs begin to " + strings.ToLower(a.Permission.String()) + " access: " + reason, Affected: []string{a.String()},
		Action: "Remove each that you do not want to apply. With allow.everyone.if.no.acl.found=true, removing a resource's last ACL opens it to everyone."}
	if command, ok := r.removeACL(a); ok {
		f.Commands = []Command{command}
	} else {
		f.Action += " The acls tool cannot name these, so use an admin client's DeleteAcls."
	}
	r.add(f)
}

// removeACL returns the command that removes exactly one ACL, if there is one. The tool trims its
// arguments, and refuses an operation that the type of resource does not have.
func (r *review) removeACL(a acl.ACL) (Command, bool) {
	operation := acl.OperationName(a.Operation)
	if strings.TrimSpace(a.Name) != a.Name || strings.TrimSpace(a.Principal) != a.Principal || strings.TrimSpace(a.Host) != a.Host ||
		!strings.Contains(a.Principal, ":") || !slices.Contains(adminops.SupportedOperations(a.Resource.String()), operation) {
		return Command{}, false
	}
	flag, named := map[kmsg.ACLResourceType]string{
		kmsg.ACLResourceTypeTopic: "--topic", kmsg.ACLResourceTypeGroup: "--group", kmsg.ACLResourceTypeTransactionalId: "--transactional-id",
		kmsg.ACLResourceTypeDelegationToken: "--delegation-token", kmsg.ACLResourceTypeUser: "--user-principal",
	}[a.Resource]
	var resource []string
	switch {
	case named:
		resource = append(option(flag, a.Name), "--resource-pattern-type", a.Pattern.String())
	case a.Resource == kmsg.ACLResourceTypeCluster && a.Pattern == kmsg.ACLResourcePatternTypeLiteral:
		resource = []string{"--cluster"}
	default:
		return Command{}, false
	}
	permission := "--" + strings.ToLower(a.Permission.String())
	return r.command("acls", slices.Concat([]string{"--remove", "--force"}, option(permission+"-principal", a.Principal),
		option(permission+"-host", a.Host), []string{"--operation", operation}, resource)...), true
}
