package acl

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"barnabas/internal/protocol/kafka"
)

// doubts returns a warning for each part of a scope that probably matches nothing. Kafka stores such
// an ACL without complaint, so a denial would seem to be in force. They are no errors, because a
// cluster may have its own authorizer or its own types of principals.
func (s scope) doubts() []string {
	var all []string
	for _, principal := range s.principals {
		all = append(all, doubtOfPrincipal(principal))
	}
	for _, r := range s.resources {
		all = append(all, doubtOfResource(r, s.patternOf(r)))
	}
	for _, host := range s.hosts {
		all = append(all, doubtOfHost(host))
	}
	return slices.DeleteFunc(all, func(doubt string) bool { return doubt == "" })
}

// doubtOfPrincipal returns "" for a principal that a client can be expected to have.
func doubtOfPrincipal(principal string) string {
	kind, name, _ := strings.Cut(principal, ":")
	// In a distinguished name, a comma within a value is escaped, and every other one precedes KEY=VALUE.
	parts := strings.Split(strings.ReplaceAll(name, `\,`, ""), ",")
	isDistinguished := !slices.ContainsFunc(parts, func(part string) bool {
		key, _, hasValue := strings.Cut(part, "=")
		return !hasValue || strings.Contains(key, ":")
	})
	hasPadding := slices.ContainsFunc(parts, func(part string) bool { return part != strings.TrimSpace(part) })
	switch {
	case len(parts) > 1 && !isDistinguished:
		return fmt.Sprintf("%q is one principal with a comma in its name. To name several, put spaces between them.", principal)
	case kind != "User" && strings.EqualFold(kind, "User"):
		return fmt.Sprintf("%q matches no user, because the case of a principal's type counts. Write User:%s.", principal, name)
	case kind != "User":
		return fmt.Sprintf("%q has the type %s, but clients have the type User unless the cluster has its own principal builder. "+
			"For a user with this name, write User:%s.", principal, kind, principal)
	case hasPadding:
		return fmt.Sprintf("%q matches only a name with the same spaces. A certificate's name has none around its commas.", principal)
	case name != "*" && strings.Contains(name, "*") && !isDistinguished:
		return fmt.Sprintf("%q matches only a user with * in the name. A principal has no patterns, except that * alone is all users.", principal)
	}
	return ""
}

// doubtOfResource returns "" for a name or a prefix that a resource can be expected to have.
func doubtOfResource(r resource, pattern string) string {
	if r.name == "*" {
		return ""
	}
	shortestMatch := r.name
	if pattern == "PREFIXED" && strings.Trim(r.name, ".") == "" {
		shortestMatch += "a" // "." and ".." are no topics, but they begin some
	}
	advice := "A name is no pattern: only * alone stands for all, and --prefixed makes a name a prefix."
	if prefix := strings.TrimSuffix(r.name, "*"); prefix != r.name && kafka.CheckTopicName(prefix) == nil && !strings.HasSuffix(prefix, ".") {
		advice = fmt.Sprintf("For all names that begin with %s, write %[1]s without the * and add --prefixed.", prefix)
	}
	switch {
	case r.kind == "TOPIC" && kafka.CheckTopicName(shortestMatch) != nil:
		return fmt.Sprintf("%q matches no topic, because no topic can have such a name. %s", r.name, advice)
	case strings.Contains(r.name, "*"):
		return fmt.Sprintf("%q matches only a name with * in it. %s", r.name, advice)
	}
	return ""
}

// doubtOfHost returns "" for *, a CIDR block, and an address as a broker spells it.
func doubtOfHost(host string) string {
	if host == "*" || strings.Contains(host, "/") { // the controller checks a block
		return ""
	}
	address, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return fmt.Sprintf("%q matches no client, because --host takes IP addresses, and names are not resolved.", host)
	case address.Is6() && strings.Contains(host, "::"):
		return fmt.Sprintf("%q matches no client, because addresses are compared as text. Write all eight groups, as in 0:0:0:0:0:0:0:1.", host)
	}
	return ""
}
