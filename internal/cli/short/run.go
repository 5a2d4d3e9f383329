package short

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"barnabas/internal/cli/tool"
)

// Run runs a command with the arguments that follow its name, and returns the exit code.
func Run(c Command, args []string, o tool.IO) int {
	call := &Call{IO: o.Synchronized().ForSeveralClients(), terminal: isInteractive(o)}
	return call.run(c, args)
}

// RunOnTerminal is Run for tests: it takes standard input for a terminal.
func RunOnTerminal(c Command, args []string, o tool.IO) int {
	call := &Call{IO: o.Synchronized().ForSeveralClients(), terminal: true}
	return call.run(c, args)
}

func (c *Call) run(command Command, args []string) int {
	command, path, args := descend(command, args)
	var err error
	if command.Run == nil {
		err = c.runGroup(command, path, args)
	} else {
		err = c.runLeaf(command, path, args)
	}
	return c.report(path, err)
}

func (c *Call) runLeaf(command Command, path string, args []string) error {
	c.options = command.AllOptions()
	err := c.parse(args)
	if c.Has("help") {
		return c.printHelp(command, path)
	}
	if err == nil {
		err = c.check(command)
	}
	if err != nil {
		return withHabit(err, command, args)
	}
	defer c.close()
	return command.Run(c)
}

// withHabit adds the advice for the first option among args that other tools have.
func withHabit(err error, command Command, args []string) error {
	common := map[string]string{"--brokers": "-b names the brokers.", "--format": "-o chooses the output."}
	for _, word := range args {
		name, _, _ := strings.Cut(word, "=")
		if advice := cmp.Or(command.Habits[name], common[name]); advice != "" {
			return tool.WithHint(err, "%s", advice)
		}
	}
	return err
}

// Leading returns the position of the short command in args that begin with common options, or -1.
func Leading(commands []Command, args []string) int {
	root := Command{Commands: commands}
	if at := subcommandIndex(root, args); at > 0 {
		if _, ok := root.Find(args[at]); ok {
			return at
		}
	}
	return -1
}

// runGroup handles a command line that names no subcommand.
func (c *Call) runGroup(command Command, path string, args []string) error {
	at := subcommandIndex(command, args)
	switch {
	case at >= 0 && args[at] == "help":
		sub, subPath, _ := descend(command, args[at+1:])
		return c.printHelp(sub, subPath)
	case at < 0 && (len(args) == 0 || slices.Contains(args, "--help") || slices.Contains(args, "-h")):
		return c.printHelp(command, path)
	}
	word := args[max(at, 0)]
	if name := Suggest(strings.TrimLeft(word, "-"), command.Names()); name != "" {
		return Usagef("unknown command %q. Did you mean: %s %s", word, path, name)
	}
	if at < 0 {
		return Usagef("a command is missing: %s", strings.Join(command.Names(), ", "))
	}
	return Usagef("unknown command %q. The commands are %s.", word, strings.Join(command.Names(), ", "))
}

func (c *Call) printHelp(command Command, path string) error {
	_, err := io.WriteString(c.Stdout, helpText(command, path))
	return err
}

// descend follows the subcommands that args name. It returns the last one, its full name, and
// the other arguments.
func descend(c Command, args []string) (found Command, path string, rest []string) {
	path = "barnabas " + c.Name
	for {
		at := subcommandIndex(c, args)
		if at < 0 {
			return c, path, args
		}
		sub, ok := c.Find(args[at])
		if !ok {
			return c, path, args
		}
		c = sub
		path += " " + sub.Name
		args = slices.Concat(args[:at], args[at+1:])
	}
}

// subcommandIndex returns the position of the first word that is neither a common option nor
// its value, or -1. It is -1 for a command without subcommands.
func subcommandIndex(c Command, args []string) int {
	common := Command{Uses: Cluster | Registry | JSON | Confirmation}.AllOptions()
	for i := 0; i < len(args) && len(c.Commands) > 0; i++ {
		if !isOption(args[i]) {
			return i
		}
		o, _, joined, err := findOption(common, args[i])
		if err != nil {
			return -1
		}
		if o.Value != "" && !joined {
			i++
		}
	}
	return -1
}
