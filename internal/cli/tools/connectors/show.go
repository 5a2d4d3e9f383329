package connectors

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/task"
)

func (c *call) printJSON(v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(c.Stdout, tool.PrintableJSON(string(text)))
	return err
}

// printTable prints columns without padding after the last one, which may be long.
func (c *call) printTable(rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], tool.Width(cell))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(tool.Pad(cell, widths[i]+2))
		}
		c.Printf("%s\n", strings.TrimRight(line.String(), " "))
	}
}

// description is what is known of a connector. One that was just created has no status.
type description struct {
	Info   herder.ConnectorInfo    `json:"info"`
	Status *herder.ConnectorStatus `json:"status"`
	Topics []string                `json:"topics,omitempty"`
}

func (c *call) list([]string) error {
	var all map[string]description
	if err := c.do("GET", "/connectors?expand=info", nil, &all); err != nil {
		return err
	}
	var statuses map[string]description
	if err := c.do("GET", "/connectors?expand=status", nil, &statuses); err != nil {
		return err
	}
	rows := [][]string{{"NAME", "TYPE", "STATE", "TASKS", "CLASS"}}
	for _, name := range sorting.Keys(all) {
		d := description{Info: all[name].Info, Status: statuses[name].Status}
		all[name] = d
		status := cmp.Or(d.Status, &herder.ConnectorStatus{Connector: herder.InstanceStatus{State: herder.Unassigned}})
		rows = append(rows, []string{name, d.Info.Type, stateOf(status.Connector), countStates(status.Tasks), d.Info.Config["connector.class"]})
	}
	if c.asJSON {
		return c.printJSON(all)
	}
	c.printTable(withOwners(rows, all))
	return nil
}

// stateOf returns a state, and marks one that hides a lack of progress or records that were not delivered as they were.
func stateOf(status herder.InstanceStatus) string {
	for _, mark := range [][2]string{{task.StalledPrefix, "stalled"}, {task.RetryingPrefix, "retrying"}, {task.SkippedPrefix, "skipped records"},
		{task.DroppedPrefix, "dropped records"}, {task.GapPrefix, "possible gap"}, {task.AlteredPrefix, "altered records"}} {
		if strings.Contains("\n"+status.Trace, "\n"+mark[0]) {
			return string(status.State) + " (" + mark[1] + ")"
		}
	}
	return string(status.State)
}

// countStates returns a text such as "1 FAILED, 3 RUNNING".
func countStates(tasks []herder.TaskStatus) string {
	counts := map[string]int{}
	for _, task := range tasks {
		counts[stateOf(task.InstanceStatus)]++
	}
	var parts []string
	for _, state := range sorting.Keys(counts) {
		parts = append(parts, fmt.Sprint(counts[state], " ", state))
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

func (c *call) describe(names []string) error {
	var d description
	path := connectorPath(names[0])
	if err := c.do("GET", path, nil, &d.Info); err != nil {
		return err
	}
	if err := c.do("GET", path+"/status", nil, &d.Status); err != nil && !hasStatus(err, http.StatusNotFound) {
		return err
	}
	var used map[string]struct{ Topics []string }
	if err := c.do("GET", path+"/topics", nil, &used); err != nil && !hasStatus(err, http.StatusForbidden) {
		return err
	}
	d.Topics = sorting.Sorted(slices.Values(used[names[0]].Topics))
	if c.asJSON {
		return c.printJSON(d)
	}
	head := [][]string{{"Name:", d.Info.Name}, {"Type:", d.Info.Type}}
	if owner := confine.OwnerOf(d.Info.Config); owner != "" {
		head = append(head, []string{"Owner:", owner})
	}
	c.printTable(append(head, []string{"Topics:", strings.Join(d.Topics, ", ")}))
	if d.Status != nil {
		c.printStates(d.Status)
	}
	c.Printf("\n")
	for _, key := range sorting.Keys(d.Info.Config) {
		c.Printf("%s\n", tool.Printable(key+"="+d.Info.Config[key]))
	}
	return nil
}

func (c *call) printStates(status *herder.ConnectorStatus) {
	rows := [][]string{{"INSTANCE", "STATE", "WORKER"}, {"connector", stateOf(status.Connector), status.Connector.WorkerID}}
	traces := []string{"", status.Connector.Trace}
	for _, task := range status.Tasks {
		rows = append(rows, []string{fmt.Sprint("task ", task.ID), stateOf(task.InstanceStatus), task.WorkerID})
		traces = append(traces, task.Trace)
	}
	c.Printf("\n")
	c.printTable(rows)
	c.printDeliveries(status.Tasks)
	for i, trace := range traces {
		if trace == "" {
			continue
		}
		title := "Failure"
		if strings.HasPrefix(rows[i][1], task.Running) {
			title = "Status"
		}
		c.Printf("\n%s of %s:\n", title, rows[i][0])
		for line := range strings.SplitSeq(strings.TrimSpace(trace), "\n") {
			c.Printf("  %s\n", tool.Printable(strings.ReplaceAll(line, "\t", "  ")))
		}
	}
}

// printDeliveries prints each guarantee that some task gives. Apache Kafka's worker reports none.
func (c *call) printDeliveries(tasks []herder.TaskStatus) {
	var printed []string
	for _, task := range tasks {
		if task.Delivery != "" && !slices.Contains(printed, task.Delivery) {
			printed = append(printed, task.Delivery)
			c.Printf("\nDelivery is %s\n", tool.Printable(task.Delivery))
		}
	}
}

func (c *call) offsets(names []string) error {
	path := connectorPath(names[0]) + "/offsets"
	if c.set.HasAny("reset", "alter") {
		return c.changeOffsets(path)
	}
	var list struct {
		Offsets []struct {
			Partition json.RawMessage `json:"partition"`
			Offset    json.RawMessage `json:"offset"`
		} `json:"offsets"`
	}
	if err := c.do("GET", path, nil, &list); err != nil {
		return err
	}
	if c.asJSON {
		return c.printJSON(list)
	}
	rows := [][]string{{"PARTITION", "OFFSET"}}
	for _, o := range list.Offsets {
		rows = append(rows, []string{string(o.Partition), string(o.Offset)})
	}
	c.printTable(rows)
	return nil
}

func (c *call) changeOffsets(path string) error {
	if _, ok := c.set.OneOf("reset", "alter", "o"); !ok {
		return errors.New("--reset, --alter and -o exclude each other")
	}
	method := "DELETE"
	body := any(nil)
	if file := c.set.Get("alter"); c.set.Has("alter") {
		text, err := textfile.Read(file)
		if err != nil {
			return err
		}
		if err := tool.DecodeJSONFile(text, new(json.RawMessage)); err != nil {
			return fmt.Errorf("%s: %v", file, err)
		}
		method = "PATCH"
		body = json.RawMessage(text)
	}
	var result struct{ Message string }
	if err := c.do(method, path, body, &result); err != nil {
		return err
	}
	c.Printf("%s\n", tool.Printable(result.Message))
	return nil
}

func (c *call) plugins(classes []string) error {
	path := fmt.Sprint("/connector-plugins?connectorsOnly=", !c.set.Has("all"))
	if len(classes) > 0 {
		path = "/connector-plugins/" + url.PathEscape(classes[0]) + "/config"
	}
	var list []map[string]any
	if err := c.do("GET", path, nil, &list); err != nil {
		return err
	}
	if c.asJSON {
		return c.printJSON(list)
	}
	rows := [][]string{{"TYPE", "VERSION", "CLASS"}}
	members := []string{"type", "version", "class"}
	if len(classes) > 0 {
		rows = [][]string{{"KEY", "TYPE", "DEFAULT", "DESCRIPTION"}}
		members = []string{"name", "type", "default_value", "documentation"}
	}
	for _, item := range list {
		if item["required"] == true {
			item["default_value"] = "(required)"
		}
		row := make([]string, len(members))
		for i, member := range members {
			row[i], _ = item[member].(string) // null is empty
		}
		rows = append(rows, row)
	}
	c.printTable(rows)
	return nil
}
