package adminhttp

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/httpd"
	"barnabas/internal/security/certs"
)

// Security is the TLS and the authentication of the listener. The zero value has neither.
type Security struct {
	tls            *tls.Config
	stores         *certs.HTTPS // nil without TLS
	authentication httpd.Authentication
}

// ReadSecurity reads a properties file with the ssl.* and authentication.* keys of the HTTP
// services. An empty path gives the zero value.
func ReadSecurity(path string, log *slog.Logger) (security Security, err error) {
	if path == "" {
		return security, nil
	}
	list, err := properties.Read(path)
	if err != nil {
		return security, err
	}
	s := httpd.NewSettings(properties.Map(list))
	if len(s.Peek("ssl.")) > 0 {
		security.stores = httpd.ReadTLS(s)
		security.tls = security.stores.Server()
	}
	security.authentication = httpd.ReadAuthentication(s, "")
	if security.tls == nil && !security.authentication.Required() {
		s.Fail(fmt.Errorf("%s sets neither ssl.keystore.location nor authentication.method", path))
	}
	return security, s.Finish(log)
}

// Stores returns the key store and the trust store, or nil without TLS.
func (s Security) Stores() *certs.HTTPS { return s.stores }

// UsesTLS reports whether the listener serves HTTPS.
func (s *Server) UsesTLS() bool { return s.options.Security.tls != nil }

// warnIfExposed logs it if other machines can use the listener without credentials, or send it
// passwords in clear text.
func (s Security) warnIfExposed(at netip.AddrPort, log *slog.Logger) {
	switch {
	case at.Addr().IsLoopback():
	case s.authentication.Required() && s.tls == nil:
		log.Warn("the admin listener receives passwords from other machines without TLS", "address", at)
	case !s.authentication.Required() && (s.tls == nil || s.tls.ClientAuth != tls.RequireAndVerifyClientCert):
		log.Warn("the admin listener is beyond loopback without authentication; see barnabas.admin.security.file", "address", at)
	}
}

// authenticated refuses requests without valid credentials, if any are required.
func (s *Server) authenticated(h http.Handler) http.Handler {
	a := s.options.Security.authentication
	if !a.Required() {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.IsOpen(r.URL) {
			if refusal := a.Users.Check(r); refusal != nil {
				w.Header().Set("WWW-Authenticate", httpd.Challenge)
				s.text(w, refusal.Status(), refusal.Message+"\n")
				return
			}
		}
		h.ServeHTTP(w, r)
	})
}

// limitDebugging applies Options.LocalDebug. It looks at the address that was dialed and not at the
// peer's, because the proxy of a service mesh forwards other hosts' requests from a loopback address.
func (s *Server) limitDebugging(h http.Handler) http.Handler {
	if !s.options.LocalDebug {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isChange := r.Method != http.MethodGet && r.Method != http.MethodHead
		isProfile := strings.HasPrefix(r.URL.Path, "/debug/")
		dialed, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr) // the listener has only TCP
		if (isChange || isProfile) && !dialed.AddrPort().Addr().IsLoopback() {
			s.text(w, http.StatusForbidden, "barnabas.admin.remote.debug.enable is false, so changes and profiles are served only at 127.0.0.1; "+
				"on Kubernetes, use kubectl port-forward\n")
			return
		}
		h.ServeHTTP(w, r)
	})
}
