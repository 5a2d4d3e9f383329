package adminops

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/security/acl"
)

// CheckNewACL refuses an ACL that is incomplete or can never match. Kafka stores most of these without
// complaint, so that a denial would seem to be in force. It also creates ACLs one by one, so check
// all beforehand. Do not check an ACL that is to be deleted.
func CheckNewACL(a client.ACL) error {
	supported := SupportedOperations(a.ResourceType)
	switch {
	case a.ResourceName == "" || a.Host == "":
		return invalid("An ACL needs a resource name and a host; * stands for all.")
	case !slices.Contains(supported, a.Operation):
		return invalid("A resource of type %s has only the operations %s.", a.ResourceType, strings.Join(supported, ", "))
	}
	return cmp.Or(checkPrincipal(a.Principal), checkResourceName(a), checkHost(a.Host))
}

// CheckUserName refuses a name that is empty, has spaces around it, or looks like a pattern. It is
// for the name of a new user, and for a name that is to match one.
func CheckUserName(name string) error {
	switch {
	case strings.TrimSpace(name) == "":
		return invalid("A user needs a name.")
	case strings.TrimSpace(name) != name:
		return invalid("The user name %q has spaces around it, which count. Write %q.", name, strings.TrimSpace(name))
	case strings.Contains(name, "*") && !strings.Contains(name, "="): // a certificate may be CN=*.example.com
		return invalid("The user name %q contains *, but users have no patterns. In an ACL, * alone stands for all users.", name)
	}
	return nil
}

func invalid(format string, args ...any) error { return Refuse(kerr.InvalidRequest, format, args...) }

// checkPrincipal accepts other types than User, because a cluster may have its own principal builder.
func checkPrincipal(principal string) error {
	switch kind, name, _ := strings.Cut(principal, ":"); {
	case kind == "" || name == "":
		return invalid("A principal has the form Type:name, such as User:alice.")
	case kind != "User" && strings.EqualFold(strings.TrimSpace(kind), "User"):
		return invalid("%q matches no user, because a principal's type is compared exactly. Write User:%s.", principal, strings.TrimSpace(name))
	case name == acl.Wildcard:
		return nil
	default:
		return CheckUserName(name)
	}
}

// checkResourceName accepts other names that no topic can have, because an ACL on a topic also
// applies to the registry's subjects, such as common/money.proto.
func checkResourceName(a client.ACL) error {
	name := a.ResourceName
	switch prefix := strings.TrimSuffix(name, "*"); {
	case name == acl.Wildcard && a.PatternType == "PREFIXED":
		return invalid("The prefix * matches only names that begin with *. For all resources, use the exact name *.")
	case name == acl.Wildcard:
		return nil
	case prefix != name && !strings.Contains(prefix, "*") && !strings.HasSuffix(prefix, "."):
		return invalid("The * in %q is no wildcard. For all names that begin with %s, give %[2]s as a prefixed name.", name, prefix)
	case strings.Contains(name, "*"):
		return invalid("The * in %q is no wildcard. A name is exact or prefixed, and only * alone stands for all.", name)
	case a.ResourceType == "TOPIC" && strings.TrimSpace(name) != name:
		return invalid("%q matches no topic, because it has spaces around it.", name)
	}
	return nil
}

func checkHost(host string) error {
	if host == acl.Wildcard || acl.HostBlock(host).IsValid() {
		return nil
	}
	return invalid("The host %q matches no client. A host is an IP address, a CIDR block or *; names are not resolved.", host)
}

// SummarizeACLs describes ACLs in one line, for a log.
func SummarizeACLs(acls []client.ACL) string {
	lines := make([]string, len(acls))
	for i, a := range acls {
		lines[i] = strings.Join([]string{a.Permission, a.Principal, "from", a.Host, a.Operation, "on", a.PatternType, a.ResourceType + ":" + a.ResourceName}, " ")
	}
	return strings.Join(lines, "; ")
}
