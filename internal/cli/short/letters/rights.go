package letters

import (
	"errors"
	"regexp"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/deadletters"
)

// plainLogin matches USER:PASSWORD if the user's name is unambiguous and needs no quotes in a shell.
var plainLogin = regexp.MustCompile(`^(\w[\w.@-]*):[^:]*$`)

// withGrantHint adds the command that grants a missing right to the error of a command.
func withGrantHint(run func(*short.Call) error) func(*short.Call) error {
	return func(c *short.Call) error {
		err := run(c)
		missing, ok := errors.AsType[*deadletters.RightError](err)
		if !ok {
			return err
		}
		return tool.WithHint(err, "An administrator can grant that with: %s", missing.Grant(userOf(c)))
	}
}

// userOf returns the name of the command's login, or a placeholder.
func userOf(c *short.Call) string {
	properties, err := c.ClientProperties()
	if match := plainLogin.FindStringSubmatch(profile.KafkaLogin(properties)); err == nil && match != nil {
		return match[1]
	}
	return "USER"
}
