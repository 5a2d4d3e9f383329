package httpd

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"barnabas/internal/base/posix"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/keystore"
)

// UsersFileKey names a file of users directly, in place of a JAAS file that names it.
const UsersFileKey = "authentication.users.file"

// Authentication decides who may use a service. The zero value lets everybody in.
type Authentication struct {
	// Method is the value of authentication.method.
	Method string
	// Users are those of HTTP Basic authentication, or nil.
	Users *Users
	// ByService is true if Service.Authenticate checks the credentials.
	ByService bool
	// MetricsUsers may request /metrics without the service's check. They are nil unless ByService is true.
	MetricsUsers *Users
	// OpenPaths need no credentials. One that ends in /* stands for all paths below it.
	OpenPaths []string
}

// Required reports whether requests need credentials.
func (a Authentication) Required() bool { return a.Users != nil || a.ByService }

// File returns the users that come from a file, or nil.
func (a Authentication) File() *Users { return cmp.Or(a.Users, a.MetricsUsers) }

// IsOpen reports whether the path of a URL needs no credentials.
func (a Authentication) IsOpen(u *url.URL) bool {
	if !a.Required() {
		return true
	}
	// An escaped slash is part of a name, as it is for the routes.
	segments := strings.Split(u.EscapedPath(), "/")
	for i, segment := range segments {
		name, _ := url.PathUnescape(segment) // EscapedPath is valid
		segments[i] = strings.ReplaceAll(name, "/", "%2F")
	}
	path := strings.Join(segments, "/")
	return path == "/livez" || path == "/readyz" || slices.ContainsFunc(a.OpenPaths, func(open string) bool {
		parent, below := strings.CutSuffix(open, "/*")
		return path == parent || (below && strings.HasPrefix(path, parent+"/"))
	})
}

// Challenge is the WWW-Authenticate header of a response with status 401.
const Challenge = `Basic realm="Barnabas", charset="UTF-8"`

// ReadAuthentication reads the authentication.* keys. serviceMethods, unless empty, are the values
// of authentication.method that leave the check to the service.
func ReadAuthentication(s *Settings, serviceMethods ...string) (a Authentication) {
	methods := slices.DeleteFunc(append([]string{"NONE", "BASIC"}, serviceMethods...), func(m string) bool { return m == "" })
	a.Method = s.Choice("authentication.method", methods...)
	switch a.Method {
	case "NONE":
		// A warning is too little for a service that its operator believes to be protected.
		s.Refuse(UsersFileKey, "it needs authentication.method=BASIC")
		return a
	case "BASIC":
		roles := s.List("authentication.roles", "**")
		path, err := UsersFile(s, s.Text("authentication.realm", ""))
		if err == nil {
			a.Users, err = ReadUsers(path, roles)
		}
		if err == nil {
			err = a.Users.LimitToMetrics(s)
		}
		if err != nil {
			s.Fail(fmt.Errorf("authentication.method=BASIC: %w", err))
		}
	default:
		a.ByService = true
		a.MetricsUsers = readMetricsUsers(s)
		s.Refuse("authentication.roles", "it needs authentication.method=BASIC", "**")
	}
	a.OpenPaths = s.List("authentication.skip.paths", "")
	return a
}

// UsersFile returns the path in UsersFileKey, or else that in a section of the JAAS file.
func UsersFile(s *Settings, section string) (string, error) {
	if path := s.Text(UsersFileKey, ""); path != "" {
		return path, nil
	}
	path := s.Text("barnabas.jaas.file", jaasFileOfEnvironment())
	if path == "" || section == "" {
		return "", errors.New("set " + UsersFileKey + ", or name a JAAS file (barnabas.jaas.file) and its section (authentication.realm)")
	}
	text, err := keystore.ReadFile(path)
	if err != nil {
		return "", err
	}
	sections, err := jaas.ParseFile(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	modules := sections[section]
	if len(modules) != 1 || !strings.HasSuffix(modules[0].Class, ".PropertyFileLoginModule") || modules[0].Options["file"] == "" {
		return "", fmt.Errorf("%s: the section %s must have exactly one module, a PropertyFileLoginModule with the option file", path, section)
	}
	return modules[0].Options["file"], nil
}

// jaasFileOfEnvironment returns the JAAS file that the start scripts would pass to a JVM, or "".
func jaasFileOfEnvironment() string {
	for _, name := range []string{"SCHEMA_REGISTRY_OPTS", "KAFKAREST_OPTS", "KAFKA_OPTS"} {
		for _, option := range slices.Backward(strings.Fields(os.Getenv(name))) {
			if path, ok := strings.CutPrefix(option, "-Djava.security.auth.login.config="); ok {
				return posix.PathOfURL(strings.TrimPrefix(strings.Trim(path, `="'`), "file:"))
			}
		}
	}
	return ""
}

// authenticate checks a request's credentials, before its body is read.
func (s *Server) authenticate(r *Request) error {
	a := s.config.Authentication
	switch {
	case r.route != nil && r.route.Open, a.IsOpen(r.URL):
		return nil
	case a.MetricsUsers != nil && r.URL.EscapedPath() == metricsPath && a.MetricsUsers.Check(r.Request) == nil:
		return nil
	case a.ByService:
		return s.service.Authenticate(r)
	}
	return a.Users.Authenticate(r)
}
