package rebalance

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/balance/plan"
)

// Commands returns the names of the sub-commands of "cluster" that this package runs.
func Commands() []string { return []string{"rebalance", "drain"} }

// Options returns the options of one of Commands.
func Options(command string) *options.Set {
	value := func(name, value, byDefault, help string) options.Option {
		return options.Option{Name: name, Argument: options.Required, Value: value, Default: byDefault, Help: help}
	}
	list := []options.Option{
		value("bootstrap-server", "server to connect to", "", "REQUIRED: Brokers to connect to, as host:port, separated by commas."),
		value("command-config", "command config property file", "", "Properties for the admin client."),
		options.Option{Name: "execute", Help: "Run the plan. Without it, the command asks on a terminal, and otherwise only prints the plan."},
		options.Option{Name: "cancel", Help: "Cancel the running moves of an interrupted rebalance or drain, and remove its throttles."},
		value("throttle", "bytes per second", "50000000", "What each broker may send, and may receive, for the moves."),
		value("batch-size", "partitions", "50", "How many partitions move at a time."),
		value("exclude", "broker ids", "", "Brokers that keep their replicas and receive none, separated by commas."),
		value("size-tolerance", "percent", strconv.Itoa(balance.DefaultSizeTolerance), "How much less data one broker may hold than another. 100 ignores sizes."),
		options.Option{Name: "disable-rack-aware", Help: "Ignore broker.rack."},
		options.Option{Name: "verbose", Help: "List every move of the plan."},
		tool.OutputOption,
	}
	if command == "rebalance" {
		list = append(list,
			value("replication-factor", "replicas", "", "Only add replicas to the topics of --topic, until each partition has this many."),
			options.Option{Name: "topic", Argument: options.Required, Value: "topic", Many: true, Help: "A topic for --replication-factor. May be repeated."})
	}
	set := options.New(list...)
	set.About = "Usage: barnabas cluster rebalance --bootstrap-server HOST:PORT [--execute]\n\n" +
		"Evens out racks, replicas, bytes and leaders with the fewest moves. Run it again to resume."
	if command == "drain" {
		set.About = "Usage: barnabas cluster drain BROKER... --bootstrap-server HOST:PORT [--execute]\n\n" +
			"Moves all replicas off the brokers with these ids, and moves nothing else. Run it again to resume."
	}
	return set
}

// command is one call of rebalance or drain.
type command struct {
	o      tool.IO
	set    *options.Set
	goal   balance.Goal
	runner balance.Runner
	asJSON bool
	// canAsk is set if a user can answer a question on standard input.
	canAsk bool
}

// Run runs the sub-command that args begins with.
func Run(args []string, o tool.IO) int {
	return run(args, o, progress.IsTerminal(o.Stdin) && progress.IsTerminal(o.Stdout))
}

func run(args []string, o tool.IO, canAsk bool) int {
	c := &command{o: o, set: Options(args[0]), canAsk: canAsk}
	if done, exit := tool.Parse(c.set, args[1:], o); done {
		return exit
	}
	if err := c.readOptions(args[0]); err != nil {
		return tool.UsageExit(c.set, o, err)
	}
	a, err := tool.OpenAdmin(o, tool.TargetOf(c.set))
	if err == nil {
		defer a.Done()
		c.runner.Admin = a.Admin
		c.runner.Conn = a.Conn
		c.runner.Report = c.printProgress
		c.runner.Warn = func(message string) { o.Warnf("%s", message) }
		err = c.run()
	}
	if err != nil && o.Context.Err() != nil {
		return 1
	}
	return tool.Exit(o, err)
}

func (c *command) readOptions(name string) (err error) {
	number := func(option string, least, most int64) int64 {
		n, parseErr := strconv.ParseInt(c.set.Get(option), 10, 64)
		if parseErr != nil || n < least || n > most {
			err = fmt.Errorf("--%s must be a number from %d to %d", option, least, most)
		}
		return n
	}
	ids := func(words ...string) (ids []int32) {
		for word := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(words, " "), ",", " ")) {
			id, parseErr := strconv.ParseInt(word, 10, 32)
			if parseErr != nil || id < 0 {
				err = fmt.Errorf("%q is not a broker id", word)
			}
			ids = append(ids, int32(id))
		}
		return tool.SortedSet(ids)
	}
	c.asJSON, err = tool.WantsJSON(c.set.Get("o"), c.set.Has("o"))
	c.runner.Rate = number("throttle", balance.MinRate, balance.MaxRate)
	c.runner.BatchSize = int(number("batch-size", 1, 1000))
	c.goal = balance.Goal{Drain: ids(c.set.Rest()...), Exclude: ids(c.set.Get("exclude")),
		IgnoreRacks: c.set.Has("disable-rack-aware"), SizeTolerance: int(number("size-tolerance", 1, 100)) % 100}
	if name == "rebalance" && c.set.HasAny("topic", "replication-factor") {
		if !c.set.Has("topic") || !c.set.Has("replication-factor") || c.set.HasAny("cancel", "size-tolerance") {
			return errors.New("give --topic and --replication-factor together, and without --cancel or --size-tolerance")
		}
		c.goal.Topics = c.set.All("topic")
		c.goal.ReplicationFactor = int(number("replication-factor", 1, math.MaxInt16))
	}
	switch {
	case name == "rebalance" && len(c.set.Rest()) > 0:
		return fmt.Errorf("unexpected argument %q", c.set.Rest()[0])
	case err != nil:
		return err
	case name == "drain" && len(c.goal.Drain) == 0 && !c.set.Has("cancel"):
		return errors.New("name the broker to drain, as in: barnabas cluster drain 4")
	case len(tool.WithoutIDs(c.goal.Drain, c.goal.Exclude)) < len(c.goal.Drain):
		return errors.New("a broker cannot be both drained and excluded")
	}
	return errors.Join(tool.MissingArgument(c.set, "bootstrap-server"), tool.Excludes(c.set, "o", "execute"),
		tool.Excludes(c.set, "cancel", "execute", "o", "throttle", "batch-size", "exclude", "size-tolerance", "disable-rack-aware", "verbose"))
}

func (c *command) run() error {
	if c.set.Has("cancel") {
		n, err := c.runner.Cancel(c.o.Context)
		if err == nil {
			c.o.Printf("Cancelled %s. No throttle of rebalance or drain is left on the live brokers.\n", phrase.Counted(n, "move"))
		}
		return err
	}
	s, p, err := c.plan(nil)
	if err != nil {
		return err
	}
	if c.asJSON {
		return c.printJSON(p)
	}
	idle := c.printPlan(s, p)
	if !c.set.Has("execute") && (idle || !c.confirm()) {
		return c.o.Context.Err()
	}
	err = c.execute(s, p)
	if c.o.Context.Err() != nil {
		c.o.Errorf("Interrupted. Moves that have started continue under their throttle. Run the command again to resume, or with --cancel to undo them.\n")
	}
	return err
}

// plan reads the cluster and plans. The brokers in known existed earlier in this call: an
// unregistered broker disappears with its last replica.
func (c *command) plan(known []int32) (*balance.State, *plan.Plan, error) {
	s, err := c.runner.Read(c.o.Context)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range known {
		s.AddBroker(balance.Broker{ID: id})
	}
	p, err := s.Plan(c.goal)
	if errors.Is(err, balance.ErrMixedRacks) {
		err = tool.WithHint(err, "Set broker.rack on all brokers, or use --disable-rack-aware.")
	} else if err != nil {
		err = tool.WithHint(err, "barnabas cluster list-endpoints --include-fenced-brokers lists the brokers.")
	}
	if err != nil {
		return nil, nil, err
	}
	for _, change := range p.Brokers {
		if err := c.checkBroker(s.Broker(change.ID), change); err != nil {
			return nil, nil, err
		}
	}
	return s, p, nil
}

// checkBroker refuses a plan that does not fit on a broker, and a rebalance that a broker
// would undo by returning.
func (c *command) checkBroker(b *balance.Broker, change plan.BrokerChange) error {
	if !b.Live && change.Before.Replicas > 0 && len(c.goal.Drain) == 0 && !slices.Contains(c.goal.Exclude, b.ID) {
		return tool.WithHint(fmt.Errorf("broker %d is down and holds %s", b.ID, phrase.Counted(change.Before.Replicas, "replica")),
			"Start it, move its replicas with barnabas cluster drain %d, or leave it out with --exclude %[1]d.", b.ID)
	}
	free := int64(0)
	for _, d := range b.Dirs {
		if !d.Offline && !d.Cordoned {
			if d.Usable < 0 {
				return nil
			}
			free += d.Usable
		}
	}
	if growth := change.After.Bytes - change.Before.Bytes; len(b.Dirs) > 0 && growth > free {
		return tool.WithHint(fmt.Errorf("broker %d would grow by %s and has %s free", b.ID, balance.FormatBytes(growth), balance.FormatBytes(free)),
			"Add disk space, or leave it out with --exclude %d.", b.ID)
	}
	return nil
}

// confirm asks the user, if there is one.
func (c *command) confirm() bool {
	if c.canAsk {
		c.o.Printf("Run this plan? [y/N] ")
		answer := make(chan string, 1)
		go func() { // A read cannot be interrupted. If it blocks, it ends with the process.
			line, _ := bufio.NewReader(c.o.Stdin).ReadString('\n') // the end of the input is a no
			answer <- strings.ToLower(strings.TrimSpace(line))
		}()
		select {
		case word := <-answer:
			if word == "y" || word == "yes" {
				return true
			}
		case <-c.o.Context.Done():
		}
	}
	c.o.Printf("Nothing was changed. Add --execute to run this plan.\n")
	return false
}

// elects selects the partitions that get a preferred election even if they do not move.
func (c *command) elects(p *balance.Partition) bool {
	return len(c.goal.Drain) == 0 && len(c.goal.Topics) == 0 && !slices.Contains(c.goal.Exclude, p.Replicas[0])
}

// drainRounds bounds how often a drain plans again for topics that were created meanwhile.
const drainRounds = 3

func (c *command) execute(s *balance.State, p *plan.Plan) error {
	for round := 1; ; round++ {
		result, err := c.runner.Run(c.o.Context, s, p.Moves, c.elects)
		if err != nil {
			return fmt.Errorf("%w\nMoves that have started continue. Run the command again to resume, or with --cancel to undo them", err)
		}
		c.o.Printf("Reassigned %s and elected %s.\n", phrase.Counted(result.Moved, "partition"), phrase.Counted(result.Elected, "preferred leader"))
		if n := len(result.Failed); n > 0 {
			return tool.WithHint(fmt.Errorf("%s did not move:\n%s", phrase.Counted(n, "partition"), strings.Join(result.Failed[:min(n, listedMoves)], "\n")),
				"Run the command again for a new plan.")
		}
		if len(c.goal.Drain) == 0 {
			return c.checkFactor(s)
		}
		s, p, err = c.plan(slices.Concat(c.goal.Drain, c.goal.Exclude))
		if err != nil {
			return err
		}
		if len(p.Moves) == 0 || round == drainRounds {
			return c.checkEmpty(s)
		}
		c.o.Printf("Replicas were placed on the drained brokers meanwhile.\n")
		c.printPlan(s, p)
	}
}

// checkFactor fails if the plan from s has left out a partition that needs more replicas.
func (c *command) checkFactor(s *balance.State) error {
	for _, p := range s.Partitions {
		if (p.Leader < 0 || p.Moving()) && slices.Contains(c.goal.Topics, p.Topic) && len(p.Target()) < c.goal.ReplicationFactor {
			return tool.WithHint(fmt.Errorf("%s still has %s", p.String(), phrase.Counted(len(p.Target()), "replica")),
				"It had no leader, or was being reassigned. Run the command again when it has a leader.")
		}
	}
	return nil
}

func (c *command) checkEmpty(s *balance.State) error {
	for _, id := range c.goal.Drain {
		var left []string
		for _, p := range s.Partitions {
			if slices.Contains(p.Replicas, id) {
				left = append(left, p.String())
			}
		}
		if len(left) > 0 {
			return tool.WithHint(fmt.Errorf("broker %d still holds %s, such as %s", id, phrase.Counted(len(left), "replica"), left[0]),
				"A partition without a leader cannot be copied; barnabas doctor lists those. Otherwise run the command again.")
		}
		if n := s.Broker(id).Unlisted; n > 0 {
			return tool.WithHint(fmt.Errorf("broker %d still holds %s of topics that are not listed for this user", id, phrase.Counted(n, "replica")),
				"The command needs Describe on all topics. If a topic was just deleted, run it again.")
		}
		c.o.Printf("Broker %d holds no replicas.\n", id)
		if s.Broker(id).Host != "" {
			c.o.Printf("It can receive those of new topics until it is stopped and unregistered: barnabas cluster unregister --id %d\n", id)
		}
	}
	return nil
}
