package httpd

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// checkBrowser keeps web pages out unless their origin is allowed, and serves CORS. It reports
// whether it has responded.
func (s *Server) checkBrowser(r *Request) (done bool) {
	if (s.loopback || s.config.AlwaysCheckHost) && !s.isOwnHost(r.Host) {
		r.respond(nil, Errorf(403, "The host name %q is not known to this listener; use its address, or set host.name.", r.Host))
		return true
	}
	origin := r.Header.Get("Origin")
	if origin == "" || s.isOwnOrigin(origin, r.Host) {
		return false
	}
	header := r.writer.Header()
	header.Set("Vary", "Origin")
	if !slices.Contains(s.config.AllowedOrigins, origin) && !slices.Contains(s.config.AllowedOrigins, "*") {
		r.respond(nil, Errorf(403, "The origin %q is not in access.control.allow.origin.", origin))
		return true
	}
	header.Set("Access-Control-Allow-Origin", origin)
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	header.Set("Access-Control-Allow-Methods", s.config.AllowedMethods)
	header.Set("Access-Control-Allow-Headers", s.config.AllowedHeaders)
	header.Set("Access-Control-Max-Age", "1800")
	r.send(http.StatusNoContent, "", nil)
	return true
}

// isOwnOrigin reports whether a page was served by this service. Under the name of a proxy, only
// the proxy's scheme counts, because anybody on the network can forge its pages over plain HTTP.
func (s *Server) isOwnOrigin(origin, host string) bool {
	_, public, ok := strings.Cut(s.config.PublicOrigin, "://")
	// A proxy may send its name without its port, and the default port then belongs to another server.
	if ok && (strings.HasSuffix(origin, "://"+public) || strings.HasSuffix(origin, "://"+hostOf(public))) {
		return origin == s.config.PublicOrigin
	}
	return origin == "http://"+host || origin == "https://"+host
}

// isOwnHost reports whether a Host header cannot come from a name that somebody else resolves.
func (s *Server) isOwnHost(hostPort string) bool {
	host := hostOf(hostPort)
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return true
	}
	_, public, _ := strings.Cut(s.config.PublicOrigin, "://")
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, s.config.HostName) || strings.EqualFold(host, hostOf(public)) ||
		slices.ContainsFunc(s.config.Listeners, func(l Listener) bool { return strings.EqualFold(host, hostOf(l.Address)) })
}

func hostOf(hostPort string) string {
	if host, _, err := net.SplitHostPort(hostPort); err == nil {
		return host
	}
	return strings.Trim(hostPort, "[]")
}
