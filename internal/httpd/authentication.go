package httpd

import (
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/properties"
	"barnabas/internal/base/textfile"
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
	// OpenPaths need no credentials. One that ends in /* stands for all paths below it.
	OpenPaths []string
}

// Required reports whether requests need credentials.
func (a Authentication) Required() bool { return a.Users != nil || a.ByService }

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

// Users is the content of a file of users. It is immutable.
type Users struct{ byName map[string]user }

type user struct {
	// digest is the SHA-256 of the password or, if md5 is true, of its MD5.
	digest  [sha256.Size]byte
	md5     bool
	allowed bool // has one of the required roles
	// onlyMetrics limits the user to /metrics.
	onlyMetrics bool
}

// Check returns nil, or an Error with status 401 or 403. Its time and its message do not
// depend on whether the user exists.
func (u *Users) Check(r *http.Request) *Error {
	name, password, ok := r.BasicAuth()
	if !ok {
		return Errorf(401, "The request needs a user name and a password (HTTP Basic authentication).")
	}
	found, known := u.byName[name]
	short := md5.Sum([]byte(password))
	given := sha256.Sum256([]byte(password))
	givenMD5 := sha256.Sum256(short[:])
	if found.md5 {
		given = givenMD5
	}
	switch {
	case subtle.ConstantTimeCompare(given[:], found.digest[:]) != 1 || !known:
		return Errorf(401, "The user name or the password is wrong.")
	case !found.allowed:
		return Errorf(403, "The user has none of the roles in authentication.roles.")
	case found.onlyMetrics && r.URL.EscapedPath() != "/metrics":
		return Errorf(403, "The user may request only /metrics.")
	}
	return nil
}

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
		s.Refuse(UsersFileKey, "it needs authentication.method=BASIC")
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

// ReadUsers reads lines "NAME: PASSWORD,ROLE,..." as Jetty does. A user needs one of the given
// roles, where * is any role and ** needs none. With nil roles the whole value is the password, as
// in Kafka Connect. Errors quote nothing from the file.
func ReadUsers(path string, roles []string) (*Users, error) {
	text, err := keystore.ReadFile(path)
	if err != nil {
		return nil, err
	}
	list, err := properties.Parse(text)
	if invalid, ok := errors.AsType[*textfile.LineError](err); ok {
		return nil, fmt.Errorf("%s: %w", path, invalid)
	}
	if err != nil || len(list) == 0 {
		return nil, fmt.Errorf("%s must be a properties file with at least one user", path)
	}
	u := &Users{byName: map[string]user{}}
	for name, value := range properties.Map(list) {
		u.byName[name], err = parseUser(value, roles)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return u, nil
}

func parseUser(value string, roles []string) (user, error) {
	u := user{allowed: true}
	password := value
	if roles != nil {
		fields := strings.Split(value, ",")
		password = strings.TrimSpace(fields[0])
		u.allowed = slices.Contains(roles, "**") || slices.ContainsFunc(fields[1:], func(role string) bool {
			role = strings.TrimSpace(role)
			return role != "" && (slices.Contains(roles, "*") || slices.Contains(roles, role))
		})
		if strings.HasPrefix(password, "OBF:") || strings.HasPrefix(password, "CRYPT:") {
			return u, errors.New("OBF: and CRYPT: passwords are not supported")
		}
		if text, hashed := strings.CutPrefix(password, "MD5:"); hashed {
			sum, err := hex.DecodeString(text)
			if err != nil || len(sum) != md5.Size {
				return u, errors.New("an MD5: password must have 32 hexadecimal digits")
			}
			u.md5 = true
			password = string(sum)
		}
	}
	if password == "" {
		return u, errors.New("a user has no password")
	}
	u.digest = sha256.Sum256([]byte(password))
	return u, nil
}

// authenticate checks a request's credentials, before its body is read.
func (s *Server) authenticate(r *Request) error {
	a := s.config.Authentication
	switch {
	case r.route != nil && r.route.Open, a.IsOpen(r.URL):
		return nil
	case a.ByService:
		return s.service.Authenticate(r)
	}
	if refusal := a.Users.Check(r.Request); refusal != nil {
		return refusal
	}
	return nil
}
