package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
)

// ChangesPerRequest is below the controller's limit of records for one request.
const ChangesPerRequest = 1000

// ACLChanges are ACLs to create and to delete.
type ACLChanges struct {
	Missing, Revoked []client.ACL
	// Subject names them in errors, as in "create SUBJECT".
	Subject string
	// BeforeCreate and AfterDelete, unless nil, get the ACLs of each request. Their errors are returned unchanged.
	BeforeCreate, AfterDelete func(context.Context, []client.ACL) error
}

// ACLs makes the changes in such an order that an interruption allows nothing that neither the old nor the new ACLs do.
func ACLs(ctx context.Context, admin *client.Admin, c ACLChanges) error {
	if err := c.create(ctx, admin, withPermission(c.Missing, "DENY")); err != nil {
		return err
	}
	if err := c.delete(ctx, admin, withPermission(c.Revoked, "ALLOW")); err != nil {
		return err
	}
	if err := c.create(ctx, admin, withPermission(c.Missing, "ALLOW")); err != nil {
		return err
	}
	return c.delete(ctx, admin, withPermission(c.Revoked, "DENY"))
}

func (c ACLChanges) create(ctx context.Context, admin *client.Admin, all []client.ACL) error {
	for acls := range slices.Chunk(all, ChangesPerRequest) {
		if c.BeforeCreate != nil {
			if err := c.BeforeCreate(ctx, acls); err != nil {
				return err
			}
		}
		if err := admin.CreateACLs(ctx, acls...); err != nil {
			return fmt.Errorf("create %s: %w", c.Subject, err)
		}
	}
	return nil
}

func (c ACLChanges) delete(ctx context.Context, admin *client.Admin, all []client.ACL) error {
	for acls := range slices.Chunk(all, ChangesPerRequest) {
		if _, err := admin.DeleteACLs(ctx, FiltersOf(acls)...); err != nil {
			return fmt.Errorf("delete %s: %w", c.Subject, err)
		}
		if c.AfterDelete != nil {
			if err := c.AfterDelete(ctx, acls); err != nil {
				return err
			}
		}
	}
	return nil
}

func withPermission(acls []client.ACL, permission string) []client.ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(acl client.ACL) bool { return acl.Permission != permission })
}

// FiltersOf returns the filters that match exactly some ACLs.
func FiltersOf(acls []client.ACL) []client.ACLFilter {
	filters := make([]client.ACLFilter, len(acls))
	for i, acl := range acls {
		filters[i] = acl.Filter()
	}
	return filters
}

// Covers reports whether an ACL is about a topic, by its name, a prefix or the wildcard.
func Covers(acl client.ACL, topic string) bool {
	if acl.ResourceType != "TOPIC" {
		return false
	}
	if acl.PatternType == "PREFIXED" {
		return strings.HasPrefix(topic, acl.ResourceName)
	}
	return acl.ResourceName == topic || acl.ResourceName == "*"
}

// Literal returns an ACL for exactly one topic, with the principal and the operation of another.
func Literal(acl client.ACL, topic string) client.ACL {
	acl.PatternType = "LITERAL"
	acl.ResourceName = topic
	return acl
}
