package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
)

func LogDirsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "The server(s) to use for bootstrapping", Help: "The servers to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "Admin client property file", Help: "Properties for the admin client."},
		options.Option{Name: "describe", Help: "Describe the log directories of brokers."},
		options.Option{Name: "topic-list", Argument: options.Required, Value: "Topic list", Help: "The topics to list, separated by commas. The default is all topics."},
		options.Option{Name: "broker-list", Argument: options.Required, Value: "Broker list", Help: "The broker ids to query, separated by commas. The default is all live brokers."},
		tool.OutputOption,
	)
}

// LogDirs is kafka-log-dirs.
func LogDirs(args []string, o tool.IO) int {
	set := LogDirsOptions()
	if done, exit := tool.Parse(set, args, o, "bootstrap-server", "describe"); done {
		return exit
	}
	err := tool.WithAdmin(set, o, tool.TargetOf(set), func(a *tool.Admin, asJSON bool) error { return logDirs(set, a, asJSON) })
	return tool.Exit(o, tool.ClientError(err))
}

func logDirs(set *options.Set, admin *tool.Admin, asJSON bool) error {
	o := admin.IO
	brokers, err := brokersToAsk(admin, set.Get("broker-list"))
	if err != nil {
		return err
	}
	if !asJSON {
		fmt.Fprintln(o.Stdout, "Querying brokers for log directories information")
	}
	dirs, err := admin.DescribeLogDirs(o.Context, brokers...)
	if err != nil {
		return err
	}
	answer := describedBrokers{Version: 1, Brokers: []describedBroker{}}
	for _, id := range brokers {
		answer.Brokers = append(answer.Brokers, describeBroker(id, dirs, listOf(set.Get("topic-list"))))
	}
	if asJSON {
		return tool.PrintJSON(o, answer)
	}
	text, err := httpd.EncodeJSON(answer)
	if err != nil {
		panic("BUG: output that is no JSON: " + err.Error())
	}
	fmt.Fprintf(o.Stdout, "Received log directory information from brokers %s\n%s\n", tool.JoinIDs(brokers), text)
	return nil
}

// What the tool prints. The order of the fields is that of Apache's.
type (
	describedBrokers struct {
		Brokers []describedBroker `json:"brokers"`
		Version int               `json:"version"`
	}
	describedBroker struct {
		Broker  int32          `json:"broker"`
		LogDirs []describedDir `json:"logDirs"`
	}
	describedDir struct {
		Partitions []describedReplica `json:"partitions"`
		Error      *string            `json:"error"`
		LogDir     string             `json:"logDir"`
	}
	describedReplica struct {
		Partition string `json:"partition"`
		Size      int64  `json:"size"`
		OffsetLag int64  `json:"offsetLag"`
		IsFuture  bool   `json:"isFuture"`
	}
)

func listOf(text string) []string {
	return tool.Distinct(strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' }))
}

// brokersToAsk are the brokers of a list, or all of them.
func brokersToAsk(admin *tool.Admin, list string) ([]int32, error) {
	there, err := admin.NodeIDs(admin.IO.Context)
	if err != nil {
		return nil, err
	}
	var wanted, missing []int32
	for _, word := range listOf(list) {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return nil, tool.NumberFormatError(word)
		}
		wanted = append(wanted, int32(id))
		if !slices.Contains(there, int32(id)) {
			missing = append(missing, int32(id))
		}
	}
	switch {
	case len(missing) > 0:
		return nil, tool.Plain("The given brokers do not exist from --broker-list: %s. Current existent brokers: %s", tool.JoinIDs(missing), tool.JoinIDs(there))
	case len(wanted) == 0:
		return there, nil
	}
	return wanted, nil
}

// describeBroker selects a broker's directories, and in them the replicas of topics, or all
// replicas if topics is empty.
func describeBroker(id int32, dirs []client.LogDir, topics []string) describedBroker {
	out := describedBroker{Broker: id, LogDirs: []describedDir{}}
	for _, d := range dirs {
		if d.Broker != id {
			continue
		}
		dir := describedDir{LogDir: d.Path, Partitions: describedReplicas(d, topics)}
		if d.Err != nil {
			dir.Error = new(tool.Exception(d.Err))
		}
		out.LogDirs = append(out.LogDirs, dir)
	}
	return out
}

func describedReplicas(d client.LogDir, topics []string) []describedReplica {
	var selected []kafka.TopicPartition
	for tp := range d.Replicas {
		if len(topics) == 0 || slices.Contains(topics, tp.Topic) {
			selected = append(selected, kafka.TopicPartition(tp))
		}
	}
	sorting.SortFunc(selected, kafka.TopicPartition.Compare)
	out := []describedReplica{}
	for _, tp := range tool.AsInHashMap(selected, tool.PartitionHash, tool.SmallestTable) {
		r := d.Replicas[client.TopicPartition(tp)]
		out = append(out, describedReplica{Partition: tp.String(), Size: r.Size, OffsetLag: r.Lag, IsFuture: r.Future})
	}
	return out
}
