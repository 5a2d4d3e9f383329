package cli

import (
	"os"
	"slices"
	"strings"

	"barnabas/internal/cli/short"
)

// suggestCommand returns the command that the words after "barnabas" most likely stand for, or "".
func suggestCommand(name string, args []string) string {
	if name == "registry" { // rpk's name
		return "schema"
	}
	// As in kubectl and kafkactl: "list topics".
	for _, c := range shortCommands() {
		if _, ok := c.Find(name); ok && len(args) > 0 && strings.TrimSuffix(args[0], "s") == c.Name {
			return c.Name + " " + name
		}
	}
	names := []string{"help"}
	for _, c := range commands() {
		names = append(names, c.name)
	}
	return short.Suggest(name, names)
}

// counterpart is the short command that does the daily work of one of Kafka's tools.
type counterpart struct {
	name string
	// actions are the options of which the tool needs one.
	actions []string
}

func counterparts() map[string]counterpart {
	return map[string]counterpart{
		"topics":          {name: "topic", actions: []string{"list", "describe", "create", "alter", "delete"}},
		"groups":          {name: "group", actions: []string{"list"}},
		"consumer-groups": {name: "group", actions: []string{"list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"}},
		"acls":            {name: "acl", actions: []string{"list", "add", "remove"}},
	}
}

// suggestInstead returns the command that was meant by a command line which is certain to fail,
// or "". Kafka's tools skip words that belong to no option, so "topics list --list" is valid.
func suggestInstead(name string, args []string) string {
	if len(args) == 0 {
		return ""
	}
	first := args[0]
	switch name {
	case "topic": // rpk has these below topic
		return map[string]string{"consume": "consume", "produce": "produce", "add-partitions": "topic alter"}[first]
	case "cluster": // rpk, kafkactl and others list the brokers with these words
		if slices.Contains([]string{"info", "metadata", "describe", "status", "brokers"}, first) {
			return "broker list"
		}
	case "schema-registry":
		if _, err := os.Stat(first); err != nil && !strings.ContainsAny(first, `-./\`) {
			return nearestSubcommand("schema", first)
		}
	}
	other, ok := counterparts()[name]
	given := func(option string) bool {
		return slices.ContainsFunc(args, func(word string) bool { return optionName(word) == option })
	}
	action := slices.IndexFunc(other.actions, given)
	switch {
	case !ok || given("help") || given("version") || slices.Contains(args, "why"):
		return ""
	case action < 0 && !strings.HasPrefix(first, "-"):
		return nearestSubcommand(other.name, first)
	case action < 0 && first == "-b" && len(args) > 2:
		return nearestSubcommand(other.name, args[2])
	case action >= 0 && (first == "-b" || (len(args) > 1 && first == "--"+other.actions[action] && args[1] == "-b")):
		return nearestSubcommand(other.name, other.actions[action])
	}
	return ""
}

// nearestSubcommand returns a short command with the subcommand that a word stands for, or "".
func nearestSubcommand(name, word string) string {
	c, _ := findShort(name)
	if sub, ok := c.Find(word); ok {
		return name + " " + sub.Name
	}
	if sub := short.Suggest(word, c.Names()); sub != "" {
		return name + " " + sub
	}
	return ""
}

// suggestAfterFailure returns the subcommand that a failed tool's first argument stands for, or "".
func suggestAfterFailure(name string, args []string) string {
	if _, isShort := findShort(name); isShort || len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return ""
	}
	var names []string
	for _, sub := range completionOf(name).Commands {
		names = append(names, sub.Name)
	}
	if sub := short.Suggest(args[0], names); sub != "" && sub != args[0] {
		return name + " " + sub
	}
	return ""
}

// optionName returns the name in a word such as --name, -name or --name=value, or "".
func optionName(word string) string {
	if !strings.HasPrefix(word, "-") {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name
}
