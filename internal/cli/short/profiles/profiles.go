// Package profiles is the command "barnabas profile". It connects to no cluster.
package profiles

import (
	"errors"
	"os"

	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
)

// Command returns the command.
func Command() short.Command {
	name := short.Arg{Name: "NAME", Kind: short.Profile}
	return short.Command{
		Name:  "profile",
		About: "save clusters with their logins, and switch between them",
		Help: "The short commands use the profile of --profile, else that of " + profile.Variable + ", else the current " +
			"one, else " + profile.DefaultServers + ". Kafka's tools use a profile only with --profile.",
		Commands: []short.Command{
			createCommand(),
			{Name: "list", Aliases: []string{"ls"}, About: "list the profiles, and mark the one that applies", Uses: short.JSON, Run: list},
			{Name: "show", Aliases: []string{"print", "describe"}, About: "print a profile without its secrets", Help: "Without NAME, it prints the profile that applies.",
				Args: []short.Arg{{Name: "NAME", Kind: short.Profile, Optional: true}}, Uses: short.JSON, Run: show},
			{Name: "use", About: "make a profile the current one", Args: []short.Arg{name}, Run: func(c *short.Call) error { return use(c, c.Args[0]) }},
			{Name: "clear", About: "have no current profile, and so use " + profile.DefaultServers, Run: clearCurrent},
			{Name: "set", About: "change properties of a profile", Help: "KEY= removes a property. The file is rewritten without its comments.",
				Examples: []string{"barnabas profile set prod schema.registry.url=https://registry.example.com"},
				Args:     []short.Arg{name, {Name: "KEY=VALUE", Many: true}}, Run: set},
			{Name: "delete", Aliases: []string{"rm"}, About: "delete a profile", Args: []short.Arg{name}, Uses: short.Confirmation, Run: remove},
		},
	}
}

// withExit gives an error of reading or checking a profile its exit code.
func withExit(err error) error {
	if errors.Is(err, profile.ErrUnknown) {
		return short.WithExit(short.ExitNotFound, err)
	}
	if _, ok := errors.AsType[*os.PathError](err); ok {
		return err
	}
	return short.WithExit(short.ExitUsage, err)
}

type listed struct {
	Name     string `json:"name"`
	Current  bool   `json:"current"`
	Servers  string `json:"bootstrapServers"`
	Registry string `json:"registry"`
}

func list(c *short.Call) error {
	names, err := profile.Names()
	if err != nil {
		return err
	}
	chosen, _, err := profile.Chosen("")
	if err != nil {
		return err
	}
	all := []listed{}
	var rows [][]string
	var failures []error
	for _, name := range names {
		entry := listed{Name: name, Current: name == chosen}
		if p, err := profile.Load(name); err != nil {
			failures = append(failures, withExit(err))
		} else {
			entry.Servers = p.Servers()
			entry.Registry = p.Shown()[profile.RegistryKey]
		}
		mark := ""
		if entry.Current {
			mark = "*"
		}
		all = append(all, entry)
		rows = append(rows, []string{name, mark, entry.Servers, entry.Registry})
	}
	return errors.Join(c.Print(all, []string{"NAME", "CURRENT", "BROKERS", "REGISTRY"}, rows), errors.Join(failures...))
}

func show(c *short.Call) error {
	given := ""
	if len(c.Args) > 0 {
		given = c.Args[0]
	}
	name, _, err := profile.Chosen(given)
	if err != nil {
		return err
	}
	if name == "" {
		return short.NotFoundf("no profile is chosen, so the short commands use %s", profile.DefaultServers)
	}
	p, err := profile.Load(name)
	if err != nil {
		return withExit(err)
	}
	if p.Warning != "" {
		c.Warnf("%s", p.Warning)
	}
	path, err := profile.Path(name)
	if err != nil {
		return err
	}
	shown := p.Shown()
	rows := [][]string{{"name", name}, {"file", path}}
	for _, key := range sorting.Keys(shown) {
		rows = append(rows, []string{key, shown[key]})
	}
	return c.Print(map[string]any{"name": name, "file": path, "properties": shown}, nil, rows)
}

func use(c *short.Call, name string) error {
	p, err := profile.Load(name)
	if err != nil {
		return withExit(err)
	}
	if err := profile.SetCurrent(name); err != nil {
		return err
	}
	c.Printf("The current profile is %s (%s).\n", name, p.Servers())
	return warnOfVariable(c, name)
}

func clearCurrent(c *short.Call) error {
	if err := profile.SetCurrent(""); err != nil {
		return err
	}
	c.Printf("There is no current profile. The short commands use %s.\n", profile.DefaultServers)
	return warnOfVariable(c, "")
}

func warnOfVariable(c *short.Call, current string) error {
	chosen, source, err := profile.Chosen("")
	if err == nil && chosen != current {
		c.Warnf("%s takes precedence, and chooses the profile %s.", source, chosen)
	}
	return err
}

func set(c *short.Call) error {
	changes, err := short.Pairs(c.Args[1:])
	if err != nil {
		return err
	}
	p, err := profile.Load(c.Args[0])
	if err != nil {
		return withExit(err)
	}
	for key, value := range changes {
		p.Properties[key] = value
		if value == "" {
			delete(p.Properties, key)
		}
	}
	if err := profile.Save(p); err != nil {
		return withExit(err)
	}
	c.Printf("Changed the profile %s.\n", p.Name)
	return nil
}

func remove(c *short.Call) error {
	name := c.Args[0]
	path, err := profile.Find(name)
	if err != nil {
		return withExit(err)
	}
	if err := c.ConfirmLocal("delete the profile "+name+" with its credentials", path); err != nil {
		return err
	}
	if err := profile.Delete(name); err != nil {
		return err
	}
	c.Printf("Deleted the profile %s.\n", name)
	return nil
}
