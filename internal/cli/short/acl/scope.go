package acl

import (
	"cmp"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/acl"
)

func scopeOptions() []short.Option {
	return []short.Option{
		{Name: "allow", Value: "OPERATION,...", Many: true, Help: "Allowed operations, such as read, write, describe or all."},
		{Name: "deny", Value: "OPERATION,...", Many: true, Help: "Denied operations. A denial overrides all that is allowed."},
		{Name: "producer", Help: "Allow write, describe and create on the topics, and write and describe on the transactional ids."},
		{Name: "consumer", Help: "Allow read and describe on the topics, and read on the groups."},
		{Name: "topic", Letter: "t", Value: "NAME,...", Kind: short.Topic, Many: true, Help: "Topics."},
		{Name: "group", Letter: "g", Value: "NAME,...", Kind: short.Group, Many: true, Help: "Groups."},
		{Name: "transactional-id", Value: "NAME,...", Many: true, Help: "Transactional ids."},
		{Name: "cluster", Help: "The cluster."},
		{Name: "prefixed", Help: "The names of the resources are prefixes."},
		{Name: "host", Value: "ADDRESS,...", Many: true, Help: "The IP addresses of the clients. The default is all."},
	}
}

type resource struct{ kind, name string }

type rule struct{ permission, operation string }

// scope is the set of ACLs that a command line names. As a filter, an empty list matches everything.
type scope struct {
	principals []string
	resources  []resource
	pattern    string
	hosts      []string
	rules      []rule
	// roles return the allowed operations on a type of resource.
	roles []func(resourceType string) []string
}

func scopeOf(c *short.Call) (scope, error) {
	s := scope{pattern: "LITERAL"}
	if c.Has("prefixed") {
		s.pattern = "PREFIXED"
	}
	for _, principal := range c.Args {
		if !strings.Contains(principal, ":") {
			principal = "User:" + principal
		}
		s.principals = append(s.principals, principal)
	}
	if c.Has("producer") {
		s.roles = append(s.roles, adminops.ProducerOperations)
	}
	if c.Has("consumer") {
		s.roles = append(s.roles, adminops.ConsumerOperations)
	}
	var hostsErr, resourcesErr, rulesErr error
	s.hosts, hostsErr = c.List("host")
	for i, host := range s.hosts {
		s.hosts[i] = acl.PortableHost(host)
	}
	s.resources, resourcesErr = resourcesOf(c)
	s.rules, rulesErr = rulesOf(c)
	return s, cmp.Or(hostsErr, resourcesErr, rulesErr)
}

func resourcesOf(c *short.Call) (all []resource, err error) {
	for _, option := range []string{"topic", "group", "transactional-id"} {
		names, err := c.List(option)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			all = append(all, resource{kind: strings.ToUpper(strings.ReplaceAll(option, "-", "_")), name: name})
		}
	}
	if c.Has("cluster") {
		all = append(all, resource{kind: "CLUSTER", name: "kafka-cluster"})
	}
	return all, nil
}

func rulesOf(c *short.Call) (all []rule, err error) {
	known := adminconn.Operations()[2:] // without UNKNOWN and ANY
	for _, option := range []string{"allow", "deny"} {
		words, err := c.List(option)
		if err != nil {
			return nil, err
		}
		for _, word := range words {
			operation := adminops.ParseOperation(strings.ReplaceAll(word, "-", "_"))
			if !slices.Contains(known, operation) {
				return nil, short.Usagef("--%s: %q is none of %s", option, word, strings.ToLower(strings.Join(known, ", ")))
			}
			all = append(all, rule{permission: strings.ToUpper(option), operation: operation})
		}
	}
	return all, nil
}

// rulesFor returns the rules with those that the roles have on a type of resource.
func (s scope) rulesFor(resourceType string) []rule {
	rules := slices.Clone(s.rules)
	for _, role := range s.roles {
		for _, operation := range role(resourceType) {
			rules = append(rules, rule{permission: "ALLOW", operation: operation})
		}
	}
	return rules
}

// patternOf returns LITERAL for the cluster, which has no prefix.
func (s scope) patternOf(r resource) string {
	if r.kind == "CLUSTER" {
		return "LITERAL"
	}
	return s.pattern
}

// filters select the resources of the scope. The broker knows which patterns match a name.
func (s scope) filters() (all []client.ACLFilter) {
	for _, r := range s.resources {
		all = append(all, client.ACLFilter{ResourceType: r.kind, ResourceName: &r.name, PatternType: s.patternOf(r)})
	}
	switch {
	case len(all) > 0:
		return all
	case s.pattern == "PREFIXED":
		return []client.ACLFilter{{PatternType: s.pattern}}
	}
	return []client.ACLFilter{{}}
}

// includes compares what filters leaves out.
func (s scope) includes(a client.ACL) bool {
	anyRule := len(s.rules) == 0 && len(s.roles) == 0
	return (len(s.principals) == 0 || slices.Contains(s.principals, a.Principal)) &&
		(len(s.hosts) == 0 || slices.Contains(s.hosts, acl.PortableHost(a.Host))) &&
		(anyRule || slices.Contains(s.rulesFor(a.ResourceType), rule{permission: a.Permission, operation: a.Operation}))
}

// combinations returns the ACLs to create, sorted, or the first mistake.
func (s scope) combinations() (all []client.ACL, err error) {
	if len(s.resources) == 0 {
		return nil, short.Usagef("name a resource: --topic, --group, --transactional-id or --cluster")
	}
	if len(s.hosts) == 0 {
		s.hosts = []string{"*"}
	}
	for _, r := range s.resources {
		rules := s.rulesFor(r.kind)
		if len(rules) == 0 {
			return nil, short.Usagef("no operation for %s %s: give --allow or --deny, or --producer or --consumer where they apply", r.kind, r.name)
		}
		for _, one := range rules {
			all = append(all, s.forEachClient(client.ACL{ResourceType: r.kind, ResourceName: r.name, PatternType: s.patternOf(r), Operation: one.operation, Permission: one.permission})...)
		}
	}
	for _, a := range all {
		if err := adminops.CheckNewACL(a); err != nil {
			return nil, short.WithExit(short.ExitUsage, err)
		}
	}
	return sorted(all), nil
}

// forEachClient completes an ACL with each principal and host.
func (s scope) forEachClient(a client.ACL) (all []client.ACL) {
	for _, principal := range s.principals {
		for _, host := range s.hosts {
			a.Principal = principal
			a.Host = host
			all = append(all, a)
		}
	}
	return all
}
