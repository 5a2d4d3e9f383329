package reassign

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

func LeaderElectionOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "host:port", Help: "The brokers to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "Config file", Help: "Properties for the admin client."},
		options.Option{Name: "admin.config", Argument: options.Required, Value: "config file", Help: "Use --command-config.", Deprecated: true},
		options.Option{Name: "election-type", Argument: options.Required, Value: "election type",
			Help: "preferred returns leadership to the first replica, if it is in sync. unclean elects any live replica of a partition without a leader, and can lose records."},
		options.Option{Name: "topic", Argument: options.Required, Value: "topic name", Help: "The topic of a single partition; needs --partition."},
		options.Option{Name: "partition", Argument: options.Required, Value: "partition id", Help: "The partition of --topic."},
		options.Option{Name: "all-topic-partitions", Help: "Elect leaders for all partitions that need it."},
		options.Option{Name: "path-to-json-file", Argument: options.Required, Value: "Path to JSON file",
			Help: `The partitions: {"partitions":[{"topic":"foo","partition":1}]}.`},
	)
}

// LeaderElection is kafka-leader-election.
func LeaderElection(args []string, o tool.IO) int {
	set := LeaderElectionOptions()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if set.Has("admin.config") && set.Has("command-config") {
		return tool.UsageExit(set, o, tool.Plain(`Option "[admin.config]" can't be used with option "[command-config]"`))
	}
	return tool.Exit(o, electLeaders(set, o))
}

// election is what a command line asks for.
type election struct {
	how        client.ElectionType
	name       string // of the type
	all        bool
	partitions []kafka.TopicPartition
}

func electLeaders(set *options.Set, o tool.IO) error {
	e, err := parseElection(set)
	if err != nil {
		return err
	}
	target := tool.TargetOf(set)
	if set.Has("admin.config") {
		o.Printf("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.\n")
		target.ConfigFile = set.Get("admin.config")
	}
	elected, err := e.hold(o, target)
	failed, err := tool.ResourceErrors(err, "partition ")
	switch tool.CodeOf(err) {
	case kafka.ErrNone:
		return e.report(o, elected, failed)
	case kafka.ErrRequestTimedOut:
		o.Printf("Timeout waiting for election results\n")
	case kafka.ErrClusterAuthorizationFailed:
		o.Printf("Not authorized to perform leader election\n")
	}
	return err
}

func (e election) hold(o tool.IO, target tool.Target) (map[client.TopicPartition]bool, error) {
	admin, err := tool.OpenAdmin(o, target)
	if err != nil {
		return nil, err
	}
	defer admin.Done()
	if e.all {
		return admin.ElectAllLeaders(o.Context, e.how)
	}
	return admin.ElectLeaders(o.Context, e.how, clientPartitions(e.partitions)...)
}

func checkElectionOptions(set *options.Set) error {
	missing := slices.DeleteFunc([]string{"bootstrap-server", "election-type"}, set.Has)
	_, one := set.OneOf("topic", "all-topic-partitions", "path-to-json-file")
	switch {
	case len(missing) > 0:
		return tool.AdminCommandError("Missing required option(s): %s", strings.Join(missing, ", "))
	case !one:
		return tool.AdminCommandError("One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file")
	case set.Has("topic") && !set.Has("partition"):
		return tool.AdminCommandError("Missing required option(s): partition")
	case set.Has("partition") && !set.Has("topic"):
		return tool.AdminCommandError("Option partition is only allowed if topic is used")
	}
	return nil
}

func parseElection(set *options.Set) (election, error) {
	e := election{name: strings.ToUpper(set.Get("election-type")), all: set.Has("all-topic-partitions")}
	if err := checkElectionOptions(set); err != nil {
		return e, err
	}
	if e.name == "UNCLEAN" {
		e.how = client.UncleanElection
	} else if e.name != "PREFERRED" {
		return e, tool.WithHint(tool.Plain("Cannot parse argument '%s' of option election-type", set.Get("election-type")), "The types are preferred and unclean.")
	}
	switch {
	case e.all:
		return e, nil
	case set.Has("topic"):
		n, _, err := set.Int("partition", 32)
		e.partitions = []kafka.TopicPartition{{Topic: set.Get("topic"), Partition: int32(n)}}
		return e, err
	}
	data, err := textfile.ReadBytes(set.Get("path-to-json-file"))
	if err == nil {
		e.partitions, err = parseElectionFile(data)
	}
	return e, err
}

func parseElectionFile(data []byte) ([]kafka.TopicPartition, error) {
	var file struct {
		Partitions []struct {
			Topic     *string `json:"topic"`
			Partition *int32  `json:"partition"`
		} `json:"partitions"`
	}
	if err := tool.DecodeJSONFile(data, &file); err != nil {
		return nil, err
	}
	if file.Partitions == nil {
		return nil, tool.AdminOperationError(`Replica election data is missing "partitions" field`)
	}
	var partitions []kafka.TopicPartition
	for i, p := range file.Partitions {
		if p.Topic == nil || p.Partition == nil {
			return nil, tool.AdminOperationError("Entry %d of partitions needs the fields topic and partition", i+1)
		}
		partitions = append(partitions, kafka.TopicPartition{Topic: *p.Topic, Partition: *p.Partition})
	}
	if twice := tool.Duplicates(partitions); len(twice) > 0 {
		return nil, tool.AdminOperationError("Replica election data contains duplicate partitions: [%s]", tool.JoinAll(tool.AsInHashMap(twice, tool.PartitionHash, tool.SmallestTable), ", "))
	}
	return partitions, nil
}

// report prints the results in the order of Apache Kafka's hash maps.
func (e election) report(o tool.IO, elected map[client.TopicPartition]bool, failed map[string]error) error {
	inMap := func(partitions []kafka.TopicPartition) []kafka.TopicPartition {
		return tool.AsInHashMap(partitions, tool.PartitionHash, tool.SmallestTable)
	}
	var changed, unneeded, rejected []kafka.TopicPartition
	for _, tp := range inMap(e.responseOrder(elected, failed)) {
		switch {
		case failed[tp.String()] != nil:
			rejected = append(rejected, tp)
		case elected[client.TopicPartition(tp)]:
			changed = append(changed, tp)
		default:
			unneeded = append(unneeded, tp)
		}
	}
	if len(changed) > 0 {
		o.Printf("Successfully completed leader election (%s) for partitions %s\n", e.name, tool.JoinAll(inMap(changed), ", "))
	}
	if len(unneeded) > 0 {
		o.Printf("Valid replica already elected for partitions %s\n", tool.JoinAll(inMap(unneeded), ", "))
	}
	for _, tp := range inMap(rejected) {
		o.Printf("Error completing leader election (%s) for partition: %s: %s\n", e.name, tp, tool.ExceptionText(failed[tp.String()]))
	}
	if len(rejected) > 0 {
		return tool.AdminCommandError("%d replica(s) could not be elected", len(rejected))
	}
	return nil
}

// responseOrder returns the partitions as Apache Kafka's tool receives them, which decides the
// order within a hash bucket: grouped by topic, in the order of its request.
func (e election) responseOrder(elected map[client.TopicPartition]bool, failed map[string]error) []kafka.TopicPartition {
	order := tool.AsInHashMap(e.partitions, tool.PartitionHash, tool.SmallestTable)
	if e.all {
		for tp := range elected {
			order = append(order, kafka.TopicPartition(tp))
		}
		for name := range failed {
			topic, number, _ := strings.CutLast(name, "-")
			n, _ := strconv.ParseInt(number, 10, 32) // the client formatted it
			order = append(order, kafka.TopicPartition{Topic: topic, Partition: int32(n)})
		}
		sorting.SortFunc(order, kafka.TopicPartition.Compare)
	}
	first := map[string]int{}
	for i, tp := range slices.Backward(order) {
		first[tp.Topic] = i
	}
	sorting.SortStableFunc(order, func(a, b kafka.TopicPartition) int { return first[a.Topic] - first[b.Topic] })
	return order
}
