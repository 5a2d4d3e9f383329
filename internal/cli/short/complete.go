package short

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
)

// completionTimeout is how long a shell may wait for a cluster.
const completionTimeout = 2 * time.Second

// Complete returns what a shell offers for the last of the words that follow a command's name.
// files is set if that is a file's name. A cluster that fails has no names.
func Complete(ctx context.Context, command Command, words []string) (offers []string, files bool) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	c := &Call{Context: ctx, Stdout: io.Discard, Stderr: io.Discard}
	defer c.close()
	last := words[len(words)-1]
	command, _, before := descend(command, words[:len(words)-1])
	c.options = command.AllOptions()
	if command.Run == nil {
		c.options = Command{Uses: Cluster | Registry}.AllOptions()
	}
	err := c.parse(before)
	prefix := ""
	kind := Text
	switch name, _, joined := strings.Cut(last, "="); {
	case errors.Is(err, errNoValue):
		o, _, _, _ := findOption(c.options, before[len(before)-1])
		offers = o.Choices
		kind = o.Kind
	case err != nil:
	case isOption(last) && joined:
		o, _, _, _ := findOption(c.options, name)
		offers = o.Choices
		kind = o.Kind
		prefix = name + "="
	case strings.HasPrefix(last, "-"):
		for _, o := range command.AllOptions() {
			offers = append(offers, "--"+o.Name)
		}
	case command.Run == nil:
		offers = command.Names()
	case len(c.Args) < len(command.Args):
		kind = command.Args[len(c.Args)].Kind
	case len(command.Args) > 0 && command.Args[len(command.Args)-1].Many:
		kind = command.Args[len(command.Args)-1].Kind
	}
	var matches []string
	names, _ := c.names(kind) // an error would garble the line that is being typed
	for _, offer := range slices.Concat(offers, names) {
		// Any client can put control characters into the name of a group.
		if strings.HasPrefix(prefix+offer, last) && tool.Printable(offer) == offer {
			matches = append(matches, prefix+offer)
		}
	}
	return matches, kind == File
}

// names returns the names of a kind.
func (c *Call) names(kind Kind) ([]string, error) {
	switch kind {
	case Profile:
		return profile.Names()
	case Subject:
		registry, err := c.Registry()
		if err != nil {
			return nil, err
		}
		return registry.Subjects(c.Context)
	case Topic, Group:
		admin, err := c.Admin()
		if err != nil {
			return nil, err
		}
		if kind == Topic {
			return admin.ListTopics(c.Context)
		}
		groups, err := admin.ListGroups(c.Context, client.GroupFilter{})
		var names []string
		for _, group := range groups {
			names = append(names, group.GroupID)
		}
		sorting.Sort(names)
		return names, err
	}
	return nil, nil
}
