package apiv3

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/restproxy/backend"
)

const (
	aclTimeout   = 30 * time.Second
	maxBatchACLs = 10_000
)

// binding is an ACL, or a filter whose empty fields match everything.
type binding struct {
	ResourceType string `json:"resource_type" openapi:"required"`
	ResourceName string `json:"resource_name" openapi:"required"`
	PatternType  string `json:"pattern_type" openapi:"required"`
	Principal    string `json:"principal" openapi:"required"`
	Host         string `json:"host" openapi:"required"`
	Operation    string `json:"operation" openapi:"required"`
	Permission   string `json:"permission" openapi:"required"`
}

type aclData struct {
	resource
	binding
}

type aclBatch struct {
	Data []binding `json:"data" openapi:"required" member:"content"`
}

type deletedACLs struct {
	Data []aclData `json:"data" openapi:"required"`
}

func addACLs(t *table) {
	var filter []httpd.Param
	for _, name := range []string{"resource_type", "resource_name", "pattern_type", "principal", "host", "operation", "permission"} {
		filter = append(filter, httpd.Param{Name: name, Type: "string", Description: "Selects the ACLs with this value."})
	}
	t.add("GET /acls", "Search ACLs.", nil, list[aclData]{}, call.listACLs).Params = filter
	remove := t.add("DELETE /acls", "Delete the ACLs that match. resource_type, pattern_type, operation and permission are required, and may be ANY.",
		nil, deletedACLs{}, call.deleteACLs)
	remove.Params = filter
	remove.Change = "DeleteAcls"
	create := t.add("POST /acls", "Create an ACL.", binding{}, nil, call.createACL)
	create.Status = 201
	create.Change = "CreateAcls"
	t.add("POST /acls:batch", "Create several ACLs.", aclBatch{}, nil, call.createACLBatch).Change = "CreateAcls"
}

// filter checks the enumerations of b, which may be in any case. An empty one has the value fallback.
func (b binding) filter(fallback string) (f client.ACLFilter, err error) {
	checked := func(field string, names adminconn.Enumeration, value string) string {
		name := strings.ToUpper(cmp.Or(value, fallback))
		if names.Code(name) == 0 && err == nil {
			err = httpd.Errorf(400, "%s must be one of %s.", field, strings.Join(names[1:], ", "))
		}
		return name
	}
	f.ResourceType = checked("resource_type", adminconn.ResourceTypes(), b.ResourceType)
	f.PatternType = checked("pattern_type", adminconn.PatternTypes(), b.PatternType)
	f.Operation = checked("operation", adminconn.Operations(), b.Operation)
	f.Permission = checked("permission", adminconn.Permissions(), b.Permission)
	f.ResourceName = ptr.OrNil(b.ResourceName)
	f.Principal = ptr.OrNil(b.Principal)
	f.Host = ptr.OrNil(b.Host)
	return f, err
}

func (c call) queryBinding() binding {
	return binding{
		ResourceType: c.Query("resource_type"),
		ResourceName: c.Query("resource_name"),
		PatternType:  c.Query("pattern_type"),
		Principal:    c.Query("principal"),
		Host:         c.Query("host"),
		Operation:    c.Query("operation"),
		Permission:   c.Query("permission"),
	}
}

// aclURL returns the search for an ACL or a filter. It is an ACL's only identifier, so its order and
// escapes are those of Confluent's proxy.
func (c call) aclURL(b binding) string {
	query := strings.Join([]string{
		"resource_type=" + strings.ToUpper(cmp.Or(b.ResourceType, "ANY")),
		"resource_name=" + url.QueryEscape(b.ResourceName),
		"pattern_type=" + strings.ToUpper(cmp.Or(b.PatternType, "ANY")),
		"principal=" + url.QueryEscape(b.Principal),
		"host=" + url.QueryEscape(b.Host),
		"operation=" + strings.ToUpper(cmp.Or(b.Operation, "ANY")),
		"permission=" + strings.ToUpper(cmp.Or(b.Permission, "ANY")),
	}, "&")
	return c.root().part("acls").url + "?" + strings.ReplaceAll(query, "%2A", "*")
}

func (c call) aclData(a client.ACL) aclData {
	b := binding(a)
	return aclData{resource: c.resource("KafkaAcl", place{url: c.aclURL(b)}), binding: b}
}

func aclError(err error) error {
	if errors.Is(err, kerr.SecurityDisabled) {
		return httpd.Errorf(backend.CodeKafkaRefused, "The cluster has no authorizer.")
	}
	return adminops.FirstCause(err)
}

func (c call) listACLs() (any, error) {
	f, err := c.queryBinding().filter("ANY")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Context(), aclTimeout)
	defer cancel()
	acls, err := c.Admin.DescribeACLs(ctx, f)
	var found []aclData
	for _, a := range acls {
		found = append(found, c.aclData(a))
	}
	sorting.SortFunc(found, func(a, b aclData) int { return cmp.Compare(a.Metadata.Self, b.Metadata.Self) })
	result := listOf(c, "KafkaAcl", found)
	result.Metadata.Self = c.aclURL(c.queryBinding())
	return result, aclError(err)
}

func (c call) deleteACLs() (any, error) {
	f, err := c.queryBinding().filter("")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Context(), aclTimeout)
	defer cancel()
	acls, err := c.Admin.DeleteACLs(ctx, f)
	c.SetDetail("acls", adminops.SummarizeACLs(acls))
	deleted := deletedACLs{Data: []aclData{}}
	for _, a := range acls {
		deleted.Data = append(deleted.Data, c.aclData(a))
	}
	return deleted, aclError(err)
}

func (c call) createACL() (any, error) {
	var b binding
	err := backend.ReadJSON(c.Request, &b)
	if err == nil {
		err = c.createACLs([]binding{b})
	}
	if err == nil {
		b.Host = acl.PortableHost(b.Host)
		c.SetHeader("Location", c.aclURL(b))
	}
	return nil, err
}

func (c call) createACLBatch() (any, error) {
	var batch aclBatch
	if err := backend.ReadJSON(c.Request, &batch); err != nil {
		return nil, err
	}
	if len(batch.Data) == 0 || len(batch.Data) > maxBatchACLs {
		return nil, httpd.Errorf(400, "data must have 1 to %d ACLs.", maxBatchACLs)
	}
	return nil, c.createACLs(batch.Data)
}

// createACLs sends nothing if one of the bindings is incomplete or can never match.
func (c call) createACLs(bindings []binding) error {
	var acls []client.ACL
	for _, b := range bindings {
		f, err := b.filter("")
		if err != nil {
			return err
		}
		if slices.Contains([]string{f.ResourceType, f.PatternType, f.Operation, f.Permission}, "ANY") || f.PatternType == "MATCH" ||
			b.ResourceName == "" || b.Principal == "" || b.Host == "" {
			return httpd.Errorf(400, "An ACL needs resource_name, principal and host, and cannot have the values ANY and MATCH.")
		}
		entry := client.ACL{
			ResourceType: f.ResourceType, ResourceName: b.ResourceName, PatternType: f.PatternType,
			Principal: b.Principal, Host: acl.PortableHost(b.Host), Operation: f.Operation, Permission: f.Permission,
		}
		if err := adminops.CheckNewACL(entry); err != nil {
			return httpd.Errorf(400, "%v", err)
		}
		acls = append(acls, entry)
	}
	ctx, cancel := context.WithTimeout(c.Context(), aclTimeout)
	defer cancel()
	c.SetDetail("acls", adminops.SummarizeACLs(acls))
	return aclError(c.Admin.CreateACLs(ctx, acls...))
}
