package tool

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/options"
)

// OutputOption is -o json of tools on joptsimple: output for programs. Kafka's
// tools have no such option.
var OutputOption = options.Option{Name: "o", Argument: options.Required, Value: "format", Help: "The output format: json prints one JSON document instead of text."}

// OutputArgument is the same for tools on argparse4j.
var OutputArgument = argparse.Option{Long: "--output", Short: "-o"}

// WantsJSON says whether JSON is asked for: by the option that a command line has, or
// not.
func WantsJSON(format string, given bool) (asJSON bool, err error) {
	if given && format != "json" {
		return false, Plain("-o %s is not supported: only json is", format)
	}
	return given, nil
}

// WantsJSONOf is WantsJSON for a tool of which only some sub-commands print JSON.
func WantsJSONOf(args *argparse.Args, commands ...string) (asJSON bool, err error) {
	asJSON, err = WantsJSON(args.Value("--output"))
	if asJSON && !slices.Contains(commands, args.Command) {
		return false, Plain("-o json is not supported by %s: only %s can print it", args.Command, strings.Join(commands, ", "))
	}
	return asJSON, err
}

// PrintJSON writes one document, indented, with a line end.
func PrintJSON(o IO, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic("BUG: output that is no JSON: " + err.Error())
	}
	_, err = fmt.Fprintf(o.Stdout, "%s\n", text)
	return err
}

// TopicPartition is how JSON names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// PartitionOffset is a partition with an offset.
type PartitionOffset struct {
	TopicPartition
	Offset int64 `json:"offset"`
}

// PrintTable writes rows in columns as wide as their longest cell, with a tab
// behind each, as Apache's ToolsUtils does.
func PrintTable(o IO, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], Width(cell))
		}
	}
	for _, row := range rows {
		for i, cell := range row {
			o.Printf("%s\t", Pad(cell, widths[i]))
		}
		fmt.Fprintln(o.Stdout)
	}
}

// OrNull returns a nullable string as Java prints it.
func OrNull(text *string) string {
	if text == nil {
		return "null"
	}
	return *text
}
