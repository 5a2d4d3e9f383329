package access

import (
	"cmp"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/security/scram"
	"barnabas/internal/services/console/backend"
)

// User is a user with SCRAM credentials.
type User struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials"`
}

// Credential is what Kafka reveals of a password.
type Credential struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

// describeUsers describes the named users that exist, or all if none is named.
func describeUsers(r *backend.Request, names ...string) ([]User, error) {
	described, err := r.Admin.DescribeUserSCRAMCredentials(r.Context(), names...)
	return usersOf(described), adminops.FirstCause(err)
}

func usersOf(described []client.SCRAMUser) []User {
	users := []User{}
	for _, d := range described {
		u := User{Name: d.Name, Credentials: []Credential{}}
		for _, c := range d.Credentials {
			u.Credentials = append(u.Credentials, Credential{Mechanism: c.Mechanism, Iterations: c.Iterations})
		}
		sorting.SortFunc(u.Credentials, func(a, b Credential) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
		users = append(users, u)
	}
	return users
}

type userRow struct {
	User
	// Basis cannot cover the password, of which Kafka reveals nothing.
	Basis backend.Basis `json:"basis"`
}

// requireUser refuses a change unless the user is as the page showed it. found has the user, or is empty.
func requireUser(r *backend.Request, name string, found []User) error {
	if len(found) > 0 {
		return r.Require(backend.BasisOf(found[0]), "The user "+name)
	}
	if r.Require(backend.BasisOf(nil), name) != nil {
		return httpd.Errorf(412, "The user %s has been deleted since this page showed it, so nothing was done.", name)
	}
	return nil
}

func listUsers(r *backend.Request) (any, error) {
	users, err := describeUsers(r)
	if err != nil {
		return nil, err
	}
	users = slices.DeleteFunc(users, func(u User) bool { return !matches(r, u.Name) })
	sorting.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	rows := make([]userRow, len(users))
	for i, u := range users {
		rows[i] = userRow{User: u, Basis: backend.BasisOf(u)}
	}
	return backend.Page(r, rows)
}

// Password is a user's new password. Kafka receives only its salted hash.
type Password struct {
	Name     string `json:"name" openapi:"required"`
	Password string `json:"password" openapi:"required"`
	// Credentials lists the mechanisms to set. Zero iterations means the minimum.
	Credentials []Credential `json:"credentials" openapi:"required"`
	// Create refuses to replace the password of an existing user.
	Create bool `json:"create"`
}

func (p Password) changes() (all []client.SCRAMChange, err error) {
	const mechanisms = 2
	if p.Name == "" || p.Password == "" || len(p.Credentials) == 0 || len(p.Credentials) > mechanisms {
		return nil, httpd.Errorf(400, "A user needs a name, a password, and one or two mechanisms.")
	}
	for _, c := range p.Credentials {
		iterations := cmp.Or(c.Iterations, scram.MinIterations)
		if !scram.HashNamed(c.Mechanism).Known() || iterations < scram.MinIterations || iterations > scram.MaxIterations {
			return nil, httpd.Errorf(400, "A mechanism is SCRAM-SHA-256 or SCRAM-SHA-512, with %d to %d iterations.", scram.MinIterations, scram.MaxIterations)
		}
		all = append(all, client.SetSCRAMPassword(p.Name, client.SCRAMCredential{Mechanism: c.Mechanism, Iterations: iterations}, p.Password))
	}
	return all, nil
}

func setPassword(r *backend.Request, p Password) (any, error) {
	r.Resource = "USER:" + p.Name
	changes, err := p.changes()
	if err != nil {
		return nil, err
	}
	if err := adminops.CheckUnmanaged(r.Context(), r.Admin, p.Name); err != nil {
		return nil, err
	}
	existing, err := describeUsers(r, p.Name)
	if err != nil {
		return nil, err
	}
	if err := requireUser(r, p.Name, existing); err != nil {
		return nil, err
	}
	switch {
	case len(existing) == 0:
		if err := adminops.CheckUserName(p.Name); err != nil {
			return nil, err
		}
	case p.Create:
		return nil, httpd.Errorf(409, "The user %q exists. Change its password in the list.", p.Name)
	}
	return nil, adminops.AlterCredentials(r.Context(), r.Admin, changes)
}

func deleteUser(r *backend.Request) (any, error) {
	r.Resource = "USER:" + r.Query("name")
	users, err := r.Admin.DescribeUserSCRAMCredentials(r.Context(), r.Query("name"))
	if err != nil {
		return nil, adminops.FirstCause(err)
	}
	if err := requireUser(r, r.Query("name"), usersOf(users)); err != nil {
		return nil, err
	}
	if len(users) == 0 {
		return nil, httpd.Errorf(404, "There is no SCRAM user %q.", r.Query("name"))
	}
	if err := adminops.CheckUnmanaged(r.Context(), r.Admin, users[0].Name); err != nil {
		return nil, err
	}
	return nil, adminops.DeleteUser(r.Context(), r.Admin, users[0])
}
