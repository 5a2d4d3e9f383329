// Package user is the command "barnabas user", which manages SCRAM credentials.
package user

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// Command returns the declaration of the command.
func Command() short.Command {
	return short.Command{
		Name:     "user",
		About:    "list, create, update and delete SCRAM users",
		Commands: []short.Command{listCommand(), createCommand(), updateCommand(), deleteCommand()},
	}
}

func listCommand() short.Command {
	return short.Command{
		Name:     "list",
		Aliases:  []string{"ls"},
		About:    "list users with their mechanisms",
		Examples: []string{"barnabas user list"},
		Args:     []short.Arg{{Name: "USER", Many: true, Optional: true}},
		Uses:     short.Cluster | short.JSON,
		Run:      list,
	}
}

func deleteCommand() short.Command {
	return short.Command{
		Name:     "delete",
		Aliases:  []string{"rm"},
		About:    "delete the credentials of users",
		Help:     "Barnabas closes their connections and removes their delegation tokens. Their ACLs are kept. Their connectors stop, and are named first if the profile has a connect.url. If one of the users does not exist, none is deleted.",
		Examples: []string{"barnabas user delete alice"},
		Args:     []short.Arg{{Name: "USER", Many: true}},
		Options:  []short.Option{{Name: "if-exists", Help: "A user that does not exist is no error."}},
		Uses:     short.Cluster | short.JSON | short.Confirmation,
		Run:      remove,
	}
}

// describe returns the users of the arguments that exist, or all if there is no argument, sorted.
func describe(c *short.Call) (*tool.Admin, []client.SCRAMUser, error) {
	admin, err := c.Admin()
	if err != nil {
		return nil, nil, err
	}
	users, err := admin.DescribeUserSCRAMCredentials(c.Context, tool.Distinct(c.Args)...)
	sorting.SortFunc(users, func(a, b client.SCRAMUser) int { return cmp.Compare(a.Name, b.Name) })
	for _, u := range users {
		sorting.SortFunc(u.Credentials, func(a, b client.SCRAMCredential) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
	}
	return admin, users, err
}

// describeUnmanaged is describe for a change. It fails if the Helm chart would undo that.
func describeUnmanaged(c *short.Call) (*tool.Admin, []client.SCRAMUser, error) {
	admin, users, err := describe(c)
	if err != nil {
		return nil, nil, err
	}
	return admin, users, adminops.CheckUnmanaged(c.Context, admin.Admin, tool.Distinct(c.Args)...)
}

// missing returns an error for each name that is none of the users.
func missing(names []string, users []client.SCRAMUser) (err error) {
	for _, name := range names {
		if !slices.ContainsFunc(users, func(u client.SCRAMUser) bool { return u.Name == name }) {
			err = errors.Join(err, short.NotFoundf("There is no SCRAM user %q.", name))
		}
	}
	return err
}

func mechanismsOf(credentials []client.SCRAMCredential) string {
	var names []string
	for _, c := range credentials {
		names = append(names, c.Mechanism)
	}
	return strings.Join(names, ",")
}

func list(c *short.Call) error {
	type credential struct {
		Mechanism  string `json:"mechanism"`
		Iterations int32  `json:"iterations"`
	}
	type user struct {
		Name        string       `json:"name"`
		Credentials []credential `json:"credentials"`
	}
	_, users, err := describe(c)
	if err != nil {
		return err
	}
	all := []user{}
	var rows [][]string
	for _, u := range users {
		one := user{Name: u.Name}
		for _, stored := range u.Credentials {
			one.Credentials = append(one.Credentials, credential(stored))
		}
		all = append(all, one)
		rows = append(rows, []string{u.Name, mechanismsOf(u.Credentials)})
	}
	return errors.Join(missing(c.Args, users), c.Print(all, []string{"USER", "MECHANISMS"}, rows))
}

func remove(c *short.Call) error {
	admin, users, err := describeUnmanaged(c)
	if err == nil && !c.Has("if-exists") {
		err = missing(c.Args, users)
	}
	if err != nil {
		return err
	}
	var details []string
	for _, u := range users {
		details = append(details, u.Name+" ("+mechanismsOf(u.Credentials)+")")
	}
	if len(users) > 0 {
		details = append(details, describeConnectors(c, users)...)
		if err := c.Confirm("delete "+phrase.Counted(len(users), "user"), details...); err != nil {
			return err
		}
	}
	results := short.Results{}
	for _, u := range users {
		if userErr := adminops.DeleteUser(c.Context, admin.Admin, u); userErr != nil {
			err = errors.Join(err, &client.ResourceError{Resource: "user " + u.Name, Err: userErr})
		} else {
			results[u.Name] = "deleted"
		}
	}
	return errors.Join(err, c.PrintResults("user", results))
}
