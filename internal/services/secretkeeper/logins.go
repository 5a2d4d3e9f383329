package secretkeeper

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"errors"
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
	return []string{preset.Admin, loginOf(metrics), loginOf(connect), loginOf(registry), loginOf(proxy), loginOf(backup), loginOf(standby)}
}

// people returns the administrator and the users of applications.
func (l logins) people() []string {
	return slices.DeleteFunc(sorting.Keys(l), func(user string) bool { return strings.HasPrefix(user, loginPrefix) })
}

// readGivenLogins returns the passwords in the user's Secret, or nil if it cannot be read. A key with a
// mistake has an empty password and an error, so that it delays no other change, such as a revocation.
// Errors quote no password.
func (k *keeper) readGivenLogins(ctx context.Context) (logins, error) {
	given := logins{}
	if k.passwordSecret == "" {
		return given, nil
	}
	data, err := k.readUsersSecret(ctx, "security.passwordSecret", k.passwordSecret)
	if err != nil {
		return nil, err
	}
	// These characters need no escape in JAAS or in a properties file, and begin no reference to a provider.
	valid := regexp.MustCompile(`^[!#%-\[\]-~]{1,256}$`)
	for _, user := range sorting.Keys(data) {
		password := strings.TrimRight(string(data[user]), "\r\n")
		given[user] = ""
		switch {
		case !valid.MatchString(password):
			err = errors.Join(err, fmt.Errorf(`security.passwordSecret: the password of %s must have 1 to 256 printable ASCII characters, and no space, ", \ or $`, user))
		case strings.HasPrefix(user, loginPrefix) && !slices.Contains(ownUsers(), user):
			err = errors.Join(err, fmt.Errorf("security.passwordSecret: %s begins with %s, but is none of %s", user, loginPrefix, strings.Join(ownUsers(), ", ")))
		default:
			given[user] = password
		}
	}
	return given, err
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

// usersFile returns the users of a component's HTTP listener. It has digests, so that reading it does
// not reveal the super user's password, except for Connect, whose format has none.
func (l logins) usersFile(component string) []byte {
	users := []string{preset.Admin, loginOf(metrics)}
	if component == registry {
		users = append(l.people(), loginOf(metrics), loginOf(connect), loginOf(proxy))
	}
	lines := map[string]string{}
	for _, user := range users {
		lines[user] = fmt.Sprintf("MD5:%x", md5.Sum([]byte(l[user])))
		if component == connect {
			lines[user] = l[user]
		}
	}
	return preset.FormatProperties(lines)
}
