// Package access serves the console's pages about ACLs, SCRAM users and client quotas.
package access

import (
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Routes returns the routes below /api/acls, /api/users and /api/quotas. Lists take the parameters
// q (part of a name), offset and limit.
func Routes() []backend.Route {
	q := httpd.Param{Name: "q", Type: "string", Description: "Part of a name."}
	create := httpd.Param{Name: "create", Type: "boolean", Description: "Refuse the request if all that it names exists."}
	return []backend.Route{
		{Method: "GET", Path: "/api/acls", Summary: "List ACLs", Response: ACLList{}, Handle: listACLs,
			Params: backend.PageParams(q, httpd.Param{Name: "principal", Type: "string"}, httpd.Param{Name: "type", Type: "string", Description: "The resource type."})},
		{Method: "POST", Path: "/api/acls", Summary: "Create ACLs", Change: "CreateAcls", Body: []ACL{}, Handle: createACLs,
			Params: []httpd.Param{create}},
		{Method: "DELETE", Path: "/api/acls", Summary: "Delete exactly these ACLs", Change: "DeleteAcls", Body: []ACL{}, Handle: deleteACLs},
		{Method: "GET", Path: "/api/acls/operations", Summary: "List the operations of each type of resource", Response: map[string]Operations{}, Handle: listOperations},
		{Method: "GET", Path: "/api/users", Summary: "List SCRAM users", Response: backend.Paged[userRow]{}, Handle: listUsers,
			Params: backend.PageParams(q)},
		{Method: "PUT", Path: "/api/users", Summary: "Set a user's password", Change: "SetPassword", Body: Password{}, Handle: backend.WithBody(setPassword)},
		{Method: "DELETE", Path: "/api/users", Summary: "Delete the credentials of the user in the parameter name", Change: "DeleteUser", Handle: deleteUser,
			Params: []httpd.Param{{Name: "name", Type: "string", Required: true}}},
		{Method: "GET", Path: "/api/quotas", Summary: "List client quotas", Response: backend.Paged[quotaRow]{}, Handle: listQuotas,
			Params: backend.PageParams(q)},
		{Method: "PUT", Path: "/api/quotas", Summary: "Set or remove quotas of an entity", Change: "AlterClientQuotas", Body: Quota{}, Handle: backend.WithBody(setQuota),
			Params: []httpd.Param{create}},
	}
}

// matches reports whether one of the names contains the parameter q, in any case.
func matches(r *backend.Request, names ...string) bool {
	return strings.Contains(strings.ToLower(strings.Join(names, "\n")), strings.ToLower(r.Query("q")))
}
