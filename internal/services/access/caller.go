package access

import (
	"context"
	"net/url"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/security"
	"barnabas/internal/security/acl"
)

// CodeForbidden is the error code for a missing right, as in Confluent's services.
const CodeForbidden = 40301

// Caller is the user of one request. A nil Caller is that of a service without Kafka's logins, and may do everything.
type Caller struct {
	watcher       *Watcher
	client        security.Client
	administrator bool
	// onBehalfOf is a principal that must have each right too, or empty.
	onBehalfOf string
}

// CallerOf returns the Caller that Gate.Authenticate has given a request, or nil.
func CallerOf(r *httpd.Request) *Caller {
	caller, _ := r.Caller.(*Caller)
	return caller
}

// limitTo reads the header OnBehalfOf.
func (c *Caller) limitTo(r *httpd.Request) error {
	values := r.Header[OnBehalfOf]
	if len(values) == 0 {
		return nil
	}
	name, err := url.PathUnescape(values[0])
	if err != nil || len(values) > 1 || !isUsable(name) {
		return httpd.Errorf(400, "The header %s must appear once, with the name of a user in percent-encoding.", OnBehalfOf)
	}
	c.onBehalfOf = userType + name
	r.Author.OnBehalfOf = c.onBehalfOf
	return nil
}

// IsAdministrator reports whether the caller may do everything.
func (c *Caller) IsAdministrator() bool { return c == nil || (c.administrator && c.onBehalfOf == "") }

// User returns the name of the user who has logged in, without the principal's type.
func (c *Caller) User() string {
	if c == nil {
		return ""
	}
	return strings.TrimPrefix(c.client.Principal, userType)
}

// Rights returns the caller's rights by the current rules.
func (c *Caller) Rights() Rights {
	if c.IsAdministrator() {
		return Rights{}
	}
	return Rights{caller: c, rules: c.watcher.Rules()}
}

// Require returns nil if check accepts the caller's rights. Before it returns check's error, it reads the
// ACLs again and repeats the check.
func (c *Caller) Require(ctx context.Context, check func(Rights) error) error {
	rights := c.Rights()
	err := check(rights)
	if err == nil || c.IsAdministrator() {
		return err
	}
	if latest := c.watcher.Refresh(ctx); latest != rights.rules {
		return check(Rights{caller: c, rules: latest})
	}
	return err
}

// Rights are those of a caller by the rules of one moment. The zero value is an administrator's.
type Rights struct {
	caller *Caller
	rules  *Rules
}

// IsAdministrator reports whether everything is allowed.
func (r Rights) IsAdministrator() bool { return r.caller == nil }

// Has reports whether the caller has a right.
func (r Rights) Has(right Right) bool { return r.has(right, (*Rules).Allows) }

// HasWithin reports whether the caller has a right on some resource whose name begins with that of the right.
func (r Rights) HasWithin(right Right) bool { return r.has(right, (*Rules).AllowsWithin) }

func (r Rights) has(right Right, allows func(*Rules, security.Client, Right) bool) bool {
	c := r.caller
	if c == nil {
		return true
	}
	if !c.administrator && !allows(r.rules, c.client, right) {
		return false
	}
	return c.onBehalfOf == "" || allows(r.rules, c.represented(), right)
}

// IsDenied reports whether an ACL explicitly denies the caller a right.
func (r Rights) IsDenied(right Right) bool {
	c := r.caller
	if c == nil {
		return false
	}
	if !c.administrator && r.rules.Denies(c.client, right) {
		return true
	}
	return c.onBehalfOf != "" && r.rules.Denies(c.represented(), right)
}

// Naming is Rules.Naming.
func (r Rights) Naming(topic string) acl.Naming { return r.rules.Naming(topic) }

// Principal returns the principal to name in a refusal. It is empty for an administrator.
func (r Rights) Principal() string {
	switch {
	case r.caller == nil:
		return ""
	case r.caller.onBehalfOf != "":
		return r.caller.onBehalfOf
	}
	return r.caller.client.Principal
}

func (c *Caller) represented() security.Client {
	return security.Client{Principal: c.onBehalfOf, Address: c.client.Address}
}
