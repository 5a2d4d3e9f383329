package schema

import (
	"errors"
	"strings"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/schemacopy"
	"barnabas/internal/formats/registryclient"
)

// maxThrottle is how long one request of a copy waits for a registry that limits their rate.
const maxThrottle = 5 * time.Minute

func copyCommand() short.Command {
	return short.Command{
		Name:  "copy",
		About: "copy another registry's schemas with their ids",
		Help: "Copies all versions, configurations and modes over HTTP. The --from options name the source, and the common options the target. " +
			"A repeated run copies what has changed. If an id or a version has another schema in the target, nothing is changed and the exit code is 1.",
		Examples: []string{"barnabas schema copy --from-config old.properties --registry http://localhost:8081", "barnabas schema copy --from-profile old --profile new --execute"},
		Options: []short.Option{
			{Name: "from", Value: "URL", Help: "The source registry."},
			{Name: "from-profile", Value: "NAME", Kind: short.Profile, Help: "The profile of the source registry."},
			{Name: "from-config", Value: "FILE", Kind: short.File, Help: "A file with the source's " + profile.RegistryKey + ", login and TLS properties."},
			{Name: "schemas-only", Help: "Do not copy configurations and modes, which take two requests for each subject."},
			{Name: "execute", Help: "Run the plan. Without it, the command only prints the plan."},
		},
		Uses: short.Registry,
		Run:  copySchemas,
	}
}

func copySchemas(c *short.Call) error {
	source, err := sourceRegistry(c)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := c.Registry()
	switch {
	case err != nil:
		return err
	case source.Address() == target.Address():
		return short.Usagef("the source and the target are both %s", source.Address())
	case strings.Contains(source.Address()+target.Address(), "/contexts/"):
		return short.Usagef("the command copies all contexts, so a registry's URL must not name one")
	}
	source.WaitWhenThrottled(maxThrottle)
	target.WaitWhenThrottled(maxThrottle)
	err = runCopy(c, &schemacopy.Copier{Source: source, Target: target, SchemasOnly: c.Has("schemas-only")})
	if err != nil && c.Context.Err() != nil {
		c.Errorf("The copy was interrupted. Run the command again to continue.\n")
	}
	return err
}

// sourceRegistry never uses the current profile, whose credentials are the target's.
func sourceRegistry(c *short.Call) (*registryclient.Client, error) {
	properties, err := tool.ReadProperties(c.Get("from-config"), nil)
	if err != nil {
		return nil, short.WithExit(short.ExitUsage, err)
	}
	if c.Has("from") {
		properties[profile.RegistryKey] = c.Get("from")
	}
	cluster := &profile.Cluster{Properties: properties}
	if name := c.Get("from-profile"); name != "" {
		cluster, err = profile.Resolve(name, properties)
		if err != nil {
			return nil, short.WithExit(short.ExitUsage, err)
		}
		if cluster.GuessedRegistry {
			return nil, short.Usagef("the profile %s has no %s", name, profile.RegistryKey)
		}
	}
	config, err := cluster.RegistryConfig()
	if err != nil {
		return nil, short.Usagef("the source (--from, --from-profile or --from-config): %w", err)
	}
	return registryclient.New(config), nil
}

func runCopy(c *short.Call, copier *schemacopy.Copier) error {
	plan, err := copier.Plan(c.Context)
	if err != nil {
		return err
	}
	if len(plan.Conflicts) > 0 {
		c.Printf("Nothing was changed, because of %s.\n", phrase.Counted(len(plan.Conflicts), "conflict"))
		return errors.Join(plan.Conflicts...)
	}
	var rows [][]string
	for _, step := range plan.Steps {
		rows = append(rows, []string{string(step.Action), step.Scope, step.Detail()})
	}
	if len(rows) > 0 {
		if err := c.PrintTable([]string{"ACTION", "SUBJECT", "DETAIL"}, rows); err != nil {
			return err
		}
	}
	c.Printf("%s from %s to %s.\n", phrase.Counted(len(plan.Steps), "change"), copier.Source.Address(), copier.Target.Address())
	result := "Nothing was changed. Add --execute to run the plan and verify the ids."
	if c.Has("execute") {
		plan, err = copier.Execute(c.Context, plan)
		if err != nil {
			if plan != nil {
				printWarnings(c, plan)
			}
			return err
		}
		result = "Verified: the target has the source's " + phrase.Counted(plan.Versions, "version") + ", with the same ids and schemas."
	}
	for _, missing := range plan.LeftBehind {
		c.Warnf("%s", tool.Printable(missing.Error()))
	}
	printWarnings(c, plan)
	c.Printf("%s\n", result)
	return nil
}

func printWarnings(c *short.Call, plan *schemacopy.Plan) {
	for _, warning := range plan.Warnings {
		c.Warnf("%s", tool.Printable(warning))
	}
}
