package cli

import (
	"context"

	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/acl"
	"barnabas/internal/cli/short/broker"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/group"
	"barnabas/internal/cli/short/letters"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/short/profiles"
	"barnabas/internal/cli/short/schema"
	"barnabas/internal/cli/short/topic"
	"barnabas/internal/cli/short/user"
	"barnabas/internal/cli/tool"
)

// shortCommands lists the short commands, in the order of the help text.
func shortCommands() []short.Command {
	return []short.Command{
		topic.Command(),
		consume.Command(),
		produce.Command(),
		group.Command(),
		letters.Command(),
		schema.Command(),
		user.Command(),
		acl.Command(),
		broker.Command(),
		profiles.Command(),
	}
}

// findShort returns the short command with a name.
func findShort(name string) (short.Command, bool) {
	return short.Command{Commands: shortCommands()}.Find(name)
}

func runShort(c short.Command) func(context.Context, []string, Streams) int {
	return direct(func(args []string, o tool.IO) int { return short.Run(c, args, o) })
}
