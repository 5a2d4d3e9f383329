package short

import (
	"fmt"
	"strings"
)

// helpWidth is the width to which paragraphs and descriptions are wrapped.
const helpWidth = 100

func helpText(c Command, path string) string {
	var text strings.Builder
	usage := path + argsText(c)
	if c.Run == nil {
		usage += " COMMAND"
	}
	fmt.Fprintf(&text, "Usage: %s [options]\n\n%s.\n", usage, strings.ToUpper(c.About[:1])+c.About[1:])
	if c.Help != "" {
		fmt.Fprintf(&text, "\n%s", wrapParagraphs(c.Help))
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(&text, "\nAliases: %s\n", strings.Join(c.Aliases, ", "))
	}
	if len(c.Examples) > 0 {
		fmt.Fprintf(&text, "\nExamples:\n  %s\n", strings.Join(c.Examples, "\n  "))
	}
	var rows [][2]string
	if c.Run == nil {
		for _, sub := range c.Commands {
			rows = append(rows, [2]string{sub.Name + argsText(sub), sub.About})
		}
		fmt.Fprintf(&text, "\nCommands:\n%s\nRun %s COMMAND --help for the options of a command.\n", columns(rows), path)
		return text.String()
	}
	for _, o := range c.AllOptions() {
		rows = append(rows, optionRow(o))
	}
	fmt.Fprintf(&text, "\nOptions:\n%s", columns(rows))
	return text.String()
}

// argsText returns the arguments as a usage line has them, each after a space.
func argsText(c Command) string {
	var text strings.Builder
	for _, arg := range c.Args {
		name := arg.Name
		if arg.Many {
			name += "..."
		}
		if arg.Optional {
			name = "[" + name + "]"
		}
		text.WriteString(" " + name)
	}
	return text.String()
}

func optionRow(o Option) [2]string {
	head := "    "
	if o.Letter != "" {
		head = "-" + o.Letter + ", "
	}
	help := o.Help
	if o.Choices != nil {
		help += " One of " + strings.Join(o.Choices, ", ") + "."
	}
	if o.Default != "" {
		help += " Default: " + o.Default + "."
	}
	if o.Many {
		help += " May be repeated."
	}
	return [2]string{strings.TrimRight(head+"--"+o.Name+" "+o.Value, " "), help}
}

// columns aligns names and their descriptions, and wraps the descriptions.
func columns(rows [][2]string) string {
	width := 0
	for _, row := range rows {
		width = max(width, len(row[0]))
	}
	var text strings.Builder
	for _, row := range rows {
		text.WriteString(wrap(fmt.Sprintf("  %-*s  ", width, row[0]), row[1]))
	}
	return text.String()
}

func wrapParagraphs(paragraphs string) string {
	var text strings.Builder
	for line := range strings.Lines(paragraphs) {
		text.WriteString(wrap("", line))
	}
	return text.String()
}

// wrap returns the lines of a text that follows head. They are indented by its length.
func wrap(head, text string) string {
	var lines strings.Builder
	line := head
	for i, word := range strings.Fields(text) {
		switch {
		case i > 0 && len(line)+1+len(word) > helpWidth:
			lines.WriteString(line + "\n")
			line = strings.Repeat(" ", len(head))
		case i > 0:
			line += " "
		}
		line += word
	}
	return lines.String() + line + "\n"
}
