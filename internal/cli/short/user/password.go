package user

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/security/scram"
)

const passwordHelp = "Without --password it asks for the password, or reads the first line of standard input."

func mechanisms() []string { return []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} }

func passwordOptions(mechanismHelp string) []short.Option {
	return []short.Option{
		{Name: "password", Value: "TEXT", Help: "The password. Other users of this machine can see a command line."},
		{Name: "mechanism", Value: "NAME", Many: true, Choices: mechanisms(), Help: mechanismHelp},
		{Name: "iterations", Value: "N", Help: "The iterations of the hash, from 4096 to 16384. A new credential has 4096."},
	}
}

func createCommand() short.Command {
	return short.Command{
		Name:     "create",
		About:    "create a user",
		Help:     passwordHelp,
		Examples: []string{"barnabas user create alice", "barnabas user create billing < password.txt"},
		Args:     []short.Arg{{Name: "USER"}},
		Options:  passwordOptions("Create only this credential. The default is both."),
		Uses:     short.Cluster | short.JSON,
		Run:      create,
	}
}

func updateCommand() short.Command {
	return short.Command{
		Name:     "update",
		About:    "replace the password of a user",
		Help:     passwordHelp,
		Examples: []string{"barnabas user update alice"},
		Args:     []short.Arg{{Name: "USER"}},
		Options:  passwordOptions("Set only this credential. The default is all that the user has."),
		Uses:     short.Cluster | short.JSON | short.Confirmation,
		Run:      update,
	}
}

func create(c *short.Call) error {
	if err := adminops.CheckUserName(c.Args[0]); err != nil {
		return short.WithExit(short.ExitUsage, err)
	}
	credentials, err := credentialsOf(c, nil)
	if err != nil {
		return err
	}
	admin, users, err := describeUnmanaged(c)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		exists := short.WithExit(short.ExitConflict, fmt.Errorf("the user %q exists", c.Args[0]))
		return tool.WithHint(exists, "barnabas user update replaces its password.")
	}
	return setPassword(c, admin, credentials, "created")
}

func update(c *short.Call) error {
	admin, users, err := describeUnmanaged(c)
	if err := cmp.Or(err, missing(c.Args, users)); err != nil {
		return err
	}
	credentials, err := credentialsOf(c, users[0].Credentials)
	if err != nil {
		return err
	}
	details := []string{fmt.Sprintf("Logins with %s then need the new password.", mechanismsOf(credentials)),
		"Barnabas ends the connections that used the old one within an hour."}
	for _, old := range users[0].Credentials {
		if c.Has("mechanism") && !slices.Contains(c.All("mechanism"), old.Mechanism) {
			details = append(details, fmt.Sprintf("The old password stays valid with %s.", old.Mechanism))
		}
	}
	if err := c.Confirm(fmt.Sprintf("replace the password of %q", c.Args[0]), details...); err != nil {
		return err
	}
	return setPassword(c, admin, credentials, "updated")
}

// credentialsOf returns the credentials to set. What the command line leaves open stays as it is in existing.
func credentialsOf(c *short.Call, existing []client.SCRAMCredential) (all []client.SCRAMCredential, err error) {
	iterations, err := c.Int("iterations", scram.MinIterations, scram.MaxIterations)
	for _, mechanism := range mechanisms() {
		credential := client.SCRAMCredential{Mechanism: mechanism, Iterations: int32(iterations)}
		i := slices.IndexFunc(existing, func(e client.SCRAMCredential) bool { return e.Mechanism == mechanism })
		if i >= 0 && iterations == 0 {
			credential = existing[i]
		}
		byDefault := !c.Has("mechanism") && (len(existing) == 0 || i >= 0)
		if byDefault || slices.Contains(c.All("mechanism"), mechanism) {
			all = append(all, credential)
		}
	}
	return all, err
}

func setPassword(c *short.Call, admin *tool.Admin, credentials []client.SCRAMCredential, status string) error {
	password, err := readPassword(c)
	if err != nil {
		return err
	}
	var changes []client.SCRAMChange
	for _, credential := range credentials {
		changes = append(changes, client.SetSCRAMPassword(c.Args[0], credential, password))
	}
	if err := adminops.AlterCredentials(c.Context, admin.Admin, changes); err != nil {
		return err
	}
	return c.PrintResults("user", short.Results{c.Args[0]: status})
}

func readPassword(c *short.Call) (string, error) {
	if c.Has("password") {
		return c.Get("password"), nil
	}
	password, err := c.Password("Password for " + c.Args[0])
	if err != nil || !progress.IsTerminal(c.Stdin) {
		return password, err
	}
	again, err := c.Password("Repeat it")
	if err == nil && again != password {
		err = errors.New("the passwords differ; nothing was changed")
	}
	return password, err
}
