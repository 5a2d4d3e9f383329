package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"barnabas/internal/cli/completion"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tools/why"
)

// takesProfile reports whether a tool or subcommand has the two options that --profile stands for.
func takesProfile(c completion.Command) bool {
	_, hasServers := c.Flag("--bootstrap-server")
	_, hasFile := c.Flag("--command-config")
	return hasServers && hasFile
}

// followProfile keeps Barnabas's own tools from using their default address on this machine while a profile is
// chosen. It returns the arguments with that profile, if they name no address.
func followProfile(name string, args []string) ([]string, error) {
	_, isWhy := why.Arguments(args)
	hasDefault := name == "doctor" || (isWhy && (name == "topics" || name == "groups"))
	isOwnChoice := func(word string) bool {
		option := optionName(word)
		return slices.Contains([]string{"profile", "admin", "help", "h", "version"}, option) || strings.HasPrefix(option, "boot") || strings.HasPrefix(option, "command-c")
	}
	if !hasDefault {
		return args, nil
	}
	if at := slices.Index(args, "-b"); at >= 0 { // as in the short commands
		return slices.Replace(slices.Clone(args), at, at+1, "--bootstrap-server"), nil
	}
	if slices.ContainsFunc(args, isOwnChoice) {
		return args, nil
	}
	cluster, err := profile.Resolve("", nil)
	if err != nil || cluster.Name == "" {
		return args, err
	}
	return append(slices.Clone(args), "--profile", cluster.Name), nil
}

// expandProfile replaces --profile NAME among the arguments of one of Kafka's tools with the
// profile's addresses and file, so that no tool's parser knows of profiles. It returns other
// arguments as they are.
func expandProfile(name string, args []string, stderr io.Writer) ([]string, error) {
	isProfile := func(word string) bool { return word == "--profile" || strings.HasPrefix(word, "--profile=") }
	if _, isShort := findShort(name); isShort || !slices.ContainsFunc(args, isProfile) {
		return args, nil
	}
	line := scanToolLine(completionOf(name), args)
	switch {
	case len(line.profiles) == 0 || line.insertAt < 0:
		return args, nil
	case len(line.profiles) > 1 || line.profiles[0] == "":
		return nil, errors.New("--profile needs the name of one profile")
	case line.conflict != "":
		return nil, fmt.Errorf("--profile cannot be combined with %s: a profile's credentials go only to its own cluster", line.conflict)
	}
	p, err := profile.Load(line.profiles[0])
	if err != nil {
		return nil, err
	}
	if p.Warning != "" {
		write(stderr, "Warning: "+p.Warning+"\n", 0)
	}
	path, err := profile.Path(p.Name)
	return slices.Insert(line.rest, line.insertAt, "--bootstrap-server="+p.Servers(), "--command-config="+path), err
}

// toolLine is a tool's command line without --profile.
type toolLine struct {
	rest     []string
	profiles []string // the values of --profile
	conflict string   // an option that names another address or file
	// insertAt is the last place in rest for the tool's --bootstrap-server, where it takes
	// precedence over one in an @FILE. It is -1 if the tool has no such option.
	insertAt int
}

func scanToolLine(tool completion.Command, args []string) toolLine {
	line := toolLine{insertAt: -1}
	current := tool
	end := len(args)
	for i := 0; i < end; i++ {
		word := args[i]
		flag, _ := current.Flag(word)
		value, joined := strings.CutPrefix(word, "--profile=")
		sub := slices.IndexFunc(current.Commands, func(c completion.Command) bool { return c.Name == word })
		switch {
		case word == "--":
			end = i
		case joined:
			line.profiles = append(line.profiles, value)
		case word == "--profile" && i+1 == end:
			line.profiles = append(line.profiles, "")
		case word == "--profile":
			i++
			line.profiles = append(line.profiles, args[i])
		case sub >= 0:
			if takesProfile(current) {
				line.insertAt = len(line.rest)
			}
			current = current.Commands[sub]
			line.rest = append(line.rest, word)
		case flag.Value && i+1 < end:
			line.add(word, args[i+1])
			i++
		default:
			line.add(word)
		}
	}
	if takesProfile(current) {
		line.insertAt = len(line.rest)
	}
	line.rest = append(line.rest, args[end:]...)
	return line
}

// add appends an option or another word, with its value if it has one.
func (l *toolLine) add(words ...string) {
	l.rest = append(l.rest, words...)
	// Some tools accept abbreviations, and cluster has -b, -C and -c.
	name := optionName(words[0])
	if strings.HasPrefix(name, "boot") || strings.HasPrefix(name, "command-c") || slices.Contains([]string{"b", "C", "c"}, name) {
		l.conflict, _, _ = strings.Cut(words[0], "=")
	}
	for _, key := range []string{profile.ServersKey, profile.TokenEndpointKey} {
		// The configs tool sets a broker's keys, which may have these names.
		if strings.Contains(words[len(words)-1], key+"=") && !strings.HasPrefix(name, "add-config") {
			l.conflict = key
		}
	}
}
