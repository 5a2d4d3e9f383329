package groups

import (
	"fmt"
	"strings"

	"barnabas/internal/cli/tool"
)

// column is a column of a table, whose cells are separated by a space.
type column struct {
	title  string
	width  int
	grows  bool // to the width of its longest cell
	hidden bool
}

// fitted is a column of at least the given width.
func fitted(title string, width int) column { return column{title: title, width: width, grows: true} }

// fixed is a column that a longer cell overflows.
func fixed(title string, width int) column { return column{title: title, width: width} }

// verbose hides a column unless --verbose is given.
func (t *groupsTool) verbose(c column) column {
	c.hidden = !t.set.Has("verbose")
	return c
}

type table struct {
	columns []column
	rows    [][]string
}

func newTable(columns ...column) *table {
	titles := make([]string, len(columns))
	for i, c := range columns {
		titles[i] = c.title
	}
	return &table{columns: columns, rows: [][]string{titles}}
}

// add appends a row with a cell for each column, also for the hidden ones.
func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = fmt.Sprint(cell)
		if c := &t.columns[i]; c.grows {
			c.width = max(c.width, tool.Width(row[i]))
		}
	}
	t.rows = append(t.rows, row)
}

func (t *table) print(o tool.IO) {
	for _, row := range t.rows {
		var cells []string
		for i, c := range t.columns {
			if !c.hidden {
				cells = append(cells, tool.Pad(row[i], c.width))
			}
		}
		o.Printf("%s\n", strings.Join(cells, " "))
	}
}

// printApart prints an empty line before the table.
func (t *table) printApart(o tool.IO) {
	o.Printf("\n")
	t.print(o)
}
