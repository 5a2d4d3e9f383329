package acls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// pattern is a resource pattern, or a filter of patterns.
type pattern struct {
	ResourceType string `json:"resourceType"`
	Name         string `json:"name"`
	PatternType  string `json:"patternType"`
}

func (p pattern) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", p.ResourceType, tool.Printable(p.Name), p.PatternType)
}

// entry is an ACL without its resource pattern.
type entry struct {
	Principal      string `json:"principal"`
	Host           string `json:"host"`
	Operation      string `json:"operation"`
	PermissionType string `json:"permissionType"`
}

func (e entry) String() string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)", tool.Printable(e.Principal), tool.Printable(e.Host), e.Operation, e.PermissionType)
}

// aclSet holds entries by pattern.
type aclSet map[pattern][]entry

// patterns returns the patterns in order, and sorts the entries of each without duplicates.
func (s aclSet) patterns() []pattern {
	for p, entries := range s {
		sorting.SortFunc(entries, func(a, b entry) int {
			return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.PermissionType, b.PermissionType))
		})
		s[p] = slices.Compact(entries)
	}
	return sorting.KeysFunc(s, func(a, b pattern) int {
		return cmp.Or(cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.Name, b.Name), cmp.Compare(a.PatternType, b.PatternType))
	})
}

func usageError(format string, args ...any) error {
	return &tool.UsageError{Text: fmt.Sprintf(format, args...)}
}

func principals(set *options.Set, option string) (all []string, err error) {
	for _, p := range set.All(option) {
		if p == "" && option == "principal" {
			continue // its value is optional
		}
		p = strings.TrimSpace(p)
		if !strings.Contains(p, ":") {
			return nil, tool.IllegalArgument("expected a string in format principalType:principalName but got %s", p)
		}
		all = append(all, p)
	}
	return tool.SortedSet(all), nil
}

// resources returns the patterns that the options name.
func resources(set *options.Set, patternType string) (all []pattern) {
	for _, r := range [][2]string{{"topic", "TOPIC"}, {"group", "GROUP"}, {"transactional-id", "TRANSACTIONAL_ID"}, {"delegation-token", "DELEGATION_TOKEN"}, {"user-principal", "USER"}} {
		for _, name := range set.All(r[0]) {
			if r[0] != "transactional-id" {
				name = strings.TrimSpace(name)
			}
			all = append(all, pattern{ResourceType: r[1], Name: name, PatternType: patternType})
		}
	}
	if (set.Has("cluster") && patternType == "LITERAL") || set.Has("idempotent") {
		all = append(all, pattern{ResourceType: "CLUSTER", Name: "kafka-cluster", PatternType: "LITERAL"})
	}
	return all
}

// operationsFor returns the operations that the options ask for on a type of resource.
func operationsFor(set *options.Set, resourceType string) (names []string) {
	if set.Has("producer") {
		names = adminops.ProducerOperations(resourceType)
	}
	if set.Has("consumer") {
		names = append(names, adminops.ConsumerOperations(resourceType)...)
	}
	if set.Has("idempotent") && resourceType == "CLUSTER" {
		names = append(names, "IDEMPOTENT_WRITE")
	}
	if !set.HasAny("producer", "consumer", "operation") {
		return []string{"ALL"}
	}
	for _, text := range set.All("operation") {
		names = append(names, adminops.ParseOperation(text))
	}
	return names
}

// subjects returns an entry without an operation for each principal and host.
func subjects(set *options.Set) (all []entry, err error) {
	for _, kind := range []string{"allow", "deny"} {
		names, err := principals(set, kind+"-principal")
		if err != nil {
			return nil, err
		}
		hosts := set.All(kind + "-host")
		if len(hosts) == 0 {
			hosts = []string{"*"}
		}
		for _, principal := range names {
			for _, host := range hosts {
				all = append(all, entry{Principal: principal, Host: strings.TrimSpace(host), PermissionType: strings.ToUpper(kind)})
			}
		}
	}
	return all, nil
}

// plan returns what --add adds or --remove removes. Without a principal the patterns have no entries.
func plan(set *options.Set, patternType string) (aclSet, error) {
	who, err := subjects(set)
	if err != nil {
		return nil, err
	}
	planned := aclSet{}
	for _, p := range resources(set, patternType) {
		for _, op := range operationsFor(set, p.ResourceType) {
			if valid := adminops.SupportedOperations(p.ResourceType); !slices.Contains(valid, op) {
				return nil, usageError("ResourceType %s only supports operations [%s]", p.ResourceType, strings.Join(valid, ", "))
			}
			entries := planned[p]
			for _, e := range who {
				e.Operation = op
				entries = append(entries, e)
			}
			planned[p] = entries
		}
	}
	if len(planned) == 0 {
		return nil, usageError("You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>")
	}
	return planned, nil
}
