// Package letters is the short command dead-letters, which lists dead letters and returns them to their origin.
//
// Files:
//
//	command.go    the options, and the steps of each subcommand
//	clients.go    the clients of the selected cluster
//	selection.go  the letters that a command line names
//	edits.go      edited JSON lines
//	rights.go     the hint for a missing right
//	report.go     the preview, the result and the exit code
package letters

import (
	"errors"
	"strings"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/deadletters"
	"barnabas/internal/clientkit/recordline"
)

// Command returns the declaration of the command.
func Command() short.Command {
	return short.Command{
		Name:     "dead-letters",
		About:    "list dead letters, and return them to the topics that they came from",
		Commands: []short.Command{listCommand(), returnCommand()},
	}
}

const aboutLetters = "LETTER is PARTITION:OFFSET or PARTITION:FIRST-LAST in TOPIC. The default is all letters that have not been returned."

func listCommand() short.Command {
	return short.Command{
		Name:     "list",
		Aliases:  []string{"ls"},
		About:    "show what return would do with each letter",
		Help:     aboutLetters,
		Examples: []string{"barnabas dead-letters list orders-dead"},
		Args:     args(),
		Options:  options(),
		Uses:     short.Cluster | short.Registry | short.JSON,
		Run:      withGrantHint(withPlan(list)),
	}
}

func returnCommand() short.Command {
	return short.Command{
		Name:  "return",
		About: "write letters to the topic and partition that their headers name",
		Help: aboutLetters + "\n\n" +
			"Each letter is returned once: the topic TOPIC.returned records it, for this command and for the console. " +
			"In a compacted topic and among change events, a letter is left out if its key has a newer record. " +
			"The exit code is 1 if a letter is left out for another reason.",
		Examples: []string{"barnabas dead-letters return orders-dead", "barnabas dead-letters return orders-dead 0:17 --include superseded",
			"barnabas dead-letters return orders-dead --edits repaired.jsonl --yes"},
		Args:    args(),
		Options: options(),
		Uses:    short.Cluster | short.Registry | short.JSON | short.Confirmation,
		Run:     withGrantHint(withPlan(returnLetters)),
	}
}

func args() []short.Arg {
	return []short.Arg{{Name: "TOPIC", Kind: short.Topic}, {Name: "LETTER", Optional: true, Many: true}}
}

func options() []short.Option {
	return []short.Option{
		{Name: "origin", Value: "TOPIC", Kind: short.Topic, Many: true, Help: "Take only the letters that came from this topic."},
		{Name: "edits", Value: "FILE", Kind: short.File,
			Help: "Take only the letters in this file, as it has them. It has lines of consume -o json, and - is standard input."},
		{Name: "schema", Value: "SUBJECT|ID", Default: recordline.Auto, Kind: short.Subject,
			Help: "The schema of the edited values. auto is the one that a line names, or else its origin's."},
		{Name: "proto", Value: "PATH", Kind: short.File, Many: true, Help: "Protobuf definitions for edited lines without a schema id."},
		{Name: "include", Value: "STATE", Many: true, Help: "Also return the letters in this state.",
			Choices: []string{string(deadletters.Superseded), string(deadletters.Undecided), string(deadletters.Misencoded)}},
		{Name: "keep-failure-headers", Help: "Keep the headers about the failure."},
	}
}

func optionsOf(c *short.Call) deadletters.Options {
	chosen := deadletters.Options{KeepFailureHeaders: c.Has("keep-failure-headers")}
	for _, state := range c.All("include") {
		chosen.Include = append(chosen.Include, deadletters.State(strings.ToLower(state)))
	}
	return chosen
}

// withPlan makes a command that plans the letters of its command line.
func withPlan(run func(*short.Call, report) error) func(*short.Call) error {
	return func(c *short.Call) error {
		selected, err := newSelection(c)
		if err != nil {
			return err
		}
		clients, err := newClients(c)
		if err != nil {
			return err
		}
		mailbox, err := deadletters.Open(c.Context, clients, c.Args[0])
		if err != nil {
			return err
		}
		defer mailbox.Close()
		letters, earlier, err := mailbox.Pending(c.Context, selected.has)
		if errors.Is(err, deadletters.ErrTooMany) {
			return tool.WithHint(err, "Name a part of them, as in 0:0-99999, or add --origin.")
		}
		if err != nil {
			return err
		}
		if err := selected.checkFound(); err != nil {
			return err
		}
		if err := selected.edits.apply(c, clients, letters); err != nil {
			return err
		}
		plan, err := mailbox.Plan(c.Context, letters, optionsOf(c))
		if err != nil {
			return err
		}
		if err := c.Context.Err(); err != nil {
			return err
		}
		return run(c, report{plan: plan, earlier: earlier})
	}
}

func list(c *short.Call, r report) error { return r.print(c) }

func returnLetters(c *short.Call, r report) error {
	if ready := r.plan.Count(deadletters.Ready); ready > 0 {
		action := "return " + phrase.Counted(ready, "letter") + " of " + c.Args[0]
		if err := c.Confirm(action, r.preview()...); err != nil {
			return err
		}
		if err := r.plan.Return(c.Context); err != nil {
			return err
		}
	}
	return errors.Join(r.print(c), r.failure())
}
