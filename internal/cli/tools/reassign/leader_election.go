package reassign

import (
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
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
	if done, exit := tool.Parse(set, args, o, ""); done {
		return exit
	}
	if set.Has("admin.config") && set.Has("command-config") {
		return tool.UsageExit(set, o, tool.Plain(`Option "[admin.config]" can't be used with option "[command-config]"`))
	}
	if err := electLeaders(set, o); err != nil {
		o.Errorf("%s\n%s\n", err, tool.ExceptionText(err))
		return 1
	}
	return 0
}

func electLeaders(set *options.Set, o tool.IO) error {
	req, typeName, err := electionRequest(set)
	if err != nil {
		return err
	}
	file := set.Get("command-config")
	if set.Has("admin.config") {
		o.Printf("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config instead.\n")
		file = set.Get("admin.config")
	}
	ctx, d, done, err := tool.OpenAdminConn(o, set.Get("bootstrap-server"), "", file)
	var resp kmsg.Response
	if err == nil {
		defer done()
		if resp, err = d.RequestActive(ctx, req); err == nil {
			err = tool.CodeError(resp.(*kmsg.ElectLeadersResponse).ErrorCode, nil)
		}
	}
	if err == nil {
		return reportElections(o, typeName, resp.(*kmsg.ElectLeadersResponse))
	}
	switch tool.Exception(err) {
	case kafka.ErrRequestTimedOut.Exception():
		o.Printf("Timeout waiting for election results\n")
	case kafka.ErrClusterAuthorizationFailed.Exception():
		o.Printf("Not authorized to perform leader election\n")
	}
	return err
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

// electionRequest returns the request of a command line and the name of its election type.
func electionRequest(set *options.Set) (req *kmsg.ElectLeadersRequest, typeName string, err error) {
	if err := checkElectionOptions(set); err != nil {
		return nil, "", err
	}
	req, typeName = kmsg.NewPtrElectLeadersRequest(), strings.ToUpper(set.Get("election-type"))
	if req.ElectionType = int8(slices.Index([]string{"PREFERRED", "UNCLEAN"}, typeName)); req.ElectionType < 0 {
		return nil, "", tool.NewFailure("joptsimple.OptionArgumentConversionException", "Cannot parse argument '"+set.Get("election-type")+"' of option election-type")
	}
	var partitions []kafka.TopicPartition
	switch {
	case set.Has("all-topic-partitions"):
		return req, typeName, nil
	case set.Has("topic"):
		n, _, err := set.Int("partition", 32)
		if err != nil {
			return nil, "", err
		}
		partitions = append(partitions, kafka.TopicPartition{Topic: set.Get("topic"), Partition: int32(n)})
	default:
		data, err := os.ReadFile(set.Get("path-to-json-file"))
		if err != nil {
			return nil, "", err
		}
		if partitions, err = parseElectionFile(data); err != nil {
			return nil, "", err
		}
	}
	// The list must not be nil even if the file names no partition: nil means all of them.
	req.Topics = []kmsg.ElectLeadersRequestTopic{}
	index := map[string]int{}
	for _, tp := range tool.AsInHashMap(partitions, tool.PartitionHash, tool.SmallestTable) {
		i, ok := index[tp.Topic]
		if !ok {
			i, req.Topics = len(req.Topics), append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: tp.Topic})
			index[tp.Topic] = i
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, tp.Partition)
	}
	return req, typeName, nil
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

func reportElections(o tool.IO, typeName string, resp *kmsg.ElectLeadersResponse) error {
	var order []kafka.TopicPartition
	results := map[kafka.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			order, results[tp] = append(order, tp), tool.CodeError(p.ErrorCode, p.ErrorMessage)
		}
	}
	var elected, unneeded, failed []kafka.TopicPartition
	for _, tp := range tool.AsInHashMap(order, tool.PartitionHash, tool.SmallestTable) {
		switch tool.CodeOf(results[tp]) {
		case kafka.ErrNone:
			elected = append(elected, tp)
		case kafka.ErrElectionNotNeeded:
			unneeded = append(unneeded, tp)
		default:
			failed = append(failed, tp)
		}
	}
	if len(elected) > 0 {
		o.Printf("Successfully completed leader election (%s) for partitions %s\n", typeName, tool.JoinAll(tool.AsInHashMap(elected, tool.PartitionHash, tool.SmallestTable), ", "))
	}
	if len(unneeded) > 0 {
		o.Printf("Valid replica already elected for partitions %s\n", tool.JoinAll(tool.AsInHashMap(unneeded, tool.PartitionHash, tool.SmallestTable), ", "))
	}
	for _, tp := range tool.AsInHashMap(failed, tool.PartitionHash, tool.SmallestTable) {
		o.Printf("Error completing leader election (%s) for partition: %s: %s\n", typeName, tp, tool.ExceptionText(results[tp]))
	}
	if len(failed) > 0 {
		return tool.AdminCommandError("%d replica(s) could not be elected", len(failed))
	}
	return nil
}
