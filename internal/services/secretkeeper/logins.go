package secretkeeper

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/security/preset"
)

// loginPrefix begins the names of the services' users, so that they differ from those of applications.
const loginPrefix = "barnabas-"

func loginOf(component string) string { return loginPrefix + component }

// logins maps users to their passwords.
type logins map[string]string

// ownUsers returns the users whose passwords are generated. The console and the updater have none:
// the console acts as its visitors, and the updater reads only pages that need no login.
func ownUsers() []string {
	return []string{preset.Admin, loginOf(metrics), loginOf(connect), loginOf(owners), loginOf(registry), loginOf(proxy), loginOf(backup), loginOf(standby)}
}

// people returns the administrator and the users of applications.
func (l logins) people() []string {
	return slices.DeleteFunc(sorting.Keys(l), func(user string) bool { return strings.HasPrefix(user, loginPrefix) })
}

// readGivenLogins returns the passwords in the user's Secret, or nil if there is none or it cannot be read. A key
// with a mistake has an empty password and a notice, so that it delays neither another change, such as a revocation,
// nor the keeper's readiness. Notices quote no password.
func (k *keeper) readGivenLogins(ctx context.Context) (logins, error) {
	if k.passwordSecret == "" {
		return nil, nil
	}
	data, err := k.readUsersSecret(ctx, "security.passwordSecret", k.passwordSecret)
	if err != nil {
		return nil, err
	}
	// These characters need no escape in JAAS or in a properties file, and begin no reference to a provider.
	valid := regexp.MustCompile(`^[!#%-\[\]-~]{1,256}$`)
	given := logins{}
	for _, user := range sorting.Keys(data) {
		password := strings.TrimRight(string(data[user]), "\r\n")
		given[user] = ""
		switch {
		case !valid.MatchString(password):
			k.notices = append(k.notices, fmt.Sprintf(`security.passwordSecret: the password of %s must have 1 to 256 printable ASCII characters, and no space, ", \ or $`, user))
		case strings.HasPrefix(user, loginPrefix) && !slices.Contains(ownUsers(), user):
			k.notices = append(k.notices, fmt.Sprintf("security.passwordSecret: %s begins with %s, but is none of %s", user, loginPrefix, strings.Join(ownUsers(), ", ")))
		default:
			given[user] = password
		}
	}
	return given, nil
}

// keepLogins stores the given passwords, and generates those of ownUsers that are absent. The other
// stored users are returned as removed, and keep their entries until Kafka has deleted them. A user
// whose given password is empty keeps the stored one, and so do all users if given is nil.
func (k *keeper) keepLogins(ctx context.Context, given logins, fault error) (result logins, removed []string, err error) {
	result = logins{}
	err = k.changeSecret(ctx, k.loginsSecret(), func(data entries) error {
		if fault != nil && len(data) == 0 {
			return fault
		}
		for user, password := range given {
			if password != "" {
				data[user] = []byte(password)
			}
		}
		for _, user := range ownUsers() {
			if len(data[user]) == 0 {
				data[user] = []byte(rand.Text())
			}
		}
		for user, password := range data {
			if _, named := given[user]; given != nil && !named && !slices.Contains(ownUsers(), user) {
				removed = append(removed, user)
			} else {
				result[user] = string(password)
			}
		}
		return nil
	})
	if others := slices.DeleteFunc(result.people(), func(user string) bool { return user == preset.Admin }); k.passwordSecret == "" && len(others) > 0 {
		k.notices = append(k.notices, "security.passwordSecret is no longer set, so these users keep their last passwords: "+strings.Join(others, ", "))
	}
	return result, removed, err
}

// forgetLogins removes the entries of users that Kafka has deleted.
func (k *keeper) forgetLogins(ctx context.Context, users []string) error {
	if len(users) == 0 {
		return nil
	}
	return k.changeSecret(ctx, k.loginsSecret(), func(data entries) error {
		maps.DeleteFunc(data, func(user string, _ []byte) bool { return slices.Contains(users, user) })
		return nil
	})
}

// variablesOf returns the entries of a service's Secret that have its own logins.
func (l logins) variablesOf(service string) map[string]string {
	jaas := func(user string) string { return preset.ClientSettings("", user, l[user])[jaasKey] }
	userInfo := func(user string) string { return user + ":" + l[user] }
	user := loginOf(service)
	switch service {
	case connect:
		second := loginOf(owners)
		return map[string]string{jaasKey: jaas(user), userInfoKey: userInfo(user), ownersPrefix + jaasKey: jaas(second), ownersPrefix + userInfoKey: userInfo(second)}
	case proxy:
		return map[string]string{userInfoKey: userInfo(user)}
	case registry, backup, standby:
		return map[string]string{jaasKey: jaas(user)}
	}
	return nil
}

// usersFile returns the users of a component's HTTP listener that does not use Kafka's logins.
func (l logins) usersFile(component string) []byte {
	switch component {
	case connect: // its format has no digests
		return preset.FormatProperties(map[string]string{preset.Admin: l[preset.Admin], loginOf(metrics): l[loginOf(metrics)]})
	case registry:
		return l.digestsFile(append(l.people(), loginOf(metrics), loginOf(connect), loginOf(proxy))...)
	case updater: // it serves only probes and metrics
		return l.digestsFile(loginOf(metrics))
	}
	return l.digestsFile(preset.Admin, loginOf(metrics))
}

// digestsFile returns a file of users that has no password in plain text.
func (l logins) digestsFile(users ...string) []byte {
	lines := map[string]string{}
	for _, user := range users {
		lines[user] = fmt.Sprintf("MD5:%x", md5.Sum([]byte(l[user])))
	}
	return preset.FormatProperties(lines)
}
