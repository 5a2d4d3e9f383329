package client

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

// ACL allows or denies an operation on a pattern of resources (AclBinding). The enumerations
// hold the names of Java's constants. A value that this client does not know is read as UNKNOWN.
type ACL struct {
	ResourceType string // TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN or USER
	ResourceName string // "*" stands for all; the cluster's name is "kafka-cluster"
	PatternType  string // LITERAL or PREFIXED
	Principal    string // such as "User:alice"
	Host         string // "*" stands for all
	Operation    string // such as READ, DESCRIBE_CONFIGS or ALL
	Permission   string // ALLOW or DENY
}

// String is the Resource of a ResourceError about acl.
func (acl ACL) String() string {
	return fmt.Sprintf("ACL %s %q from %q to %s %s %s %q",
		acl.Permission, acl.Principal, acl.Host, acl.Operation, acl.PatternType, acl.ResourceType, acl.ResourceName)
}

// ACLFilter selects the ACLs that match all of its fields (AclBindingFilter). A nil pointer and
// the name ANY match every value. "*" and ALL match only themselves.
type ACLFilter struct {
	ResourceType string
	ResourceName *string
	// PatternType may also be MATCH, which selects the literal, prefixed and wildcard patterns
	// that apply to ResourceName.
	PatternType string
	Principal   *string
	Host        *string
	Operation   string
	Permission  string
}

// Filter returns the filter that selects exactly this ACL.
func (acl ACL) Filter() ACLFilter {
	return ACLFilter{
		ResourceType: acl.ResourceType, ResourceName: &acl.ResourceName, PatternType: acl.PatternType,
		Principal: &acl.Principal, Host: &acl.Host, Operation: acl.Operation, Permission: acl.Permission,
	}
}

// encode rejects unknown names, because Apache Kafka closes the connection on their code.
func (f ACLFilter) encode() (kmsg.DeleteACLsRequestFilter, error) {
	var err error
	code := func(field string, names adminconn.Enumeration, name string) int8 {
		code := names.Code(name)
		if code == 0 && err == nil {
			err = &adminconn.Error{Err: kerr.InvalidRequest, Message: fmt.Sprintf("%s is %q, which is not one of %v.", field, name, names[1:])}
		}
		return code
	}
	encoded := kmsg.DeleteACLsRequestFilter{
		ResourceType:        kmsg.ACLResourceType(code("ResourceType", adminconn.ResourceTypes(), f.ResourceType)),
		ResourceName:        f.ResourceName,
		ResourcePatternType: kmsg.ACLResourcePatternType(code("PatternType", adminconn.PatternTypes(), f.PatternType)),
		Principal:           f.Principal,
		Host:                f.Host,
		Operation:           kmsg.ACLOperation(code("Operation", adminconn.Operations(), f.Operation)),
		PermissionType:      kmsg.ACLPermissionType(code("Permission", adminconn.Permissions(), f.Permission)),
	}
	return encoded, err
}

func decodeACL(m kmsg.DeleteACLsResponseResultMatchingACL) ACL {
	return ACL{
		ResourceType: adminconn.ResourceTypes().Name(int8(m.ResourceType)),
		ResourceName: m.ResourceName,
		PatternType:  adminconn.PatternTypes().Name(int8(m.ResourcePatternType)),
		Principal:    m.Principal,
		Host:         m.Host,
		Operation:    adminconn.Operations().Name(int8(m.Operation)),
		Permission:   adminconn.Permissions().Name(int8(m.PermissionType)),
	}
}

// CreateACLs creates ACLs (createAcls). Each succeeds or fails alone, and one that exists
// succeeds. A cluster without an authorizer fails all ACL calls with SECURITY_DISABLED.
func (a *Admin) CreateACLs(ctx context.Context, acls ...ACL) error {
	return a.callAnyEndpoint(ctx, "createAcls", func(ctx context.Context) error {
		var failed refusals
		var sent []ACL
		request := kmsg.NewPtrCreateACLsRequest()
		for _, acl := range acls {
			f, err := acl.Filter().encode()
			if err != nil {
				failed.add(acl.String(), err, "")
				continue
			}
			sent = append(sent, acl)
			request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: f.ResourceType, ResourceName: acl.ResourceName, ResourcePatternType: f.ResourcePatternType,
				Principal: acl.Principal, Host: acl.Host, Operation: f.Operation, PermissionType: f.PermissionType,
			})
		}
		if len(sent) == 0 {
			return failed.join()
		}
		response, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		for i, acl := range sent {
			if i >= len(response.Results) {
				failed.add(acl.String(), errOmitted, "")
			} else if r := response.Results[i]; r.ErrorCode != 0 {
				failed.addCode(acl.String(), r.ErrorCode, r.ErrorMessage)
			}
		}
		return failed.join()
	})
}

// DescribeACLs returns the ACLs that a filter selects, in the broker's order (describeAcls).
// An empty enumeration stands for ANY, so the zero filter selects all ACLs.
func (a *Admin) DescribeACLs(ctx context.Context, filter ACLFilter) (acls []ACL, err error) {
	const resource = "ACL filter"
	for _, name := range []*string{&filter.ResourceType, &filter.PatternType, &filter.Operation, &filter.Permission} {
		*name = cmp.Or(*name, "ANY")
	}
	f, err := filter.encode()
	if err != nil {
		return nil, refusal(resource, err, "")
	}
	err = a.callAnyEndpoint(ctx, "describeAcls", func(ctx context.Context) error {
		request := kmsg.DescribeACLsRequest{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		}
		response, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		for _, r := range response.Resources {
			for _, entry := range r.ACLs {
				acls = append(acls, decodeACL(kmsg.DeleteACLsResponseResultMatchingACL{
					ResourceType: r.ResourceType, ResourceName: r.ResourceName, ResourcePatternType: r.ResourcePatternType,
					Principal: entry.Principal, Host: entry.Host, Operation: entry.Operation, PermissionType: entry.PermissionType,
				}))
			}
		}
		return refusal(resource, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage), "")
	})
	return acls, err
}

// DeleteACLs deletes the ACLs that the filters select, and returns those of each filter in turn
// (deleteAcls). A filter with an empty enumeration fails with INVALID_REQUEST, so that the zero
// filter deletes nothing. A ResourceError names a filter by its index, as in "ACL filter 0".
func (a *Admin) DeleteACLs(ctx context.Context, filters ...ACLFilter) (deleted []ACL, err error) {
	err = a.callAnyEndpoint(ctx, "deleteAcls", func(ctx context.Context) error {
		var failed refusals
		var sent []string
		request := kmsg.NewPtrDeleteACLsRequest()
		for i, filter := range filters {
			resource := fmt.Sprint("ACL filter ", i)
			f, err := filter.encode()
			if err != nil {
				failed.add(resource, err, "")
				continue
			}
			sent = append(sent, resource)
			request.Filters = append(request.Filters, f)
		}
		if len(sent) == 0 {
			return failed.join()
		}
		response, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		for i, resource := range sent {
			if i >= len(response.Results) {
				failed.add(resource, errOmitted, "")
				continue
			}
			r := response.Results[i]
			failed.addCode(resource, r.ErrorCode, r.ErrorMessage)
			for _, m := range r.MatchingACLs {
				if m.ErrorCode == 0 {
					deleted = append(deleted, decodeACL(m))
				} else {
					failed.addCode(decodeACL(m).String(), m.ErrorCode, m.ErrorMessage)
				}
			}
		}
		return failed.join()
	})
	return deleted, err
}
