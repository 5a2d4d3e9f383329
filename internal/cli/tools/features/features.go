package features

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/levels"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// FeaturesTool is the command line of kafka-features.
func FeaturesTool() *argparse.Tool {
	feature := argparse.Option{Long: "--feature", Many: true}
	release := argparse.Option{Long: "--release-version"}
	metadata := argparse.Option{Long: "--metadata"}
	dryRun := argparse.Option{Long: "--dry-run", Flag: true}
	unsafe := argparse.Option{Long: "--unsafe", Flag: true}
	required := feature
	required.Required = true
	command := func(name, about string, options ...argparse.Option) argparse.Command {
		return argparse.Command{Name: name, Usage: "usage: kafka-features " + name, Help: "usage: kafka-features " + name + about, Options: options}
	}
	return &argparse.Tool{
		Name: "kafka-features", Usage: usageFeatures, Help: usageFeatures + helpFeatures,
		Options: []argparse.Option{
			{Long: "--bootstrap-server", Group: "bootstrap"}, {Long: "--bootstrap-controller", Group: "bootstrap"},
			{Long: "--command-config"}, tool.OutputArgument,
		},
		Commands: []argparse.Command{
			command("describe", " [-h] [--node-id NODE_ID] [--output json]\n\nPrints the supported and finalized feature levels.\n"+helpDescribe,
				argparse.Option{Long: "--node-id", Number: "Integer"}, tool.OutputArgument),
			command("upgrade", " [-h] [--metadata METADATA] [--feature FEATURE] [--release-version RELEASE_VERSION] [--dry-run]\n\nRaises feature levels.\n"+helpOptions+helpLevels+helpDryRun,
				metadata, feature, release, dryRun),
			command("downgrade", " [-h] [--metadata METADATA] [--feature FEATURE] [--release-version RELEASE_VERSION] [--unsafe] [--dry-run]\n\nLowers feature levels.\n"+helpOptions+helpLevels+helpUnsafe+helpDryRun,
				metadata, feature, release, unsafe, dryRun),
			command("disable", " [-h] [--feature FEATURE] [--unsafe] [--dry-run]\n\nLowers feature levels to 0.\n"+helpOptions+helpDisable+helpUnsafe+helpDryRun,
				feature, unsafe, dryRun),
			command("version-mapping", " [-h] [--release-version RELEASE_VERSION]\n\nPrints the levels of a release of Apache Kafka.\n", release),
			command("feature-dependencies", " [-h] --feature FEATURE\n\nPrints the levels that a feature level requires.\n", required),
		},
	}
}

const (
	usageFeatures = `usage: kafka-features [-h] [--command-config COMMAND_CONFIG]
                      [--bootstrap-server BOOTSTRAP_SERVER |
                      --bootstrap-controller BOOTSTRAP_CONTROLLER]
                      {describe,upgrade,downgrade,disable,version-mapping,feature-dependencies}
                      ...`
	helpFeatures = `

Describes and changes the feature levels of a cluster.

commands:
  describe              print the levels that are supported and finalized
  upgrade               raise levels, such as --feature group.version=1
  downgrade             lower levels
  disable               lower levels to 0
  version-mapping       print the levels that belong to a release
  feature-dependencies  print the levels that a feature level requires

options:
  -h, --help            show this text
  --bootstrap-server BOOTSTRAP_SERVER
                        brokers to connect to, host:port, separated by commas
  --bootstrap-controller BOOTSTRAP_CONTROLLER
                        controllers to connect to
  --command-config COMMAND_CONFIG
                        a file of properties for the client
  --output json, -o json
                        print a JSON document (describe)
`
	helpOptions  = "\noptions:\n  -h, --help            show this text\n"
	helpDescribe = helpOptions + `  --node-id NODE_ID     ask this node instead of any
  --output json, -o json
                        print a JSON document
`
	helpLevels = `  --feature FEATURE     a feature and its new level, as in group.version=1; may be
                        repeated
  --release-version RELEASE_VERSION
                        set all features to the levels of a release, such as 4.1
  --metadata METADATA   deprecated: the new metadata.version, such as 4.1-IV1
`
	helpDisable = "  --feature FEATURE     the name of a feature; may be repeated\n"
	helpUnsafe  = "  --unsafe              request a downgrade that may lose metadata\n"
	helpDryRun  = "  --dry-run             validate the change without making it\n"
)

// Features is kafka-features.
func Features(args []string, o tool.IO) int {
	parsed, err := FeaturesTool().Parse(args)
	var help *argparse.HelpRequest
	var usage *argparse.UsageError
	switch {
	case errors.As(err, &help):
		fmt.Fprint(o.Stdout, help.Text)
		return 0
	case errors.As(err, &usage):
		return commandLineError(o, usage.Message())
	case err != nil:
		return commandLineError(o, err.Error())
	}
	asJSON, err := tool.WantsJSONOf(parsed, "describe")
	if err != nil {
		return tool.Exit(o, err)
	}
	switch parsed.Command {
	case "version-mapping":
		release, _ := parsed.Value("--release-version")
		return tool.Exit(o, levels.Mapping(o.Stdout, release))
	case "feature-dependencies":
		return tool.Exit(o, levels.Dependencies(o.Stdout, parsed.Values("--feature")))
	}
	if !parsed.Has("--bootstrap-server") && !parsed.Has("--bootstrap-controller") {
		return commandLineError(o, "You must specify either --bootstrap-controller or --bootstrap-server.")
	}
	return tool.Exit(o, tool.ClientError(features(parsed, o, asJSON)))
}

func commandLineError(o tool.IO, message string) int {
	fmt.Fprintf(o.Stderr, "Command line error: %s. Type --help for help.\n", strings.TrimSuffix(message, "."))
	return 1
}

func features(args *argparse.Args, o tool.IO, asJSON bool) error {
	var change featureChange
	var err error
	if args.Command != "describe" {
		if change, err = parseChange(args, o); err != nil {
			return err
		}
	}
	a, err := tool.OpenAdmin(o, tool.TargetOfArgs(args))
	if err != nil {
		return err
	}
	defer a.Done()
	if args.Command == "describe" {
		return describeFeatures(a, args, asJSON)
	}
	return updateFeatures(a, change)
}

// featureLevels is what is known of one feature.
type featureLevels struct {
	Name      string `json:"feature"`
	Min       int16  `json:"supportedMinVersion"`
	Max       int16  `json:"supportedMaxVersion"`
	Finalized int16  `json:"finalizedVersionLevel"`
	Epoch     *int64 `json:"epoch"` // nil: nothing is finalized
}

func describeFeatures(a *tool.Admin, args *argparse.Args, asJSON bool) error {
	// Admin.DescribeFeatures has neither the epoch nor a choice of node.
	route := adminconn.Route(a.Conn.Controller)
	if id, given := args.Int("--node-id"); given {
		if err := a.CheckNode(int32(id)); err != nil {
			return err
		}
		route = a.Conn.ToNode(int32(id))
	}
	versions, err := adminconn.APIVersionsRequest().RequestWith(a.IO.Context, route)
	if err != nil {
		return err
	}
	if err := tool.CodeError(versions.ErrorCode, nil); err != nil {
		return err
	}
	finalized := map[string]int16{}
	for _, f := range versions.FinalizedFeatures {
		finalized[f.Name] = f.MaxVersionLevel
	}
	all := []featureLevels{}
	for _, f := range versions.SupportedFeatures {
		one := featureLevels{Name: f.Name, Min: f.MinVersion, Max: f.MaxVersion, Finalized: finalized[f.Name]}
		if versions.FinalizedFeaturesEpoch >= 0 {
			one.Epoch = &versions.FinalizedFeaturesEpoch
		}
		all = append(all, one)
	}
	sorting.SortFunc(all, func(a, b featureLevels) int { return strings.Compare(a.Name, b.Name) })
	if asJSON {
		return tool.PrintJSON(a.IO, all)
	}
	for _, f := range all {
		epoch := "-"
		if f.Epoch != nil {
			epoch = strconv.FormatInt(*f.Epoch, 10)
		}
		fmt.Fprintf(a.IO.Stdout, "Feature: %-42sSupportedMinVersion: %-17sSupportedMaxVersion: %-17sFinalizedVersionLevel: %-17sEpoch: %s\n",
			f.Name, levelText(f.Name, f.Min), levelText(f.Name, f.Max), levelText(f.Name, f.Finalized), epoch)
	}
	return nil
}

// levelText is a level as people know it.
func levelText(feature string, level int16) string {
	if feature != kafka.FeatureMetadataVersion {
		return strconv.Itoa(int(level))
	}
	if mv := kafka.MetadataVersion(level); mv.Known() {
		return mv.String()
	}
	return fmt.Sprintf("UNKNOWN [%d]", level)
}

// featureChange is what upgrade, downgrade or disable is asked to do.
type featureChange struct {
	verb   string // "upgrade", "downgrade", "disable"
	kind   client.UpgradeType
	levels map[string]int16
	dryRun bool
}

func parseChange(args *argparse.Args, o tool.IO) (featureChange, error) {
	c := featureChange{verb: args.Command, kind: client.Upgrade, levels: map[string]int16{}, dryRun: args.Has("--dry-run")}
	if c.verb != "upgrade" {
		c.kind = client.SafeDowngrade
		if args.Has("--unsafe") {
			c.kind = client.UnsafeDowngrade
		}
	}
	var err error
	if c.verb == "disable" {
		err = c.take(args.Values("--feature"), func(text string) (string, int16, error) { return text, 0, nil })
	} else {
		err = c.takeLevels(args, o)
	}
	if err == nil && len(c.levels) == 0 {
		err = tool.Plain("You must specify at least one feature to %s", c.verb)
	}
	return c, err
}

// takeLevels reads --release-version, or --metadata and --feature.
func (c *featureChange) takeLevels(args *argparse.Args, o tool.IO) error {
	if text, ok := args.Value("--release-version"); ok {
		if args.Has("--metadata") || args.Has("--feature") {
			return tool.Plain("Can not specify `release-version` with other feature flags.")
		}
		mv, err := levels.ParseRelease(text, kafka.MetadataVersions())
		if err != nil {
			return err
		}
		c.levels[kafka.FeatureMetadataVersion] = int16(mv)
		for _, f := range kafka.Features() {
			if level := f.DefaultLevel(mv); level > 0 || c.kind != client.Upgrade {
				c.levels[f.Name] = level
			}
		}
		return nil
	}
	if text, ok := args.Value("--metadata"); ok {
		fmt.Fprintln(o.Stdout, " `metadata` flag is deprecated and may be removed in a future release.")
		mv, err := levels.ParseRelease(text, kafka.MetadataVersions())
		if err != nil {
			return err
		}
		c.levels[kafka.FeatureMetadataVersion] = int16(mv)
	}
	return c.take(args.Values("--feature"), levels.Parse)
}

func (c *featureChange) take(texts []string, read func(string) (string, int16, error)) error {
	for _, text := range texts {
		name, level, err := read(text)
		if err != nil {
			return err
		}
		if _, twice := c.levels[name]; twice {
			return tool.Plain("Feature %s was specified more than once.", name)
		}
		if level < 1 && c.kind == client.Upgrade {
			return tool.Plain("The upgradeType flag should be set to SAFE_DOWNGRADE or UNSAFE_DOWNGRADE when the provided maxVersionLevel:%d is < 1.", level)
		}
		c.levels[name] = level
	}
	return nil
}

// updateFeatures sends a change and tells of each feature what became of it.
func updateFeatures(a *tool.Admin, c featureChange) error {
	update := a.UpdateFeatures
	if c.dryRun {
		update = a.ValidateOnly().UpdateFeatures
	}
	failed, err := tool.ResourceErrors(update(a.IO.Context, c.kind, c.levels), "")
	if err != nil {
		return err
	}
	names, failures := sorting.Keys(c.levels), 0
	for _, name := range names {
		err := cmp.Or(failed["features"], failed["feature "+name])
		if err != nil {
			failures++
		}
		a.IO.Printf("%s\n", c.outcome(name, err))
	}
	if failures > 0 {
		return tool.Plain("%d out of %d operation(s) failed.", failures, len(names))
	}
	return nil
}

// outcome is the line of one feature.
func (c featureChange) outcome(name string, failed error) string {
	to := ""
	if c.verb != "disable" {
		to = fmt.Sprintf(" to %d", c.levels[name])
	}
	past := map[string]string{"upgrade": "upgraded", "downgrade": "downgraded", "disable": "disabled"}[c.verb]
	switch {
	case failed != nil && c.dryRun:
		return fmt.Sprintf("Can not %s %s%s. %s", c.verb, name, to, failed)
	case failed != nil:
		return fmt.Sprintf("Could not %s %s%s. %s", c.verb, name, to, failed)
	case c.dryRun:
		return fmt.Sprintf("%s can be %s%s.", name, past, to)
	}
	return fmt.Sprintf("%s was %s%s.", name, past, to)
}
