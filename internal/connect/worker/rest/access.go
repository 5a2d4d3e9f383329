package rest

import (
	"bytes"
	"net/http"
	"strings"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

const (
	// ownersPrefix precedes the path of a forwarded request that concerns an owner (invariant 5). A worker that does not
	// know owners would take its sender for an administrator. It has no such path, so it serves nothing.
	ownersPrefix = "/with-owners"
	// ownersHeader marks the responses of a worker that knows owners.
	ownersHeader = "Barnabas-Owners"
)

// audience says who may use a route.
type audience int

const (
	// administrators are callers with Alter on the cluster.
	administrators audience = iota
	// owners are all logins, each for its own connectors. Administrators own all.
	owners
	// anyLogin is for what concerns no connector.
	anyLogin
	// workers sign their requests in place of a login.
	workers
)

// admit refuses a caller who is not in the audience.
func (who audience) admit(r *httpd.Request) error {
	caller := access.CallerOf(r)
	if who != administrators || caller.IsAdministrator() {
		return nil
	}
	return httpd.Errorf(http.StatusForbidden, "User:%s needs ALTER on the cluster for this request. An administrator can grant it with barnabas acl create.", caller.User())
}

// Authenticate is httpd.Service.Authenticate. It needs Config.Gate.
func (a *API) Authenticate(r *httpd.Request) error {
	r.SetHeader(ownersHeader, "1")
	if err := a.Gate.Authenticate(r); err != nil {
		return err
	}
	switch {
	case r.Author.OnBehalfOf != "":
		return httpd.Errorf(http.StatusBadRequest, "Connect does not take the header %s. An administrator names an owner with the key %s.", access.OnBehalfOf, confine.OwnerKey)
	case r.URL.Path == "/metrics": // They name the connectors of all owners.
		return administrators.admit(r)
	}
	return nil
}

// Rewrite is httpd.Service.Rewrite. It removes the ownersPrefix if the worker knows owners.
func (a *API) Rewrite(r *http.Request) {
	if a.Gate != nil && strings.HasPrefix(r.URL.EscapedPath(), ownersPrefix+"/connectors") {
		r.URL.Path = strings.TrimPrefix(r.URL.Path, ownersPrefix)
		r.URL.RawPath = strings.TrimPrefix(r.URL.RawPath, ownersPrefix)
	}
}

// viewOf returns the worker as a request's caller sees it.
func (a *API) viewOf(r *httpd.Request) herder.Herder {
	caller := access.CallerOf(r)
	if caller.IsAdministrator() {
		return a.worker
	}
	return a.worker.As(caller.User())
}

// concernsOwner reports whether a request is a team's, or an administrator's for a connector that has or gets an owner.
func (a *API) concernsOwner(r *request) bool {
	caller := access.CallerOf(r.Request)
	if caller == nil {
		return false
	}
	if !caller.IsAdministrator() || bytes.Contains(r.body, []byte(`"`+confine.OwnerKey+`"`)) {
		return true
	}
	stored, err := r.herder.Connector(r.ctx, r.connector())
	return err == nil && confine.OwnerOf(stored.Config) != ""
}
