package main

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/config"
)

// head is Markdown with ' in the place of backticks.
const head = `# Configuration

This page lists every configuration key. Names, types, defaults and validation are those of Apache Kafka 4.4.
It is generated from 'internal/config' by 'go run ./internal/dev/gen/configdoc > docs/reference/configuration.md'; do not edit it by hand.

## Sources

A node reads these sources. A later source overrides an earlier one.

1. The file given to 'barnabas server FILE', or in the image a [mounted file](../operate/containers.md#mounted-files).
2. The environment: 'KAFKA_CFG_LOG_DIRS', then 'KAFKA_LOG_DIRS', then 'BARNABAS_LOG_DIRS' set 'log.dirs'. See [containers](../operate/containers.md).
3. '--override key=value'.
4. Values set with 'barnabas configs': first the default for all brokers, then the value for this broker.

A properties file may be UTF-8, or UTF-16 with a byte-order mark, and may have any line endings. A line that is
not valid UTF-8 is read as ISO-8859-1. Stray commas in the lists of sources 1 to 3 are ignored. An error names the file and the line.

## How to read the tables

| Column | Value | Meaning |
|---|---|---|
| Update | restart | A new value needs a restart. |
| Update | cluster-wide | The key can be changed at run time for one broker ('--broker ID') or as the default for all ('--broker-defaults'). |
| Update | per broker | The key can be changed at run time for one broker. |
| Status | supported | The key takes effect. |
| Status | no effect | The key is accepted with one warning. |
| Status | refused | Any value but the default stops the start and is rejected at run time, because ignoring it would weaken security or drop a rule. |

## Loggers

'barnabas configs --broker-logger ID' sets the level of 'root' or of one component, such as 'barnabas.server', 'barnabas.api',
'barnabas.controller', 'barnabas.quorum', 'barnabas.replicas', 'barnabas.membership' or 'barnabas.metadata'. A component without a level
of its own follows 'root'. The levels are TRACE, DEBUG, INFO, WARN, ERROR and FATAL. They are reset when the node stops.
`

// page is docs/reference/configuration.md.
func page() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(head, "'", "`"))
	own := config.OtherKeys().Keys()
	section(&b, "Node", "These keys configure a broker or controller.", append(config.BrokerKeys().Keys(), own...), true)
	section(&b, "Topics", "Set these keys when you create a topic, or with `barnabas configs --topic NAME`. A key that is not set takes the value of the node key in the third column.", config.TopicKeys().Keys(), false)
	section(&b, "Groups", "Set these keys with `barnabas configs --group NAME`.", config.GroupKeys().Keys(), false)
	section(&b, "Client metrics", "Set these keys with `barnabas configs --client-metrics NAME` or `barnabas client-metrics`.", config.ClientMetricsKeys().Keys(), false)
	return b.String()
}

func section(b *strings.Builder, title, about string, keys []config.Key, node bool) {
	fmt.Fprintf(b, "\n## %s\n\n%s\n\n", title, about)
	third := "Node key"
	if node {
		third = "Update"
	}
	fmt.Fprintf(b, "| Key | Type, default, values | %s | Status | Description |\n|---|---|---|---|---|\n", third)
	slices.SortFunc(keys, func(a, b config.Key) int { return strings.Compare(a.Name, b.Name) })
	for i := range keys {
		k := &keys[i]
		if k.Internal && !strings.HasPrefix(k.Name, "barnabas.") {
			continue
		}
		where := links(k)
		if node {
			where = changes(k)
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n", k.Name, kind(k), where, status(k), prose(k.Doc()))
	}
}

func kind(k *config.Key) string {
	out := strings.ToLower(k.Type.String())
	switch {
	case k.Required():
		out += ", required"
	case !k.HasDefault():
		out += ", unset"
	case k.Default == "":
		out += ", empty"
	default:
		out += ", `" + cell(k.Default) + "`"
	}
	if k.Check != nil && k.Check.String() != "" {
		out += ", " + cell(k.Check.String())
	}
	return out
}

func changes(k *config.Key) string {
	switch {
	case k.OnlyAtStart():
		return "restart (dynamic in Apache Kafka)"
	case k.Update == config.PerBroker:
		return "per broker"
	case k.Update == config.ClusterWide:
		return "cluster-wide"
	}
	return "restart"
}

func links(k *config.Key) string {
	var out []string
	for _, l := range k.Links {
		out = append(out, "`"+l.Name+"`")
	}
	return strings.Join(out, ", ")
}

func status(k *config.Key) string {
	switch {
	case k.Status == config.Honoured:
		return "supported"
	case k.Status.Refused():
		return "refused: " + k.Status.Reason()
	}
	return "no effect: " + k.Status.Reason()
}

// prose is a cell outside code, where <listener> would be taken for an HTML tag.
func prose(text string) string { return strings.ReplaceAll(cell(text), "<", `\<`) }

// cell is text inside a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
