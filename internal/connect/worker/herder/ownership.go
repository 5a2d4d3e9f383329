package herder

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

// maxOwnedNameBytes bounds the name of an owner, which is that of a directory, and the names of its connectors.
const maxOwnedNameBytes = 255

func (w *worker) As(user string) Herder { return &worker{state: w.state, user: user} }

func (w *worker) isAdministrator() bool { return w.user == "" }

// sees reports whether a connector exists for the caller (invariant 8).
func (w *worker) sees(c *store.Connector) bool {
	return c != nil && (w.isAdministrator() || c.Owner() == w.user)
}

func (w *worker) WithOwner(ctx context.Context, config map[string]string) (map[string]string, error) {
	if w.Owners == nil { // Such a worker validates while Kafka is unreachable.
		return w.withOwner(ctx, config, nil)
	}
	s, err := w.snapshot(ctx, func(s *store.Snapshot) bool { return w.sees(s.Connectors[config["name"]]) })
	if err != nil {
		return nil, err
	}
	old := s.Connectors[config["name"]]
	if !w.sees(old) {
		old = nil
	}
	return w.withOwner(ctx, config, old)
}

// withOwner returns a copy of a request's configuration with the keys of its owner. old is the connector that it replaces, or nil.
func (w *worker) withOwner(ctx context.Context, requested map[string]string, old *store.Connector) (map[string]string, error) {
	owner, err := w.chooseOwner(requested, old)
	if err != nil {
		return nil, err
	}
	config := maps.Clone(requested)
	delete(config, confine.OwnerKey)
	delete(config, confine.LoginKey)
	if owner == "" {
		return config, nil
	}
	if w.Owners == nil {
		return nil, badRequest("A connector with the key %s needs workers with authentication.method=KAFKA", confine.OwnerKey)
	}
	if err := checkOwnedNames(owner, config["name"]); err != nil {
		return nil, err
	}
	config[confine.OwnerKey] = owner
	// An edit must not revive the connector of a deleted user, unless an administrator asks for that.
	login, hasLogin := requested[confine.LoginKey]
	isCleared := w.isAdministrator() && hasLogin && login == ""
	isSCRAM := old != nil && old.Owner() == owner && old.Config[confine.LoginKey] == confine.SCRAM && !isCleared
	if !isSCRAM {
		isSCRAM, err = w.Owners.HasSCRAMUser(ctx, owner)
	}
	if isSCRAM {
		config[confine.LoginKey] = confine.SCRAM
	}
	return config, err
}

func (w *worker) chooseOwner(requested map[string]string, old *store.Connector) (string, error) {
	named, isNamed := requested[confine.OwnerKey]
	switch {
	case !w.isAdministrator() && isNamed && named != w.user:
		return "", httpd.Errorf(http.StatusForbidden, "User:%s needs ALTER on the cluster to change %s. Leave the key out, or ask an administrator.", w.user, confine.OwnerKey)
	case !w.isAdministrator():
		return w.user, nil
	case isNamed || old == nil:
		return named, nil
	}
	return old.Owner(), nil
}

// checkOwnedNames refuses names that would stand for something else where the worker uses them: an owner's for another
// directory, and a connector's for another's group and offsets.
func checkOwnedNames(owner, connector string) error {
	switch {
	case strings.HasPrefix(owner, "User:"):
		return badRequest("%s must be the name of a user without User: before it", confine.OwnerKey)
	case !isPlainName(owner) || strings.ContainsAny(owner, `/\`) || strings.HasPrefix(owner, "."):
		return badRequest("The user %q cannot own a connector, because its name is also that of a directory. "+
			`It must have at most %d bytes, no /, \, ${ or control character, no dot at its start and no spaces around it`, owner, maxOwnedNameBytes)
	case !isPlainName(connector):
		return badRequest("The name of a connector with an owner must have at most %d bytes, no ${ or control character, and no spaces around it", maxOwnedNameBytes)
	}
	return nil
}

// isPlainName reports whether a name stays the same when a configuration is stored, and when its references are resolved.
func isPlainName(name string) bool {
	isText := utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
	return isText && len(name) <= maxOwnedNameBytes && name == strings.TrimSpace(name) && !strings.Contains(name, "${")
}

// checkMembers refuses to give a connector an owner while a member of the group would not confine it.
func (w *worker) checkMembers(next, old *store.Connector) error {
	isNewlyOwned := next.Owner() != "" && (old == nil || old.Owner() == "")
	if v, _ := w.watch(); isNewlyOwned && v.withoutOwners != "" {
		return RefusalWithoutOwners(v.withoutOwners)
	}
	return nil
}

// RefusalWithoutOwners returns the refusal of a request that the worker at a URL would serve without regard to owners.
func RefusalWithoutOwners(url string) error {
	return httpd.Errorf(http.StatusServiceUnavailable,
		"Connectors with owners need release 0.6 and authentication.method=KAFKA on every worker of the group, and the worker at %s lacks that.", url)
}
