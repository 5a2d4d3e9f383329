package acl

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/protocol/kafka"
)

// doubts returns a warning for each part of a scope that probably matches nothing. They are no errors,
// because each has a use in some clusters. adminops.CheckNewACL refuses the clear cases.
func (s scope) doubts() []string {
	var all []string
	for _, principal := range s.principals {
		all = append(all, doubtOfPrincipal(principal))
	}
	for _, r := range s.resources {
		all = append(all, doubtOfResource(r, s.patternOf(r)))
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
	case kind != "User":
		return fmt.Sprintf("%q has the type %s, but clients have the type User unless the cluster has its own principal builder. "+
			"For a user with this name, write User:%s.", principal, kind, principal)
	case hasPadding:
		return fmt.Sprintf("%q matches only a name with the same spaces. A certificate's name has none around its commas.", principal)
	}
	return ""
}

// doubtOfResource returns "" for a name or a prefix that a resource can be expected to have.
func doubtOfResource(r resource, pattern string) string {
	shortestMatch := r.name
	if pattern == "PREFIXED" && strings.Trim(r.name, ".") == "" {
		shortestMatch += "a" // "." and ".." are no topics, but they begin some
	}
	if r.kind != "TOPIC" || r.name == "*" || kafka.CheckTopicName(shortestMatch) == nil {
		return ""
	}
	return fmt.Sprintf("%q matches no topic, because no topic can have such a name. It applies only to subjects of the schema registry.", r.name)
}
