package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

func ReassignOptions() *options.Set {
	return options.New(
		options.Option{Name: "generate", Help: "Propose a plan that spreads the topics of --topics-to-move-json-file over --broker-list. Nothing is changed."},
		options.Option{Name: "execute", Help: "Start the reassignment in --reassignment-json-file."},
		options.Option{Name: "verify", Help: "Report the progress of the reassignment in --reassignment-json-file, and remove the throttles once no reassignment is running."},
		options.Option{Name: "cancel", Help: "Cancel the reassignment in --reassignment-json-file."},
		options.Option{Name: "list", Help: "List the running reassignments."},
		options.Option{Name: "bootstrap-server", Argument: options.Optional, Value: "Server(s) to use for bootstrapping", Help: "The brokers to connect to."},
		options.Option{Name: "bootstrap-controller", Argument: options.Optional, Value: "bootstrap controller to connect to", Help: "The controllers to connect to, for --list and --cancel."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "Admin client property file", Help: "Properties for the admin client."},
		options.Option{Name: "reassignment-json-file", Argument: options.Required, Value: "manual assignment json file path",
			Help: `The plan: {"version":1,"partitions":[{"topic":"foo","partition":1,"replicas":[1,2],"log_dirs":["any","/data/2"]}]}. log_dirs is optional.`},
		options.Option{Name: "topics-to-move-json-file", Argument: options.Required, Value: "topics to reassign json file path",
			Help: `The topics for --generate: {"version":1,"topics":[{"topic":"foo"}]}.`},
		options.Option{Name: "broker-list", Argument: options.Required, Value: "brokerlist", Help: "The brokers for --generate, such as 1,2,3."},
		options.Option{Name: "disable-rack-aware", Help: "Ignore racks in --generate."},
		options.Option{Name: "throttle", Argument: options.Required, Value: "throttle", Default: "-1",
			Help: "Limit the copying between brokers to this many bytes per second. Execute again with --additional to change it."},
		options.Option{Name: "replica-alter-log-dirs-throttle", Argument: options.Required, Value: "replicaAlterLogDirsThrottle", Default: "-1",
			Help: "Limit the copying between the log directories of a broker to this many bytes per second."},
		options.Option{Name: "timeout", Argument: options.Required, Value: "timeout", Default: "10000",
			Help: "How many milliseconds to wait for moves between log directories to start."},
		options.Option{Name: "additional", Help: "Execute although other reassignments are running."},
		options.Option{Name: "preserve-throttles", Help: "Keep the throttles after --verify or --cancel."},
		options.Option{Name: "disallow-replication-factor-change", Help: "Reject partitions whose replication factor the plan would change."},
	)
}

// reassignAction is an action with the options that it needs and those that it accepts,
// besides --bootstrap-server and --command-config.
type reassignAction struct {
	name                string
	required, permitted []string
	run                 func(*reassignTool) error
}

func reassignActions() []reassignAction {
	plan := []string{"reassignment-json-file"}
	return []reassignAction{
		{"generate", []string{"topics-to-move-json-file", "broker-list"}, []string{"disable-rack-aware"}, (*reassignTool).generate},
		{"execute", plan, []string{"additional", "throttle", "replica-alter-log-dirs-throttle", "timeout", "disallow-replication-factor-change"}, (*reassignTool).execute},
		{"verify", plan, []string{"preserve-throttles"}, (*reassignTool).verify},
		{"cancel", plan, []string{"bootstrap-controller", "preserve-throttles", "timeout"}, (*reassignTool).cancel},
		{"list", nil, []string{"bootstrap-controller"}, (*reassignTool).list},
	}
}

// reassignTool is one run of kafka-reassign-partitions.
type reassignTool struct {
	set *options.Set
	o   tool.IO

	throttle, logDirThrottle int64 // bytes per second; negative for none
	moveTimeout              time.Duration

	ctx context.Context

	// Set by begin.
	admin *tool.Admin
	nodes []int32 // the live brokers, or the registered controllers
}

// ReassignPartitions is kafka-reassign-partitions. Like Apache Kafka's, it prints errors
// other than usage errors to standard output.
func ReassignPartitions(args []string, o tool.IO) int {
	t := &reassignTool{set: ReassignOptions(), o: o, ctx: o.Context}
	if done, exit := tool.Parse(t.set, args, o); done {
		return exit
	}
	action, err := chooseReassignAction(t.set)
	if err != nil {
		return tool.UsageExit(t.set, o, err)
	}
	defer func() {
		if t.admin != nil {
			t.admin.Done()
		}
	}()
	err = t.readNumbers()
	if err == nil {
		err = tool.ClientError(action.run(t))
	}
	var terse *tool.PlainError
	var failedCall *tool.ExecutionError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &failedCall):
		o.Printf("Error: %s\njava.util.concurrent.ExecutionException: %s\n", err, err)
	case errors.As(err, &terse):
		o.Printf("%s\n", err)
	default:
		o.Printf("Error: %s\n%s: %s\n", err, tool.Exception(err), err)
		if caused := new(causedError); errors.As(err, &caused) {
			o.Printf("Caused by: %s\n", tool.ExceptionText(caused.cause))
		}
	}
	o.PrintHint(err)
	return 1
}

// causedError is an error that Apache Kafka's tool reports with a cause.
type causedError struct {
	error
	cause error
}

func (e *causedError) Unwrap() error { return e.error }

func chooseReassignAction(set *options.Set) (reassignAction, error) {
	actions := slices.DeleteFunc(reassignActions(), func(a reassignAction) bool { return !set.Has(a.name) })
	switch {
	case len(actions) != 1:
		return reassignAction{}, tool.Plain("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
	case set.Has("bootstrap-server") && set.Has("bootstrap-controller"):
		return reassignAction{}, tool.Plain("Please don't specify both --bootstrap-server and --bootstrap-controller")
	case set.Get("bootstrap-server") == "" && set.Get("bootstrap-controller") == "":
		return reassignAction{}, tool.Plain("Please specify either --bootstrap-server or --bootstrap-controller")
	}
	a := actions[0]
	if err := tool.MissingArgument(set, a.required...); err != nil {
		return a, err
	}
	accepted := slices.Concat(a.required, a.permitted, []string{a.name, "bootstrap-server", "command-config"})
	for _, name := range set.Given() {
		if !slices.Contains(accepted, name) {
			return a, tool.Plain(`Option "[%s]" can't be used with action "[%s]"`, name, a.name)
		}
	}
	return a, nil
}

func (t *reassignTool) readNumbers() (err error) {
	t.throttle, _, err = t.set.Int("throttle", 64)
	if err != nil {
		return err
	}
	t.logDirThrottle, _, err = t.set.Int("replica-alter-log-dirs-throttle", 64)
	if err != nil {
		return err
	}
	t.moveTimeout, err = tool.MillisecondsOption(t.set, "timeout")
	return err
}

func (t *reassignTool) readPlan() (*reassignmentPlan, error) {
	data, err := textfile.ReadBytes(t.set.Get("reassignment-json-file"))
	if err != nil {
		return nil, err
	}
	return parseReassignmentPlan(data)
}

// begin connects and returns the reassignments that are running.
func (t *reassignTool) begin() (running reassignments, err error) {
	target := tool.TargetOf(t.set)
	target.Controllers = t.set.Get("bootstrap-controller")
	t.admin, err = tool.OpenAdmin(t.o, target)
	if err != nil {
		return nil, err
	}
	t.nodes, err = t.admin.NodeIDs(t.ctx)
	if err != nil {
		return nil, err
	}
	listed, err := t.admin.ListPartitionReassignments(t.ctx)
	running = reassignments{}
	for tp, r := range listed {
		running[kafka.TopicPartition(tp)] = r
	}
	return running, err
}

// reassignments holds the running reassignments.
type reassignments map[kafka.TopicPartition]client.PartitionReassignment

func (t *reassignTool) list() error {
	running, err := t.begin()
	if err != nil {
		return err
	}
	if len(running) == 0 {
		t.o.Printf("No partition reassignments found.\n")
		return nil
	}
	t.o.Printf("Current partition reassignments:\n")
	for _, tp := range sortedPartitions(running) {
		r := running[tp]
		line := fmt.Sprintf("%s: replicas: %s.", tp, tool.JoinIDs(r.Replicas))
		if len(r.Adding) > 0 {
			line += fmt.Sprintf(" adding: %s.", tool.JoinIDs(r.Adding))
		}
		if len(r.Removing) > 0 {
			line += fmt.Sprintf(" removing: %s.", tool.JoinIDs(r.Removing))
		}
		t.o.Printf("%s\n", line)
	}
	return nil
}

func (t *reassignTool) execute() error {
	plan, err := t.readPlan()
	if err != nil {
		return err
	}
	if err := plan.checkExecutable(); err != nil {
		return err
	}
	running, err := t.begin()
	if err != nil {
		return err
	}
	if len(running) > 0 && !t.set.Has("additional") {
		return tool.Plain("Cannot execute because there is an existing partition assignment.  Use --additional to override this and " +
			"create a new partition assignment in addition to the existing one. The --additional flag can also be used to " +
			"change the throttle by resubmitting the current reassignment.")
	}
	for _, id := range plan.target.brokers() {
		if !slices.Contains(t.nodes, id) {
			return tool.AdminCommandError("Unknown broker id %d", id)
		}
	}
	current, err := t.currentAssignmentOf(plan.target)
	if err != nil {
		return err
	}
	refused, err := t.checkRedundancy(plan.target, current, running)
	if err != nil {
		return err
	}
	if len(refused) > 0 {
		return tool.Plain("Nothing was started, because of:\n%s", strings.Join(refused, "\n"))
	}
	rollback, err := t.formatWithLogDirs(current)
	if err != nil {
		return err
	}
	t.o.Printf("Current partition replica assignment\n\n%s\n\nSave this to use as the --reassignment-json-file option during rollback\n", rollback)
	if err := t.setThrottles(plan, current, running); err != nil {
		return err
	}
	failed, err := t.startReassignments(plan.target)
	if err != nil {
		return err
	}
	if len(failed) > 0 {
		return tool.Plain("Error reassigning partition(s):\n%s", strings.Join(failed, "\n"))
	}
	t.o.Printf("Successfully started partition reassignment%s for %s\n", plural(len(plan.target)), tool.JoinAll(sortedPartitions(plan.target), ","))
	return t.startMoves(plan.logDirs)
}

func (t *reassignTool) verify() error {
	plan, err := t.readPlan()
	if err != nil {
		return err
	}
	running, err := t.begin()
	if err != nil {
		return err
	}
	current, _, err := t.describeAssignment(plan.target.topics())
	if err != nil {
		return err
	}
	t.o.Printf("Status of partition reassignment:\n")
	for _, tp := range sortedPartitions(plan.target) {
		if _, ok := running[tp]; ok {
			t.o.Printf("Reassignment of partition %s is still in progress.\n", tp)
		} else if slices.Equal(current[tp], plan.target[tp]) {
			t.o.Printf("Reassignment of partition %s is completed.\n", tp)
		} else {
			t.o.Printf("There is no active reassignment of partition %s, but replica set is %s rather than %s.\n", tp, tool.JoinIDs(current[tp]), tool.JoinIDs(plan.target[tp]))
		}
	}
	moving, err := t.verifyMoves(plan.logDirs)
	// Throttle rates belong to brokers, so they stay while any reassignment runs.
	if err != nil || moving || len(running) > 0 || t.set.Has("preserve-throttles") {
		return err
	}
	return t.clearThrottles(plan.target.topics(), plan.target.brokers())
}

func (t *reassignTool) cancel() error {
	plan, err := t.readPlan()
	if err != nil {
		return err
	}
	if t.set.Has("bootstrap-controller") && len(plan.logDirs) > 0 {
		return tool.Plain("Moves between log directories cannot be cancelled with --bootstrap-controller. Use --bootstrap-server.")
	}
	running, err := t.begin()
	if err != nil {
		return err
	}
	cancelled := assignment{}
	brokers := plan.target.brokers()
	for tp := range plan.target {
		if r, ok := running[tp]; ok {
			cancelled[tp] = nil
			brokers = append(brokers, r.Replicas...)
		}
	}
	refused, err := t.checkRedundancy(cancelled, nil, running)
	if err != nil {
		return err
	}
	if len(refused) > 0 {
		return tool.Plain("Nothing was cancelled, because of:\n%s", strings.Join(refused, "\n"))
	}
	if len(cancelled) == 0 {
		t.o.Printf("None of the specified partition reassignments are active.\n")
	} else {
		failed, err := t.cancelReassignments(sortedPartitions(cancelled))
		if err != nil {
			return err
		}
		if len(failed) > 0 {
			return tool.Plain("Error cancelling partition reassignment%s for:\n%s", plural(len(failed)), strings.Join(failed, "\n"))
		}
		t.o.Printf("Successfully cancelled partition reassignment%s for: %s\n", plural(len(cancelled)), tool.JoinAll(sortedPartitions(cancelled), ","))
	}
	if err := t.cancelMoves(plan.logDirs); err != nil || t.set.Has("preserve-throttles") {
		return err
	}
	return t.clearThrottles(plan.target.topics(), brokers)
}

func sortedPartitions[V any](m map[kafka.TopicPartition]V) []kafka.TopicPartition {
	return sorting.KeysFunc(m, kafka.TopicPartition.Compare)
}

func plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}
