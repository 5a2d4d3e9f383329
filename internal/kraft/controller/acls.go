package controller

import (
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxListedACLs bounds the ACLs in a DeleteAcls response, which lists an ACL once for each
// filter that matches it.
const maxListedACLs = 10 * maxRecords

// StoredACL returns the ACL of a metadata record.
func StoredACL(r *metarec.AccessControlEntryRecord) acl.Stored {
	return acl.Stored{ID: r.ID,
		Resource: kmsg.ACLResourceType(r.ResourceType), Name: r.ResourceName, Pattern: kmsg.ACLResourcePatternType(r.PatternType),
		Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), Permission: kmsg.ACLPermissionType(r.PermissionType)}
}

// aclIndex returns the ACLs of the pending image. It is built on first use, and the two
// operations of this file keep it current.
func (a *active) aclIndex() *acl.Index {
	if a.acls == nil {
		all := make([]acl.Stored, 0, immut.Len(a.image.ACLs))
		for r := range immut.Values(a.image.ACLs) {
			all = append(all, StoredACL(r))
		}
		a.acls = new(acl.Index).With(nil, all)
	}
	return a.acls
}

// CreateACLs serves CreateAcls v1-v3. An ACL that exists already succeeds without a record.
// The caller has authorized the request.
func (c *Controller) CreateACLs(ctx Context, req *kmsg.CreateACLsRequest, done func(*kmsg.CreateACLsResponse)) {
	c.submit(operation{
		name: "create ACLs",
		decide: func(a *active) (decision, *refusal) {
			resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
			resp.Results = make([]kmsg.CreateACLsResponseResult, len(req.Creations))
			added, refused := a.newACLs(req.Creations, resp.Results)
			if refused != nil {
				return decision{}, refused
			}
			d := decision{growing: true}
			for _, s := range added {
				d.records = append(d.records, &metarec.AccessControlEntryRecord{
					ID: s.ID, ResourceType: int8(s.Resource), ResourceName: s.Name, PatternType: int8(s.Pattern),
					Principal: s.Principal, Host: s.Host, Operation: int8(s.Operation), PermissionType: int8(s.Permission),
				})
			}
			d.applied = func(a *active, _ kafka.Offset) { a.acls = a.aclIndex().With(nil, added) }
			d.answer = func() {
				c.logACLs(&ctx, "ACL created", added)
				done(resp)
			}
			return d, nil
		},
		refuse: func(r refusal) { done(CreateACLsError(req, r.code, r.text())) },
	})
}

// newACLs fills in the result of each creation, and returns the ACLs that need a record.
func (a *active) newACLs(creations []kmsg.CreateACLsRequestCreation, results []kmsg.CreateACLsResponseResult) ([]acl.Stored, *refusal) {
	var added []acl.Stored
	seen := map[acl.ACL]bool{}
	for i, c := range creations {
		wanted := acl.ACL{
			Resource: c.ResourceType, Name: c.ResourceName, Pattern: c.ResourcePatternType,
			Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType,
		}
		if r := checkACL(wanted, a.version); r != nil {
			results[i].ErrorCode = int16(r.code)
			results[i].ErrorMessage = r.text()
			continue
		}
		results[i].ErrorMessage = new("")
		if seen[wanted] || len(a.aclIndex().Find(acl.Exactly(wanted))) > 0 {
			continue
		}
		if len(added) == maxRecords {
			return nil, tooManyRecords()
		}
		id, err := kafka.RandomUUID(a.o.Entropy)
		if err != nil {
			return nil, refuse(kafka.ErrUnknownServerError, "%v", err)
		}
		seen[wanted] = true
		added = append(added, acl.Stored{ID: id, ACL: wanted})
	}
	return added, nil
}

// maxACLField is the longest string that Apache Kafka reads from a metadata record.
const maxACLField = 1<<15 - 1

func checkACL(a acl.ACL, version kafka.MetadataVersion) *refusal {
	invalid := func(format string, args ...any) *refusal { return refuse(kafka.ErrInvalidRequest, format, args...) }
	switch {
	case a.Resource == kmsg.ACLResourceTypeCluster && a.Name != security.ClusterName:
		return invalid("The only valid name for the CLUSTER resource is %s", security.ClusterName)
	case a.Name == "":
		return invalid("Invalid empty resource name")
	case a.Resource < kmsg.ACLResourceTypeTopic || a.Resource > kmsg.ACLResourceTypeUser:
		return invalid("Invalid resourceType %s", a.Resource)
	case a.Pattern != kmsg.ACLResourcePatternTypeLiteral && a.Pattern != kmsg.ACLResourcePatternTypePrefixed:
		return invalid("Invalid patternType %s", a.Pattern)
	case a.Operation < kmsg.ACLOperationAll || a.Operation > acl.OperationTwoPhaseCommit:
		return invalid("Invalid operation %s", acl.OperationName(a.Operation))
	case a.Permission != kmsg.ACLPermissionTypeAllow && a.Permission != kmsg.ACLPermissionTypeDeny:
		return invalid("Invalid permissionType %s", a.Permission)
	case max(len(a.Name), len(a.Principal), len(a.Host)) > maxACLField:
		return invalid("The resource name, principal and host of an ACL are limited to %d bytes each.", maxACLField)
	case !strings.Contains(a.Principal, ":"):
		return invalid("Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", a.Principal)
	case a.Host == "":
		return invalid("Host pattern cannot be null or empty")
	case !strings.Contains(a.Host, "/"):
		return nil
	case version < kafka.MetadataVersionCIDR:
		return refuse(kafka.ErrUnsupportedVersion, "CIDR-based ACL host patterns require metadata version %v or higher.", kafka.MetadataVersionCIDR)
	}
	if _, err := acl.ParseCIDR(a.Host); err != nil {
		return invalid("Invalid CIDR notation '%s': %v", a.Host, err)
	}
	return nil
}

// CreateACLsError fails every creation of a request.
func CreateACLsError(req *kmsg.CreateACLsRequest, code kafka.ErrorCode, text *string) *kmsg.CreateACLsResponse {
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	for range req.Creations {
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: int16(code), ErrorMessage: text})
	}
	return resp
}

// DeleteACLs serves DeleteAcls v1-v3. Each filter is evaluated against the ACLs as they were
// before the request. The caller has authorized the request.
func (c *Controller) DeleteACLs(ctx Context, req *kmsg.DeleteACLsRequest, done func(*kmsg.DeleteACLsResponse)) {
	c.submit(operation{
		name: "delete ACLs",
		decide: func(a *active) (decision, *refusal) {
			resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
			resp.Results = make([]kmsg.DeleteACLsResponseResult, len(req.Filters))
			removed, refused := a.matchACLs(req.Filters, resp.Results)
			if refused != nil {
				return decision{}, refused
			}
			var d decision
			for _, s := range removed {
				d.records = append(d.records, &metarec.RemoveAccessControlEntryRecord{ID: s.ID})
			}
			d.applied = func(a *active, _ kafka.Offset) { a.acls = a.aclIndex().With(removed, nil) }
			d.answer = func() {
				c.logACLs(&ctx, "ACL deleted", removed)
				done(resp)
			}
			return d, nil
		},
		refuse: func(r refusal) { done(DeleteACLsError(req, r.code, r.text())) },
	})
}

// matchACLs fills in the result of each filter, and returns each matching ACL once.
func (a *active) matchACLs(filters []kmsg.DeleteACLsRequestFilter, results []kmsg.DeleteACLsResponseResult) ([]acl.Stored, *refusal) {
	if len(filters) > maxRecords {
		return nil, refuse(kafka.ErrInvalidRequest, "Cannot evaluate more than %d filters in a single delete operation.", maxRecords)
	}
	var removed []acl.Stored
	seen := map[kafka.UUID]bool{}
	listed := 0
	for i, f := range filters {
		filter := acl.Filter{
			Resource: f.ResourceType, Name: f.ResourceName, Pattern: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType,
		}
		if err := filter.Check(); err != nil {
			results[i].ErrorCode = int16(kafka.ErrInvalidRequest)
			results[i].ErrorMessage = new(err.Error())
			continue
		}
		for _, s := range a.aclIndex().Find(filter) {
			if !seen[s.ID] {
				seen[s.ID] = true
				removed = append(removed, s)
			}
			listed++
			if len(removed) > maxRecords || listed > maxListedACLs {
				return nil, refuse(kafka.ErrInvalidRequest, "Cannot remove more than %d acls in a single delete operation.", maxRecords)
			}
			results[i].MatchingACLs = append(results[i].MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ResourceType: s.Resource, ResourceName: s.Name, ResourcePatternType: s.Pattern,
				Principal: s.Principal, Host: s.Host, Operation: s.Operation, PermissionType: s.Permission,
			})
		}
	}
	return removed, nil
}

// DeleteACLsError fails every filter of a request.
func DeleteACLsError(req *kmsg.DeleteACLsRequest, code kafka.ErrorCode, text *string) *kmsg.DeleteACLsResponse {
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	for range req.Filters {
		resp.Results = append(resp.Results, kmsg.DeleteACLsResponseResult{ErrorCode: int16(code), ErrorMessage: text})
	}
	return resp
}

// maxLoggedACLs bounds the lines for one request. The metadata log has every change.
const maxLoggedACLs = 100

func (c *Controller) logACLs(ctx *Context, message string, changed []acl.Stored) {
	for i, s := range changed {
		if i == maxLoggedACLs {
			c.o.Logger.Info(message, "more", len(changed)-i, "principal", ctx.Principal, "client_id", ctx.ClientID)
			return
		}
		c.o.Logger.Info(message, "acl", s.String(), "principal", ctx.Principal, "client_id", ctx.ClientID)
	}
}
