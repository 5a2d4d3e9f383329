package checkup

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/clientkit/migration"
	"barnabas/internal/security/credentials/tlsconfig"
)

// The exit codes. A mistake on the command line is 1, as for every tool.
const (
	exitWarning  = 2
	exitCritical = 3
)

// Options returns the options of doctor.
func Options() *options.Set {
	set := options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Default: "localhost:9092", Help: "Brokers to connect to, as host:port, separated by commas. A chosen profile replaces the default."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the admin client."},
		options.Option{Name: "admin-config", Argument: options.Required, Value: "file",
			Help: "Properties for admin listeners: basic.auth.user.info=USER:PASSWORD, and ssl.* keys, any of which selects HTTPS."},
		options.Option{Name: "backup-url", Argument: options.Required, Value: "url",
			Help: "The address of barnabas backup, such as http://localhost:8084, to check that it keeps up. --admin-config applies to it."},
		options.Option{Name: "standby-url", Argument: options.Required, Value: "url",
			Help: "The address of barnabas standby, such as http://localhost:8085, to check that it keeps up. --admin-config applies to it."},
		options.Option{Name: "migration", Argument: options.Required, Many: true, Value: "server.properties",
			Help: "Instead of the cluster's health, check what would block or change a move to Barnabas. Repeat it with the file of each node."},
		options.Option{Name: "timeout", Argument: options.Required, Value: "ms", Default: "10000", Help: "The time for each connection and request."},
		options.Option{Name: "json", Help: "The same as -o json."},
		tool.OutputOption,
	)
	set.About = "Usage: barnabas doctor [--bootstrap-server HOST:PORT] [--migration FILE]... [--json]\n\n" +
		"Dials every advertised address, checks the cluster, and says what to do. It changes nothing.\n" +
		"The exit code is 0 for a healthy cluster, 2 for warnings, and 3 for critical problems.\n" +
		"With --migration it is 2 for changes and for what could not be read, and 3 for blockers."
	return set
}

// Doctor returns the command. Tools import no part of a node, so the caller supplies its rules.
func Doctor(server migration.Server) func([]string, tool.IO) int {
	return func(args []string, o tool.IO) int { return run(server, args, o) }
}

func run(server migration.Server, args []string, o tool.IO) int {
	set := Options()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	asJSON, formatErr := tool.WantsJSON(set.Get("o"), set.Has("o"))
	timeout, err := tool.MillisecondsOption(set, "timeout")
	if err == nil && timeout == 0 {
		err = errors.New("--timeout must be positive")
	} else if len(set.Rest()) > 0 {
		err = fmt.Errorf("unexpected argument %q", set.Rest()[0])
	} else if set.Has("command-config") && !set.Has("bootstrap-server") {
		err = tool.MissingArgument(set, "bootstrap-server") // the file is hardly for the default
	} else if set.Has("migration") && set.Has("admin-config") {
		err = errors.New("--admin-config has no use with --migration")
	}
	backupURL, backupErr := readServiceURL(set, "backup-url", "http://localhost:8084")
	standbyURL, standbyErr := readServiceURL(set, "standby-url", "http://localhost:8085")
	asJSON = asJSON || set.Has("json")
	if err := errors.Join(err, formatErr, backupErr, standbyErr); err != nil {
		return tool.UsageExit(set, o, err)
	}
	settings := doctor.Options{Timeout: timeout, BackupURL: backupURL, StandbyURL: standbyURL}
	if err := readAccess(set, &settings); err != nil {
		return tool.Exit(o, err)
	}
	a, err := tool.NewAdmin(o, tool.TargetOf(set))
	if err != nil {
		return tool.Exit(o, err)
	}
	defer a.Done()
	o.Progressf("checking the cluster")
	if set.Has("migration") {
		return checkMigration(o, a, asJSON, migration.Options{Server: server, Files: set.All("migration"), Environ: os.Environ(),
			Bootstrap: set.Get("bootstrap-server"), CommandConfig: set.Get("command-config"), Timeout: timeout})
	}
	report := doctor.Run(o.Context, a.Conn, settings)
	if !asJSON {
		printReport(o, report)
	} else if err := tool.PrintJSON(o, report); err != nil {
		return tool.Exit(o, err)
	}
	return map[doctor.Severity]int{doctor.Warning: exitWarning, doctor.Critical: exitCritical}[report.Status]
}

// readServiceURL returns nil without the option.
func readServiceURL(set *options.Set, option, example string) (u *url.URL, err error) {
	if !set.Has(option) {
		return u, nil
	}
	u, err = url.Parse(set.Get(option))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil {
		return nil, fmt.Errorf("--%s must be a URL such as %s; --admin-config sets a login", option, example)
	}
	return u, tool.Excludes(set, option, "migration")
}

func readAccess(set *options.Set, settings *doctor.Options) error {
	client, err := tool.ReadProperties(set.Get("command-config"), nil)
	if err != nil {
		return err
	}
	admin, err := tool.ReadProperties(set.Get("admin-config"), nil)
	if err != nil {
		return fmt.Errorf("--admin-config: %w", err)
	}
	settings.SecurityProtocol = strings.TrimSpace(client["security.protocol"])
	settings.AdminLogin = admin["basic.auth.user.info"]
	for key := range admin {
		if strings.HasPrefix(key, "ssl.") {
			loaded, err := tlsconfig.Load(admin)
			if err != nil {
				return fmt.Errorf("--admin-config: %w", err)
			}
			settings.AdminTLS = loaded.Client
			break
		}
	}
	return nil
}

func printReport(o tool.IO, r *doctor.Report) {
	if r.ClusterID != "" {
		o.Printf("Cluster %s. Brokers: %d. Partitions: %d. Addresses dialed: %d.\n", tool.Printable(r.ClusterID), r.Brokers, r.Partitions, r.Addresses)
	}
	o.Printf("Checks: %s.\n\n", strings.Join(r.Checks, ", "))
	counts := map[doctor.Severity]int{}
	for _, f := range r.Findings {
		counts[f.Severity]++
		o.Printf("%s %s: %s\n", strings.ToUpper(string(f.Severity)), f.Check, tool.Printable(f.Problem))
		for _, example := range f.Examples {
			o.Printf("    %s\n", tool.Printable(example))
		}
		o.Printf("  What to do: %s\n\n", tool.Printable(f.Action))
	}
	switch {
	case r.Verdict == doctor.PartlyChecked:
		o.Printf("No problems found, but not everything was checked. Notes: %d.\n", len(r.Findings))
	case r.Status == doctor.OK && len(r.Findings) > 0:
		o.Printf("No problems found. Notes: %d.\n", len(r.Findings))
	case r.Status == doctor.OK:
		o.Printf("No problems found.\n")
	default:
		o.Printf("Critical problems: %d. Warnings: %d.\n", counts[doctor.Critical], counts[doctor.Warning])
	}
}
