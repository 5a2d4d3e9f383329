package topic

import (
	"errors"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// Command returns the declaration of the command.
func Command() short.Command {
	return short.Command{
		Name:     "topic",
		About:    "list, create, describe, alter, empty and delete topics",
		Commands: []short.Command{listCommand(), createCommand(), describeCommand(), alterCommand(), emptyCommand(), deleteCommand()},
	}
}

func topicArgs() []short.Arg { return []short.Arg{{Name: "TOPIC", Kind: short.Topic, Many: true}} }

func regexOption() short.Option {
	return short.Option{Name: "regex", Letter: "r", Help: "Each TOPIC is a regular expression for whole names. Internal topics never match."}
}

// named returns the topics of the arguments that exist, sorted, and an error for each of the others.
func named(c *short.Call, admin *tool.Admin) (found []kmsg.MetadataResponseTopic, err error) {
	metadata, err := admin.Conn.Metadata(c.Context, tool.SortedSet(c.Args))
	if err != nil {
		return nil, err
	}
	var failures []error
	for _, t := range metadata.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case err == nil:
			found = append(found, t)
		case errors.Is(err, client.ErrUnknownTopic):
			failures = append(failures, adminops.NoSuchTopic(*t.Topic))
		default:
			failures = append(failures, &client.ResourceError{Resource: "topic " + *t.Topic, Err: err})
		}
	}
	return found, errors.Join(failures...)
}

// matching returns the topics whose whole name matches an argument, sorted, or all if there is no argument.
func matching(c *short.Call, admin *tool.Admin) ([]kmsg.MetadataResponseTopic, error) {
	var patterns []*regexp.Regexp
	for _, text := range c.Args {
		pattern, err := regexp.Compile(text)
		if err != nil {
			return nil, short.Usagef("%q is not a regular expression such as 'orders-.*': %w", text, err)
		}
		pattern.Longest()
		patterns = append(patterns, pattern)
	}
	metadata, err := admin.Conn.Metadata(c.Context, nil)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return len(patterns) > 0 && !slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.FindString(*t.Topic) == *t.Topic })
	}), nil
}

// selected is named, or with --regex matching.
func selected(c *short.Call, admin *tool.Admin) ([]kmsg.MetadataResponseTopic, error) {
	if !c.Has("regex") {
		return named(c, admin)
	}
	topics, err := matching(c, admin)
	topics = slices.DeleteFunc(topics, adminops.IsInternal)
	if err == nil && len(topics) == 0 {
		err = adminops.Refuse(kerr.UnknownTopicOrPartition, "No topic matches.")
	}
	return topics, err
}

func namesOf(topics []kmsg.MetadataResponseTopic) (names []string) {
	for _, t := range topics {
		names = append(names, *t.Topic)
	}
	return names
}
