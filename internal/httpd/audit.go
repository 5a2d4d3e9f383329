package httpd

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"

	"barnabas/internal/base/phrase"
	"barnabas/internal/security/auditline"
)

// userType begins the principal of a user.
const userType = "User:"

// SetDetail adds a parameter to the request's line in the audit log, unless it is empty. It must not be a
// secret or the content of a record.
func (r *Request) SetDetail(name, value string) {
	if value == "" {
		return
	}
	if r.details == nil {
		r.details = map[string]any{}
	}
	r.details[name] = phrase.Shorten(value, auditline.MaxText)
}

// audit writes the line of a request that has changed something or failed to.
func (s *Server) audit(r *Request, path string) {
	if !r.IsChange() || r.DryRun {
		return
	}
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // a listener has only TCP
	err := auditline.Log(r.Context(), s.log, s.service.Name, auditline.Event{
		Kind:       auditline.Change,
		Principal:  cmp.Or(r.Author.Principal, r.certifiedPrincipal()),
		OnBehalfOf: r.Author.OnBehalfOf, Address: peer.Addr(), Forwarded: r.Author.Forwarded,
		Request: r.route.Change, Resource: cmp.Or(r.Resource, path), Details: r.details, Error: r.describeFailure(),
	})
	if err != nil {
		s.log.Error("a change is missing from the audit log", "request", r.route.Change, "error", err)
	}
}

// certifiedPrincipal returns the subject of a verified client certificate, or "".
func (r *Request) certifiedPrincipal() string {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return ""
	}
	return userType + r.TLS.VerifiedChains[0][0].Subject.String()
}

// describeFailure is such as "40301 Forbidden", or empty after a success. It leaves out the error's message,
// which may quote a password or a record from the request.
func (r *Request) describeFailure() string {
	failure := Error{Code: cmp.Or(r.failure, r.sent)}
	if failure.Status() < http.StatusBadRequest {
		return ""
	}
	return fmt.Sprintf("%d %s", failure.Code, cmp.Or(http.StatusText(failure.Status()), "Client Closed Request"))
}
