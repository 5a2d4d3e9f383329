package groups

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/tool"
)

// exportCSV writes new offsets as "topic,partition,offset", with the group first if withGroup.
// Names are not escaped, because --from-file has to read them back.
func exportCSV(results []groupOffsets, withGroup bool) string {
	var b strings.Builder
	for _, r := range results {
		for _, n := range r.offsets {
			if withGroup {
				b.WriteString(csvField(r.group) + ",")
			}
			fmt.Fprintf(&b, "%s,%d,%d\n", csvField(n.partition.Topic), n.partition.Partition, n.offset)
		}
	}
	return b.String()
}

// maxUnquoted is the length above which Jackson quotes a field whatever it contains.
const maxUnquoted = 24

// csvField quotes as Jackson does: long fields, and those with a character up to the comma.
func csvField(text string) string {
	if tool.Width(text) <= maxUnquoted && !strings.ContainsFunc(text, func(r rune) bool { return r <= ',' }) {
		return text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// resetPlan holds the offsets of --from-file by group, in the order of the file.
type resetPlan map[string][]newOffset

// readPlan reads a file of --from-file. See parsePlan for only.
func readPlan(path, only string) (resetPlan, error) {
	text, err := textfile.Read(path)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return nil, tool.WithHint(tool.Plain("java.io.IOException: Unable to read file %s", path), "%v", err)
	} else if err != nil {
		return nil, err
	}
	plan, err := parsePlan(string(text), only)
	if err != nil {
		return nil, tool.WithHint(fmt.Errorf("%s: %w", path, err),
			"Each line is group,topic,partition,offset, or topic,partition,offset with a single --group. There is no header. --export prints such a file.")
	}
	return plan, nil
}

// parsePlan parses what exportCSV writes, also after an editor or a spreadsheet has saved it.
// Lines may lack the group if only names one; the first line decides for all.
func parsePlan(text, only string) (resetPlan, error) {
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	reader := csv.NewReader(strings.NewReader(trimAfterQuotes(text)))
	reader.FieldsPerRecord = -1
	plan := resetPlan{}
	columns := 0
	for {
		fields, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return plan, nil
		} else if err != nil {
			return nil, err
		}
		line, _ := reader.FieldPos(0)
		for len(fields) > 0 && strings.TrimSpace(fields[len(fields)-1]) == "" {
			fields = fields[:len(fields)-1]
		}
		if len(fields) == 0 {
			continue
		}
		if columns == 0 {
			columns = 3
			if only == "" || len(fields) > 3 {
				columns = 4
			}
		}
		group, offset, err := parsePlanLine(fields, columns, only)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		plan[group] = append(plan[group], offset)
	}
}

// trimAfterQuotes removes the white space between a closing quote and the end of its field, which
// Apache Kafka's tool skips and package csv rejects.
func trimAfterQuotes(text string) string {
	parts := strings.Split(text, `"`)
	for i := 2; i < len(parts); i += 2 { // the even parts are outside quotes
		rest := strings.TrimLeft(parts[i], " \t")
		if rest != "" || i == len(parts)-1 { // two quotes must not join into an escaped one
			parts[i] = rest
		}
	}
	return strings.Join(parts, `"`)
}

func parsePlanLine(fields []string, columns int, group string) (string, newOffset, error) {
	switch {
	case len(fields) == 1 && strings.ContainsAny(fields[0], ";\t"):
		return "", newOffset{}, errors.New("fields must be separated by commas, not by semicolons or tabs")
	case len(fields) != columns:
		return "", newOffset{}, fmt.Errorf("expected %d fields, found %d", columns, len(fields))
	case columns == 4:
		group = fields[0]
		fields = fields[1:]
	}
	partition, err := strconv.ParseInt(strings.TrimSpace(fields[1]), 10, 32)
	if err != nil {
		return "", newOffset{}, fmt.Errorf("partition %q is not a number", fields[1])
	}
	offset, err := strconv.ParseInt(strings.TrimSpace(fields[2]), 10, 64)
	if err != nil {
		return "", newOffset{}, fmt.Errorf("offset %q is not a number", fields[2])
	}
	return group, newOffset{partition: client.TopicPartition{Topic: strings.TrimSpace(fields[0]), Partition: int32(partition)}, offset: offset}, nil
}
