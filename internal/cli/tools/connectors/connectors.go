// Package connectors is the command barnabas connect, a client of a Connect worker's REST API. It
// works with Apache Kafka's worker too. All text from the worker is escaped before it is printed.
package connectors

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
)

const about = `Usage: barnabas connect COMMAND [options]

Manages the connectors of a Kafka Connect worker or group.

  list                      list connectors with their states
  describe NAME             show states, failures, topics and configuration
  apply FILE...             validate JSON or properties files, then create or update their connectors
  pause NAME...             pause connectors; their tasks stay assigned
  stop NAME...              stop connectors and remove their tasks
  resume NAME...            resume paused or stopped connectors
  restart NAME...           restart connectors and their tasks
  delete NAME...            ask, then delete connectors; their offsets are kept
  offsets NAME              show offsets; change those of a stopped connector
  plugins [CLASS]           list plugins, or the keys of one`

// Options returns the command's flags.
func Options() *options.Set {
	set := options.New(
		options.Option{Name: "url", Argument: options.Required, Value: "url", Default: profile.DefaultConnect, Help: "The REST API of any worker of the group. The connect.url of a profile replaces the default."},
		options.Option{Name: "profile", Argument: options.Required, Value: "name", Help: "The profile with the worker and the login. Overrides BARNABAS_PROFILE and the current profile."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "file", Help: "A properties file with basic.auth.user.info=USER:PASSWORD, and the ssl.* keys for an https URL."},
		options.Option{Name: "dry-run", Help: "With apply: only validate."},
		options.Option{Name: "owner", Argument: options.Required, Value: "user", Help: "With apply, for administrators: the owner of the connectors. An empty value removes it."},
		options.Option{Name: "only-failed", Help: "With restart: restart only what has failed."},
		options.Option{Name: "task", Argument: options.Required, Value: "number", Help: "With restart: restart only this task."},
		options.Option{Name: "reset", Help: "With offsets: delete all offsets."},
		options.Option{Name: "alter", Argument: options.Required, Value: "file", Help: "With offsets: set the offsets in a file that has the form of -o json."},
		options.Option{Name: "all", Help: "With plugins: also list converters, transforms and predicates."},
		options.Option{Name: "yes", Help: "With delete: do not ask."},
		options.Option{Name: "y", Help: "The same as --yes."},
		tool.OutputOption,
	)
	set.About = about
	return set
}

// command is a sub-command.
type command struct {
	name string
	// argument names the arguments in messages. There are from least to most; -1 is no limit.
	argument    string
	least, most int
	flags       []string
	run         func(c *call, args []string) error
}

func commands() []command {
	return []command{
		{"list", "", 0, 0, []string{"o"}, (*call).list},
		{"describe", "one NAME", 1, 1, []string{"o"}, (*call).describe},
		{"apply", "one or more FILEs", 1, -1, []string{"dry-run", "owner"}, (*call).apply},
		{"pause", "one or more NAMEs", 1, -1, nil, forEach("PUT", "/pause", "Paused")},
		{"stop", "one or more NAMEs", 1, -1, nil, forEach("PUT", "/stop", "Stopped")},
		{"resume", "one or more NAMEs", 1, -1, nil, forEach("PUT", "/resume", "Resumed")},
		{"restart", "one or more NAMEs", 1, -1, []string{"only-failed", "task"}, (*call).restart},
		{"delete", "one or more NAMEs", 1, -1, []string{"yes", "y"}, (*call).delete},
		{"offsets", "one NAME", 1, 1, []string{"o", "reset", "alter"}, (*call).offsets},
		{"plugins", "at most one CLASS", 0, 1, []string{"o", "all"}, (*call).plugins},
	}
}

// Commands returns the names of the sub-commands.
func Commands() (names []string) {
	for _, c := range commands() {
		names = append(names, c.name)
	}
	return names
}

// call is one run of the tool.
type call struct {
	tool.IO
	*client
	set    *options.Set
	asJSON bool
}

// Connect runs the tool and returns its exit code.
func Connect(args []string, o tool.IO) int {
	set := Options()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if err := run(set, o); err != nil {
		prefix := "barnabas connect: "
		for line := range strings.SplitSeq(err.Error(), "\n") {
			o.Errorf("%s%s\n", prefix, tool.Printable(line))
			prefix = "  "
		}
		if _, isUnconfirmed := errors.AsType[unconfirmed](err); isUnconfirmed {
			return short.ExitNotConfirmed
		}
		return 1
	}
	return 0
}

func run(set *options.Set, o tool.IO) (err error) {
	words := set.Rest()
	i := slices.IndexFunc(commands(), func(c command) bool { return len(words) > 0 && c.name == words[0] })
	if i < 0 {
		return fmt.Errorf("the command must be one of %s; see barnabas connect --help", strings.Join(Commands(), ", "))
	}
	cmd := commands()[i]
	args := words[1:]
	switch {
	case cmd.most == 0 && len(args) > 0:
		return fmt.Errorf("%s takes no arguments", cmd.name)
	case len(args) < cmd.least || (cmd.most > 0 && len(args) > cmd.most) || slices.Contains(args, ""):
		return fmt.Errorf("%s takes %s", cmd.name, cmd.argument)
	}
	for _, flag := range set.Given() {
		if flag != "url" && flag != "profile" && flag != "command-config" && !slices.Contains(cmd.flags, flag) {
			return fmt.Errorf("%s has no option %s", cmd.name, options.Option{Name: flag}.Dashed())
		}
	}
	c := &call{IO: o, set: set}
	c.asJSON, err = tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return err
	}
	c.client, err = c.openClient()
	if err != nil {
		return err
	}
	return cmd.run(c, args)
}

// forEach returns a command that makes one request for each connector, and goes on after a failure.
func forEach(method, suffix, done string) func(*call, []string) error {
	return func(c *call, names []string) (failures error) {
		for _, name := range names {
			err := c.do(method, connectorPath(name)+suffix, nil, nil)
			failures = errors.Join(failures, err)
			if err == nil {
				c.Printf("%s connector %s.\n", done, tool.Printable(name))
			}
		}
		return failures
	}
}

func (c *call) restart(names []string) error {
	task, one, err := c.set.Int("task", 32)
	switch {
	case err != nil:
		return err
	case one && c.set.Has("only-failed"):
		return errors.New("--task and --only-failed exclude each other")
	case one:
		return forEach("POST", fmt.Sprintf("/tasks/%d/restart", task), fmt.Sprintf("Restarted task %d of", task))(c, names)
	case c.set.Has("only-failed"):
		return forEach("POST", "/restart?includeTasks=true&onlyFailed=true", "Restarting what has failed of")(c, names)
	}
	return forEach("POST", "/restart?includeTasks=true", "Restarting")(c, names)
}
