package schema

import (
	"fmt"

	"barnabas/internal/cli/short"
	"barnabas/internal/formats/registryclient"
)

func compatibilityCommand() short.Command {
	levels := []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"}
	return short.Command{
		Name:  "compatibility",
		About: "show or set the compatibility level",
		Help: "Prints the level that applies to a subject. Without SUBJECT it is about the registry's default, " +
			"which applies to all subjects without a level of their own; a change of that asks for confirmation.",
		Examples: []string{"barnabas schema compatibility orders-value", "barnabas schema compatibility orders-value --set full"},
		Args:     []short.Arg{{Name: "SUBJECT", Kind: short.Subject, Optional: true}},
		Options:  []short.Option{{Name: "set", Letter: "s", Value: "LEVEL", Choices: levels, Help: "The new level."}},
		Uses:     short.Registry | short.JSON | short.Confirmation,
		Run:      compatibility,
	}
}

// levelOf is the output of the command. It has no subject for the registry's default.
type levelOf struct {
	Subject string `json:"subject,omitempty"`
	Level   string `json:"compatibility"`
}

func compatibility(c *short.Call) error {
	result := levelOf{Level: c.Get("set")}
	if len(c.Args) > 0 {
		result.Subject = c.Args[0]
		if result.Subject == "" {
			return errEmptySubject()
		}
	}
	registry, err := c.Registry()
	if err != nil {
		return err
	}
	if c.Has("set") {
		err = setLevel(c, registry, result)
	} else {
		result.Level, err = readLevel(c, registry, result.Subject)
	}
	if err != nil {
		return err
	}
	return c.Print(result, nil, [][]string{{result.Level}})
}

// readLevel fails for a subject with neither versions nor a level, for which the registry would report its default.
func readLevel(c *short.Call, registry *registryclient.Client, subject string) (string, error) {
	level, err := registry.OwnCompatibility(c.Context, subject)
	if err != nil || level != "" || subject == "" {
		return level, err
	}
	if isAbsent(c, registry, subject) {
		return "", noSuchSubject(c, registry, subject)
	}
	return registry.Compatibility(c.Context, subject)
}

// setLevel asks before it changes the default, because a subject that is left out by mistake would change all subjects.
func setLevel(c *short.Call, registry *registryclient.Client, next levelOf) error {
	if next.Subject == "" {
		current, err := registry.OwnCompatibility(c.Context, "")
		if err != nil {
			return err
		}
		action := fmt.Sprintf("change the default compatibility from %s to %s", current, next.Level)
		if err := c.ConfirmInRegistry(action, "It applies to all subjects without a level of their own."); err != nil {
			return err
		}
	} else if isAbsent(c, registry, next.Subject) {
		c.Warnf("The subject %s does not exist yet. The level applies once it does.", next.Subject)
	}
	return registry.SetCompatibility(c.Context, next.Subject, next.Level)
}
