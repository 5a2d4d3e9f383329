package short

import (
	"slices"

	"barnabas/internal/cli/profile"
)

// Command is a short command or one of its subcommands. It has either Run or Commands.
type Command struct {
	Name    string
	Aliases []string
	// About is one line in lower case. Help, which may be empty, has further paragraphs.
	About, Help string
	Examples    []string
	Args        []Arg
	Options     []Option
	// Habits has advice for options that mean something else, or nothing, here than in rpk, kcat or Kafka's tools.
	// It is shown if a command line with such an option is wrong.
	Habits   map[string]string
	Uses     Uses
	Run      func(*Call) error
	Commands []Command
}

// Kind says what a shell offers for an argument or for the value of an option.
type Kind int

// The kinds of values.
const (
	Text Kind = iota // nothing is offered
	Topic
	Group
	Subject
	Profile
	File
)

// Arg is a positional argument. Optional ones come last, and only the last may have Many.
type Arg struct {
	Name           string // in upper case
	Kind           Kind
	Optional, Many bool
}

// Option is an option of a command.
type Option struct {
	Name    string // without the dashes
	Letter  string // the short form, or ""
	Value   string // what the help calls the value; "" for a switch
	Default string
	Help    string
	Many    bool // may be repeated
	Kind    Kind
	Choices []string // the valid values, in any case; nil for all
}

// Uses is a set of groups of common options.
type Uses int

// The groups of common options.
const (
	Cluster      Uses = 1 << iota // --profile, --bootstrap-server and client properties
	Registry                      // the same, and --registry
	JSON                          // --output
	Confirmation                  // --yes
)

// AllOptions returns the command's own options, followed by the common ones.
func (c Command) AllOptions() []Option {
	all := slices.Clone(c.Options)
	if c.Uses&Confirmation != 0 {
		all = append(all, Option{Name: "yes", Letter: "y", Help: "Do not ask for confirmation."})
	}
	if c.Uses&JSON != 0 {
		all = append(all, Option{Name: "output", Letter: "o", Value: "FORMAT", Default: "text", Choices: []string{"text", "json"}, Help: "The output format."})
	}
	if c.Uses&(Cluster|Registry) != 0 {
		all = append(all,
			Option{Name: "profile", Value: "NAME", Kind: Profile, Help: "The profile to use. Overrides " + profile.Variable + " and the current profile."},
			Option{Name: "bootstrap-server", Letter: "b", Value: "HOST:PORT", Help: "The brokers. Without a profile, the default is " + profile.DefaultServers + "."},
			Option{Name: "command-config", Value: "FILE", Kind: File, Help: "A file of client properties."},
			Option{Name: "command-property", Letter: "X", Value: "KEY=VALUE", Many: true, Help: "A client property."})
	}
	if c.Uses&Registry != 0 {
		all = append(all, Option{Name: "registry", Value: "URL", Help: "The schema registry. That of " + profile.DefaultServers + " is " + profile.DefaultRegistry + "."})
	}
	return append(all, Option{Name: "help", Letter: "h", Help: "Print this help."})
}

// Find returns the subcommand with a name or an alias.
func (c Command) Find(name string) (Command, bool) {
	for _, sub := range c.Commands {
		if sub.Name == name || slices.Contains(sub.Aliases, name) {
			return sub, true
		}
	}
	return Command{}, false
}

// Names returns the names of the subcommands.
func (c Command) Names() []string {
	var names []string
	for _, sub := range c.Commands {
		names = append(names, sub.Name)
	}
	return names
}
