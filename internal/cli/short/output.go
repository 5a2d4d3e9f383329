package short

import (
	"cmp"
	"encoding/json"
	"io"
	"strings"

	"barnabas/internal/cli/tool"
)

// JSON reports whether the command line asks for JSON.
func (c *Call) JSON() bool { return c.Get("output") == "json" }

// Print writes v if the command line asks for JSON, and the table otherwise.
func (c *Call) Print(v any, header []string, rows [][]string) error {
	if c.JSON() {
		return c.PrintJSON(v)
	}
	return c.PrintTable(header, rows)
}

// PrintJSON writes one indented document. It also escapes the control characters that JSON allows.
func (c *Call) PrintJSON(v any) error {
	var document strings.Builder
	encoder := json.NewEncoder(&document)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(c.Stdout, tool.PrintableJSON(document.String()))
	return err
}

// PrintTable writes aligned columns, below a header unless that is nil. It escapes control
// characters, and shows an empty cell as "-", so that awk counts the same columns in every row.
func (c *Call) PrintTable(header []string, rows [][]string) error {
	if header != nil {
		rows = append([][]string{header}, rows...)
	}
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 1)
			}
			widths[i] = max(widths[i], tool.Width(cell))
		}
	}
	var text strings.Builder
	for _, row := range rows {
		for i, cell := range row {
			width := widths[i] + 2
			if i == len(row)-1 {
				width = 0
			}
			text.WriteString(tool.Pad(cmp.Or(cell, "-"), width))
		}
		text.WriteByte('\n')
	}
	_, err := io.WriteString(c.Stdout, text.String())
	return err
}
