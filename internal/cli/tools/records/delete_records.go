package records

import (
	"fmt"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

func DeleteRecordsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server(s) to use for bootstrapping", Help: "The servers to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file path", Help: "Properties for the admin client."},
		options.Option{Name: "offset-json-file", Argument: options.Required, Value: "Offset json file path",
			Help: `A file {"partitions":[{"topic":"foo","partition":1,"offset":1}],"version":1}: records below the offsets are deleted. Offset -1 deletes all.`},
		tool.OutputOption,
	)
}

// DeleteRecords is kafka-delete-records. As Apache's it exits with 0 when single
// partitions are refused.
func DeleteRecords(args []string, o tool.IO) int {
	set := DeleteRecordsOptions()
	if done, exit := tool.Parse(set, args, o, "bootstrap-server", "offset-json-file"); done {
		return exit
	}
	return tool.Exit(o, tool.ClientError(deleteRecords(set, o)))
}

// deletedRecords is what became of one partition.
type deletedRecords struct {
	Topic        string `json:"topic"`
	Partition    int32  `json:"partition"`
	LowWatermark int64  `json:"lowWatermark"`
	Error        string `json:"error,omitempty"`
}

func deleteRecords(set *options.Set, o tool.IO) error {
	asJSON, err := tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return err
	}
	text, err := textfile.ReadBytes(set.Get("offset-json-file"))
	if err != nil {
		return err
	}
	order, offsets, err := ParseOffsetFile(text)
	if err != nil {
		return err
	}
	admin, err := tool.OpenAdmin(o, tool.TargetOf(set))
	if err != nil {
		return err
	}
	defer admin.Done()
	if !asJSON {
		fmt.Fprintln(o.Stdout, "Executing records delete operation")
	}
	results, err := deleteBefore(admin, order, offsets)
	if err != nil {
		return err
	}
	if asJSON {
		return tool.PrintJSON(o, results)
	}
	fmt.Fprintln(o.Stdout, "Records delete operation completed:")
	for _, r := range results {
		if r.Error != "" {
			fmt.Fprintf(o.Stdout, "partition: %s-%d\terror: %s\n", r.Topic, r.Partition, r.Error)
		} else {
			fmt.Fprintf(o.Stdout, "partition: %s-%d\tlow_watermark: %d\n", r.Topic, r.Partition, r.LowWatermark)
		}
	}
	return nil
}

// ParseOffsetFile reads the file of offsets. The partitions come in the order of
// the file.
func ParseOffsetFile(text []byte) ([]kafka.TopicPartition, map[kafka.TopicPartition]int64, error) {
	var file struct {
		Version    *int `json:"version"`
		Partitions *[]struct {
			Topic     *string `json:"topic"`
			Partition *int32  `json:"partition"`
			Offset    *int64  `json:"offset"`
		} `json:"partitions"`
	}
	if err := tool.DecodeJSONFile(text, &file); err != nil {
		return nil, nil, err
	}
	if err := tool.CheckFileVersion(file.Version); err != nil {
		return nil, nil, err
	}
	if file.Partitions == nil {
		return nil, nil, tool.AdminOperationError("Missing partitions field")
	}
	var order []kafka.TopicPartition
	offsets, twice := map[kafka.TopicPartition]int64{}, map[string]bool{}
	for i, p := range *file.Partitions {
		if p.Topic == nil || p.Partition == nil || p.Offset == nil {
			return nil, nil, tool.AdminOperationError("Entry %d of partitions needs the fields topic, partition and offset", i+1)
		}
		tp := kafka.TopicPartition{Topic: *p.Topic, Partition: *p.Partition}
		if _, again := offsets[tp]; again {
			twice[tp.String()] = true
			continue
		}
		order, offsets[tp] = append(order, tp), *p.Offset
	}
	if len(twice) > 0 {
		return nil, nil, tool.AdminOperationError("Offset json file contains duplicate topic partitions: %s", strings.Join(sorting.Keys(twice), ","))
	}
	return order, offsets, nil
}

// deleteBefore returns the result of each partition, in the order of Apache Kafka's tool.
func deleteBefore(admin *tool.Admin, order []kafka.TopicPartition, offsets map[kafka.TopicPartition]int64) ([]deletedRecords, error) {
	before := map[client.TopicPartition]int64{}
	topics := []string{}
	var partitions []client.TopicPartition
	for _, tp := range order {
		before[client.TopicPartition(tp)] = offsets[tp]
		partitions = append(partitions, client.TopicPartition(tp))
		topics = append(topics, tp.Topic)
	}
	metadata, err := admin.Conn.Metadata(admin.IO.Context, tool.SortedSet(topics))
	if err != nil {
		return nil, err
	}
	warnOfMissingLeaders(admin, metadata, partitions)
	lowWatermarks, err := admin.DeleteRecords(admin.IO.Context, before)
	failed, err := tool.ResourceErrors(err, "partition ")
	if err != nil {
		return nil, err
	}
	out := []deletedRecords{}
	for _, tp := range tool.AsInHashMap(order, tool.PartitionHash, tool.SmallestTable) {
		r := deletedRecords{Topic: tp.Topic, Partition: tp.Partition, LowWatermark: lowWatermarks[client.TopicPartition(tp)]}
		if err := failed[tp.String()]; err != nil {
			r.LowWatermark = -1
			r.Error = tool.ExceptionText(err)
		}
		out = append(out, r)
	}
	return out, nil
}
