package access

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/console/backend"
)

// maxChangedACLs bounds the entries of one request.
const maxChangedACLs = 1000

// ACL stands for one Kafka ACL for each of its operations.
type ACL struct {
	Principal    string   `json:"principal" openapi:"required"`
	Host         string   `json:"host" openapi:"required"`
	Permission   string   `json:"permission" openapi:"required"`
	ResourceType string   `json:"resourceType" openapi:"required"`
	PatternType  string   `json:"patternType" openapi:"required"`
	Name         string   `json:"name" openapi:"required"`
	Operations   []string `json:"operations" openapi:"required"`
}

func compareACLs(a, b ACL) int {
	return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.PatternType, b.PatternType), cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Host, b.Host))
}

func aclOf(a client.ACL) ACL {
	return ACL{
		Principal:    a.Principal,
		Host:         a.Host,
		Permission:   a.Permission,
		ResourceType: a.ResourceType,
		PatternType:  a.PatternType,
		Name:         a.ResourceName,
		Operations:   []string{a.Operation},
	}
}

// ACLRow is an ACL with all its operations.
type ACLRow struct {
	ACL
	// Basis is for a deletion of some or all of the operations.
	Basis backend.Basis `json:"basis"`
}

// ACLList is a page of ACLs.
type ACLList struct {
	Rows  []ACLRow `json:"rows"`
	Total int      `json:"total"`
	// Disabled is set if the cluster has no authorizer.
	Disabled bool `json:"disabled"`
}

// listACLs also takes the parameters principal and type, which match exactly.
func listACLs(r *backend.Request) (any, error) {
	var filter client.ACLFilter
	if principal := r.Query("principal"); principal != "" {
		filter.Principal = &principal
	}
	acls, err := r.Admin.DescribeACLs(r.Context(), filter)
	if errors.Is(err, kerr.SecurityDisabled) {
		return ACLList{Rows: []ACLRow{}, Disabled: true}, nil
	} else if err != nil {
		return nil, adminops.FirstCause(err)
	}
	var all []ACL
	for _, a := range acls {
		if cmp.Or(r.Query("type"), a.ResourceType) == a.ResourceType && matches(r, a.Principal, a.ResourceName) {
			all = append(all, aclOf(a))
		}
	}
	page, err := backend.Page(r, merged(all))
	rows := make([]ACLRow, len(page.Rows))
	for i, a := range page.Rows {
		rows[i] = ACLRow{ACL: a, Basis: backend.BasisOf([]ACL{a})}
	}
	return ACLList{Rows: rows, Total: page.Total}, err
}

// merged sorts ACLs of one operation each, and joins those that differ only in the operation.
func merged(all []ACL) []ACL {
	sorting.SortFunc(all, func(a, b ACL) int { return cmp.Or(compareACLs(a, b), cmp.Compare(a.Operations[0], b.Operations[0])) })
	rows := []ACL{}
	for _, a := range all {
		if last := len(rows) - 1; last >= 0 && compareACLs(rows[last], a) == 0 {
			rows[last].Operations = append(rows[last].Operations, a.Operations...)
		} else {
			rows = append(rows, a)
		}
	}
	return rows
}

// Operations lists the operations on a type of resource: all, and those of two common roles.
type Operations struct {
	All      []string `json:"all"`
	Producer []string `json:"producer"`
	Consumer []string `json:"consumer"`
}

func resourceTypes() []string { return adminconn.ResourceTypes()[2:] } // without UNKNOWN and ANY

func listOperations(*backend.Request) (any, error) {
	all := map[string]Operations{}
	for _, kind := range resourceTypes() {
		all[kind] = Operations{
			All:      adminops.SupportedOperations(kind),
			Producer: adminops.ProducerOperations(kind),
			Consumer: adminops.ConsumerOperations(kind),
		}
	}
	return all, nil
}

// readBindings returns the single ACLs of a request. It refuses ANY and MATCH, with which a
// deletion would remove more than it names.
func readBindings(r *backend.Request) (bindings []client.ACL, err error) {
	var acls []ACL
	if err := r.ReadJSON(&acls); err != nil {
		return nil, err
	}
	for _, a := range acls {
		switch {
		case !slices.Contains(resourceTypes(), a.ResourceType):
			return nil, httpd.Errorf(400, "resourceType must be one of %s.", strings.Join(resourceTypes(), ", "))
		case a.PatternType != "LITERAL" && a.PatternType != "PREFIXED":
			return nil, httpd.Errorf(400, "patternType must be LITERAL or PREFIXED.")
		case a.Permission != "ALLOW" && a.Permission != "DENY":
			return nil, httpd.Errorf(400, "permission must be ALLOW or DENY.")
		}
		for _, name := range a.Operations {
			if name == "ANY" || adminconn.Operations().Code(name) == 0 {
				return nil, httpd.Errorf(400, "%q is not an operation.", name)
			}
			bindings = append(bindings, client.ACL{
				ResourceType: a.ResourceType, ResourceName: a.Name, PatternType: a.PatternType,
				Principal: a.Principal, Host: a.Host, Operation: name, Permission: a.Permission,
			})
		}
	}
	if len(bindings) == 0 || len(bindings) > maxChangedACLs {
		return nil, httpd.Errorf(400, "A request has 1 to %d operations.", maxChangedACLs)
	}
	r.SetDetail("acls", adminops.SummarizeACLs(bindings))
	return bindings, nil
}

func createACLs(r *backend.Request) (any, error) {
	bindings, err := readBindings(r)
	for i, b := range bindings {
		err = cmp.Or(err, adminops.CheckNewACL(b))
		bindings[i].Host = acl.PortableHost(b.Host)
	}
	if err != nil {
		return nil, err
	}
	if r.Flag("create") {
		if err := requireNewACL(r, bindings); err != nil {
			return nil, err
		}
	}
	return nil, adminops.FirstCause(r.Admin.CreateACLs(r.Context(), bindings...))
}

// requireNewACL refuses a request that would add nothing. Some of its ACLs may exist, because roles overlap.
func requireNewACL(r *backend.Request, bindings []client.ACL) error {
	stored, err := r.Admin.DescribeACLs(r.Context(), client.ACLFilter{})
	if err != nil || slices.ContainsFunc(bindings, func(b client.ACL) bool { return !slices.Contains(stored, b) }) {
		return adminops.FirstCause(err)
	}
	return httpd.Errorf(409, "Each of these ACLs already exists, so nothing was added.")
}

// readRowsBasis returns the basis of the rows of the list to which the bindings belong.
func readRowsBasis(r *backend.Request, bindings []client.ACL) (backend.Basis, error) {
	stored, err := r.Admin.DescribeACLs(r.Context(), client.ACLFilter{})
	named := map[client.ACL]bool{}
	for _, b := range bindings {
		b.Operation = ""
		named[b] = true
	}
	var found []ACL
	for _, a := range stored {
		row := a
		row.Operation = ""
		if named[row] {
			found = append(found, aclOf(a))
		}
	}
	return backend.BasisOf(merged(found)), adminops.FirstCause(err)
}

func deleteACLs(r *backend.Request) (any, error) {
	bindings, err := readBindings(r)
	if err != nil {
		return nil, err
	}
	if err := r.RequireRead("The ACL", func() (backend.Basis, error) { return readRowsBasis(r, bindings) }); err != nil {
		return nil, err
	}
	var filters []client.ACLFilter
	for _, b := range bindings {
		filters = append(filters, b.Filter())
	}
	_, err = r.Admin.DeleteACLs(r.Context(), filters...)
	return nil, adminops.FirstCause(err)
}
