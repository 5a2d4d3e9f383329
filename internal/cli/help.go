package cli

import (
	"fmt"
	"strings"
)

const (
	helpHead = "Barnabas: the Apache Kafka platform in one binary.\nUsage: barnabas COMMAND [options]\n\n"
	// dailyGroup is the group of the short commands.
	dailyGroup = "Every day"
)

// overview returns the help that fits a terminal of 24 lines and 80 columns.
func overview() string {
	var text strings.Builder
	text.WriteString(helpHead + dailyGroup + " (on barnabas dev, or with -b HOST:PORT or --profile NAME)\n")
	for _, c := range shortCommands() {
		if c.Name != "dead-letters" { // the screen is full, so only help all has it
			fmt.Fprintf(&text, "  %-8s %s\n", c.Name, c.About)
		}
	}
	text.WriteString(`Run and operate
  dev      run a local cluster with a web console; --demo adds sample data
  server   run a node
  connect  list, apply, describe, pause and restart connectors
  doctor   check a cluster and its addresses, and say what to do
  cluster  rebalance, drain a broker, back up and restore

barnabas help COMMAND  shows the options of a command.
barnabas help all      adds services and Kafka's tools, like console-producer.
barnabas manual WORD   finds a page of the manual; without WORD, lists them.
`)
	return text.String()
}

// allCommands returns the help that lists every command.
func allCommands() string {
	var text strings.Builder
	text.WriteString(helpHead)
	group := ""
	for _, c := range commands() {
		if c.group != group {
			group = c.group
			fmt.Fprintf(&text, "%s\n", group)
		}
		fmt.Fprintf(&text, "  %-25s %s\n", c.name, c.about)
	}
	text.WriteString("\nRun barnabas help COMMAND for the options of a command. A link to this binary that has\nthe name of a Kafka script, such as kafka-topics.sh, runs that tool.\n" +
		"Kafka's tools also take --profile NAME in place of --bootstrap-server and --command-config.\n")
	return text.String()
}
