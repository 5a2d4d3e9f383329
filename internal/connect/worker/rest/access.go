package rest

import (
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

// Authenticate is httpd.Service.Authenticate. It needs Config.Gate.
func (a *API) Authenticate(r *httpd.Request) error {
	if err := a.Gate.Authenticate(r); err != nil {
		return err
	}
	return requireAdministrator(r)
}

func requireAdministrator(r *httpd.Request) error {
	caller := access.CallerOf(r)
	if caller.IsAdministrator() {
		return nil
	}
	return httpd.Errorf(403, "User:%s needs ALTER on the cluster for this request. An administrator can grant it with: barnabas acl create USER --allow alter --cluster", caller.User())
}
