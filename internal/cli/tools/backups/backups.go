package backups

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/objectstore"
)

// The exit codes besides 0, and 1 for a failure. They are those of doctor.
const (
	exitWarning  = 2
	exitCritical = 3
)

const maxParallelism = 1024

// reach is what a command opens before it runs.
type reach int

const (
	// anyCluster is a cluster, and its store if --storage-config is given.
	anyCluster reach = iota
	// tieredCluster is a cluster and its store.
	tieredCluster
	// onlyCluster is a cluster without its store.
	onlyCluster
	// onlyBackup is the store of --from.
	onlyBackup
)

// command is a subcommand of cluster. Its prepare checks the options, and returns what runs it.
type command struct {
	name    string
	about   string
	reach   reach
	options []options.Option
	prepare func(*options.Set) (func(*session) (exit int, err error), error)
}

func commands() []command {
	return []command{restoreCommand(), promoteCommand(), lostRecordsCommand(), pointsCommand(), verifyBackupCommand(), verifyStandbyCommand(), verifyCommand()}
}

// Commands returns the names of the subcommands of cluster that Run serves.
func Commands() []string {
	var names []string
	for _, c := range commands() {
		names = append(names, c.name)
	}
	return names
}

func lookUp(name string) command {
	for _, c := range commands() {
		if c.name == name {
			return c
		}
	}
	panic("BUG: no command " + name)
}

// Options returns the options of one of Commands.
func Options(name string) *options.Set {
	c := lookUp(name)
	set := options.New(slices.Concat(c.options, c.reach.options(), []options.Option{tool.OutputOption})...)
	set.About = c.about
	return set
}

func (r reach) options() []options.Option {
	if r == onlyBackup {
		return []options.Option{fromOption()}
	}
	storeHelp := "REQUIRED: A file with the rsm.config.* keys of those brokers."
	if r == anyCluster {
		storeHelp = "A file with the rsm.config.* keys of those brokers, if they have tiered storage."
	}
	all := []options.Option{
		{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "REQUIRED: Brokers to connect to, as host:port, separated by commas."},
		{Name: "storage-config", Argument: options.Required, Value: "server.properties", Help: storeHelp},
		{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the clients."},
	}
	return slices.DeleteFunc(all, func(o options.Option) bool { return r == onlyCluster && o.Name == "storage-config" })
}

// names returns the options that are required, and the one that names the store.
func (r reach) names() (required []string, store string) {
	switch r {
	case onlyBackup:
		return []string{"from"}, "from"
	case onlyCluster:
		return []string{"bootstrap-server"}, ""
	case tieredCluster:
		return []string{"bootstrap-server", "storage-config"}, "storage-config"
	}
	return []string{"bootstrap-server"}, "storage-config"
}

// session is one run of a command. Its cluster and the store's Bucket are nil if they are not in its reach.
type session struct {
	tool.IO
	asJSON  bool
	cluster *inspect.Cluster
	store   store
}

// Run runs the command that args[0] names, which is one of Commands.
func Run(args []string, o tool.IO) int {
	c := lookUp(args[0])
	set := Options(c.name)
	if done, exit := tool.Parse(set, args[1:], o); done {
		return exit
	}
	asJSON, formatErr := tool.WantsJSON(set.Get("o"), set.Has("o"))
	run, err := c.prepare(set)
	if len(set.Rest()) > 0 {
		err = fmt.Errorf("unexpected argument %q", set.Rest()[0])
	}
	required, storeOption := c.reach.names()
	if err := errors.Join(tool.MissingArgument(set, required...), formatErr, err); err != nil {
		return tool.UsageExit(set, o, err)
	}
	s := &session{IO: o.Synchronized(), asJSON: asJSON}
	if storeOption != "" && set.Has(storeOption) {
		s.store, err = openStore(s.IO, set, storeOption)
		if err != nil {
			return tool.Exit(o, err)
		}
		defer s.store.Close()
	}
	if c.reach != onlyBackup {
		disconnect, err := s.connect(set)
		if err != nil {
			return tool.Exit(o, err)
		}
		defer disconnect()
	}
	exit, err := run(s)
	if errors.Is(err, objectstore.ErrUnreachable) && !tool.HasOwnHint(err) {
		err = tool.WithHint(err, "Check that the object store is running, and can be reached from this machine.")
	}
	if err != nil {
		return tool.Exit(o, err)
	}
	return exit
}

func (s *session) connect(set *options.Set) (disconnect func(), err error) {
	admin, err := tool.OpenAdmin(s.IO, tool.TargetOf(set))
	if err != nil {
		return nil, err
	}
	s.cluster, err = clusterOf(admin, tool.TargetOf(set))
	if err != nil {
		admin.Done()
		return nil, err
	}
	return admin.Done, nil
}

func clusterOf(admin *tool.Admin, target tool.Target) (*inspect.Cluster, error) {
	shared, err := tool.ClientProperties(target)
	if err != nil {
		return nil, err
	}
	cluster := inspect.NewCluster(admin.Admin, admin.Conn, shared)
	cluster.NewConsumer = cloudclient.WithLogins(cluster.NewConsumer)
	cluster.NewProducer = cloudclient.WithLogins(cluster.NewProducer)
	return cluster, nil
}

func parallelismOption() options.Option {
	return options.Option{Name: "parallelism", Argument: options.Required, Value: "segments", Default: "16", Help: "How many segments are worked on at a time."}
}

func parallelismOf(set *options.Set) (int, error) {
	n, err := strconv.Atoi(set.Get("parallelism"))
	if err != nil || n < 1 || n > maxParallelism {
		return 0, fmt.Errorf("--parallelism must be a number from 1 to %d", maxParallelism)
	}
	return n, nil
}

func formatBytes(n int64) string {
	units := []string{"B", "kB", "MB", "GB", "TB", "PB"}
	size := float64(n)
	for size >= 1000 && len(units) > 1 {
		size /= 1000
		units = units[1:]
	}
	return fmt.Sprintf("%.3g %s", size, units[0])
}

// formatTime rounds up, so that the printed time of a restore point selects that point.
func formatTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.000Z")
}

// describeAge gives the age of a timestamp at a time. A timestamp between that time and now is 0s old.
func describeAge(timestamp, at time.Time) string {
	if ahead := time.Until(timestamp).Round(time.Second); ahead > 0 {
		return fmt.Sprintf("age unknown: timestamp %v in the future", ahead)
	}
	return max(0, at.Sub(timestamp)).Round(time.Second).String() + " old"
}

func printLines(s *session, prefix string, lines []string) {
	for _, line := range lines {
		s.Printf("%s%s\n", prefix, tool.Printable(line))
	}
}
