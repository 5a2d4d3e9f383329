package httpd

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/textfile"
	"barnabas/internal/security/credentials/keystore"
)

// Users are those of a file, which Sockets reloads. They are safe for concurrent use.
type Users struct {
	path  string
	roles []string
	// onlyMetrics names the users who are limited to /metrics.
	onlyMetrics []string
	byName      atomic.Pointer[map[string]*account]
	reloading   reloadState
}

// user is a line of the file.
type user struct {
	// digest is the SHA-256 of the password or, if md5 is true, of its MD5.
	digest  [sha256.Size]byte
	md5     bool
	allowed bool // has one of the required roles
}

// account is a user for as long as its line stays the same.
type account struct {
	user
	revoked context.Context
	revoke  context.CancelFunc
}

// ReadUsers reads lines "NAME: PASSWORD,ROLE,..." as Jetty does. A user needs one of the given
// roles, where * is any role and ** needs none. With nil roles the whole value is the password, as
// in Kafka Connect. Errors quote nothing from the file.
func ReadUsers(path string, roles []string) (*Users, error) {
	u, err := openUsers(path, roles)
	if err == nil && len(*u.byName.Load()) == 0 {
		return nil, fmt.Errorf("%s must be a properties file with at least one user", path)
	}
	return u, err
}

// openUsers is ReadUsers for a file that may have no users.
func openUsers(path string, roles []string) (*Users, error) {
	text, err := keystore.ReadFile(path)
	if err != nil {
		return nil, err
	}
	u := &Users{path: path, roles: roles}
	u.byName.Store(&map[string]*account{})
	if err := u.load(text); err != nil {
		return nil, err
	}
	return u, nil
}

// load replaces the users with those of the file's text, or changes nothing.
func (u *Users) load(text []byte) error {
	users, err := parseUsers(text, u.roles)
	if err != nil {
		return fmt.Errorf("%s: %w", u.path, err)
	}
	before := *u.byName.Load()
	after := map[string]*account{}
	for name, line := range users {
		a := before[name]
		if a == nil || a.user != line {
			a = &account{user: line}
			a.revoked, a.revoke = context.WithCancel(context.Background())
		}
		after[name] = a
	}
	u.byName.Store(&after)
	u.reloading.loaded = text
	for name, a := range before {
		if after[name] != a {
			a.revoke()
		}
	}
	return nil
}

func parseUsers(text []byte, roles []string) (map[string]user, error) {
	list, err := properties.Parse(text)
	if invalid, ok := errors.AsType[*textfile.LineError](err); ok {
		return nil, invalid
	}
	if err != nil {
		return nil, errors.New("it is not a properties file")
	}
	users := map[string]user{}
	for name, value := range properties.Map(list) {
		users[name], err = parseUser(value, roles)
		if err != nil {
			return nil, err
		}
	}
	return users, nil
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

// Check returns nil, or an Error with status 401 or 403. Its time and its message do not
// depend on whether the user exists.
func (u *Users) Check(r *http.Request) *Error {
	_, refusal := u.find(r)
	return refusal
}

// Authenticate is Check, and makes a user whose password is right the request's Author.
func (u *Users) Authenticate(r *Request) error {
	found, refusal := u.find(r.Request)
	if found != nil {
		name, _, _ := r.BasicAuth()
		r.Author.Principal = userType + name
	}
	if refusal != nil {
		return refusal
	}
	return nil
}

// Watch returns a context that also ends when the request's user is removed from the file or changed, with
// an error of status 401 as its cause. It is for a response that may last. The caller must call stop.
func (u *Users) Watch(ctx context.Context, r *http.Request) (watched context.Context, stop func()) {
	watched, cancel := context.WithCancelCause(ctx)
	end := func() { cancel(Errorf(401, "The user has been removed or changed.")) }
	found, refusal := u.find(r)
	if refusal != nil {
		end()
		return watched, func() {}
	}
	detach := context.AfterFunc(found.revoked, end)
	return watched, func() {
		detach()
		cancel(nil)
	}
}

// find returns the account whose password a request has, or nil, and why the request is refused.
func (u *Users) find(r *http.Request) (*account, *Error) {
	name, password, ok := r.BasicAuth()
	if !ok {
		return nil, Errorf(401, "The request needs a user name and a password (HTTP Basic authentication).")
	}
	var line user
	found := (*u.byName.Load())[name]
	if found != nil {
		line = found.user
	}
	short := md5.Sum([]byte(password))
	given := sha256.Sum256([]byte(password))
	givenMD5 := sha256.Sum256(short[:])
	if line.md5 {
		given = givenMD5
	}
	switch {
	case subtle.ConstantTimeCompare(given[:], line.digest[:]) != 1 || found == nil:
		return nil, Errorf(401, "The user name or the password is wrong.")
	case !line.allowed:
		return found, Errorf(403, "The user has none of the roles in authentication.roles.")
	case slices.Contains(u.onlyMetrics, name) && r.URL.EscapedPath() != metricsPath:
		return found, Errorf(403, "The user may request only /metrics.")
	}
	return found, nil
}
