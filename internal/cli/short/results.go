package short

import (
	"io"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
)

// Results holds, by name, what a command has done to each resource, such as "created". A resource
// that failed is not in it.
type Results map[string]string

// AddSucceeded gives a status to those names for which a call of client.Admin has no error, and
// returns them. noun is the first word of its client.ResourceErrors, such as "topic".
func (r Results) AddSucceeded(noun string, names []string, err error, status string) (succeeded []string) {
	failed, whole := tool.ResourceErrors(err, noun+" ")
	for _, name := range names {
		if whole == nil && failed[name] == nil {
			r[name] = status
			succeeded = append(succeeded, name)
		}
	}
	return succeeded
}

// PrintResults writes a row for each resource, in the order of the names.
func (c *Call) PrintResults(noun string, results Results) error {
	type result struct {
		Name   string `json:"name"`
		Status string `json:"status"`
	}
	all := []result{}
	var rows [][]string
	for _, name := range sorting.Keys(results) {
		all = append(all, result{Name: name, Status: results[name]})
		rows = append(rows, []string{name, results[name]})
	}
	if len(rows) == 0 && !c.JSON() {
		return nil
	}
	return c.Print(all, []string{strings.ToUpper(noun), "STATUS"}, rows)
}

// Table holds the arguments of PrintTable.
type Table struct {
	Header []string
	Rows   [][]string
}

// PrintSections writes v if the command line asks for JSON. Otherwise it writes the tables that
// have rows, with empty lines between them.
func (c *Call) PrintSections(v any, tables []Table) error {
	if c.JSON() {
		return c.PrintJSON(v)
	}
	separator := ""
	for _, t := range tables {
		if len(t.Rows) == 0 {
			continue
		}
		if _, err := io.WriteString(c.Stdout, separator); err != nil {
			return err
		}
		if err := c.PrintTable(t.Header, t.Rows); err != nil {
			return err
		}
		separator = "\n"
	}
	return nil
}

// Known returns nil for a negative number, which is Kafka's way to say that it is unknown.
func Known(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

// Number returns the cell of a number that may be unknown.
func Number(n *int64) string {
	if n == nil {
		return ""
	}
	return strconv.FormatInt(*n, 10)
}
