package short

import (
	"errors"
	"slices"
	"strings"
)

// errNoValue is wrapped by the error for a command line that ends where a value must follow.
var errNoValue = errors.New("needs a value")

func isOption(word string) bool { return len(word) > 1 && word[0] == '-' }

// parse sets the arguments and the values of the options. No error quotes a value, which may
// be a password.
func (c *Call) parse(words []string) error {
	c.given = map[string][]string{}
	for i := 0; i < len(words); i++ {
		word := words[i]
		if word == "--" {
			c.Args = append(c.Args, words[i+1:]...)
			break
		}
		if !isOption(word) {
			c.Args = append(c.Args, word)
			continue
		}
		o, value, joined, err := findOption(c.options, word)
		switch {
		case err != nil:
			return err
		case o.Value == "" && joined:
			return Usagef("--%s takes no value", o.Name)
		case o.Value != "" && !joined && i+1 == len(words):
			return Usagef("--%s %w", o.Name, errNoValue)
		case o.Value != "" && !joined:
			i++
			value = words[i]
		}
		c.given[o.Name] = append(c.given[o.Name], value)
	}
	return nil
}

// findOption returns the option of a word such as --name, --name=value, -n, -nvalue or -n=value.
func findOption(options []Option, word string) (o Option, value string, joined bool, err error) {
	typed, value, joined := strings.Cut(word, "=")
	name := strings.TrimLeft(typed, "-")
	var names []string
	for _, o := range options {
		// One dash is accepted before a name, or -partitions would be -p with a value.
		if o.Name == name || typed == "-"+o.Letter {
			return o, value, joined, nil
		}
		names = append(names, o.Name)
	}
	if word[1] != '-' {
		typed = string([]rune(word)[:2])
		if i := slices.IndexFunc(options, func(o Option) bool { return typed == "-"+o.Letter }); i >= 0 {
			return options[i], word[len(typed):], true, nil
		}
	} else if near := Suggest(name, names); near != "" {
		return o, "", false, Usagef("unknown option %s. Did you mean: --%s", typed, near)
	}
	return o, "", false, Usagef("unknown option %s", typed)
}

// check compares the command line with the declaration, and gives choices their declared spelling.
func (c *Call) check(command Command) error {
	for _, o := range c.options {
		values := c.given[o.Name]
		if len(values) > 1 && !o.Many && o.Value != "" {
			return Usagef("--%s is given more than once", o.Name)
		}
		for i := 0; i < len(values) && o.Choices != nil; i++ {
			at := slices.IndexFunc(o.Choices, func(choice string) bool { return strings.EqualFold(choice, values[i]) })
			if at < 0 {
				return Usagef("--%s must be one of %s", o.Name, strings.Join(o.Choices, ", "))
			}
			values[i] = o.Choices[at]
		}
	}
	declared := len(command.Args)
	switch {
	case len(c.Args) < declared && !command.Args[len(c.Args)].Optional:
		return Usagef("%s is missing", command.Args[len(c.Args)].Name)
	case len(c.Args) > 0 && declared == 0:
		return Usagef("too many arguments: the command takes none")
	case len(c.Args) > declared && !command.Args[declared-1].Many:
		return Usagef("too many arguments: the command takes%s", argsText(command))
	}
	return nil
}
