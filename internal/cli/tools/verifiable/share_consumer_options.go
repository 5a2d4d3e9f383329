package verifiable

import (
	"slices"
	"strings"

	"barnabas/internal/cli/argparse"
)

// ShareConsumerTool is the command line of kafka-verifiable-share-consumer.
func ShareConsumerTool() *argparse.Tool {
	return &argparse.Tool{
		Name: "verifiable-share-consumer", Usage: usageShareConsumer, Help: usageShareConsumer + helpShareConsumer, HelpIfEmpty: true,
		Options: []argparse.Option{
			{Long: "--topic", Required: true},
			{Long: "--group-id", Required: true},
			{Long: "--max-messages", Number: "Integer", Default: "-1"},
			{Long: "--verbose", Flag: true},
			{Long: "--acknowledgement-mode", Default: "auto"},
			{Long: "--ack-pattern"},
			{Long: "--offset-reset-strategy"},
			{Long: "--command-config"},
			{Long: "--bootstrap-server", Required: true, Group: "connection"},
		},
	}
}

const (
	usageShareConsumer = `usage: verifiable-share-consumer [-h] --topic TOPIC --group-id GROUP-ID
                                 [--max-messages MAX-MESSAGES] [--verbose]
                                 [--acknowledgement-mode ACKNOWLEDGEMENT-MODE]
                                 [--ack-pattern ACK-PATTERN]
                                 [--offset-reset-strategy OFFSET-RESET-STRATEGY]
                                 [--command-config CONFIG-FILE]
                                 --bootstrap-server HOST1:PORT1[,HOST2:PORT2[...]]`
	helpShareConsumer = `

Reads a topic as a member of a share group and prints each event as a line of JSON.

options:
  -h, --help            show this text
  --topic TOPIC         the topic to read
  --group-id GROUP-ID   the share group
  --max-messages MAX-MESSAGES
                        stop when at least this many acknowledgements are
                        confirmed; -1 for no limit (default: -1)
  --verbose             print each record
  --acknowledgement-mode ACKNOWLEDGEMENT-MODE
                        sync waits for the acknowledgements of a poll before
                        the next poll; auto (default) and async do not
  --ack-pattern ACK-PATTERN
                        with sync or async: a list of accept, release, reject
                        and renew, separated by commas. The offset modulo its
                        length selects the entry for a record. A renewed record
                        is reported again and gets the next entry
  --offset-reset-strategy OFFSET-RESET-STRATEGY
                        first set the group's share.auto.offset.reset to
                        earliest or latest
  --command-config CONFIG-FILE
                        a file of client properties
  --bootstrap-server HOST1:PORT1[,HOST2:PORT2[...]]
                        brokers to connect to
`
)

// The entries of --ack-pattern, as the events name them.
const (
	accept  = "ACCEPT"
	release = "RELEASE"
	reject  = "REJECT"
	renew   = "RENEW"
)

// shareSettings are the checked options that say how to acknowledge.
type shareSettings struct {
	mode    string   // auto, async or sync
	pattern []string // empty: accept all
	reset   string   // empty: leave the group's configuration
}

func parseShareSettings(args *argparse.Args) (s shareSettings, err error) {
	value := func(option string) string {
		text, _ := args.Value(option)
		return strings.ToLower(text)
	}
	s.mode = value("--acknowledgement-mode")
	s.reset = value("--offset-reset-strategy")
	for word := range strings.FieldsFuncSeq(value("--ack-pattern"), func(r rune) bool { return r == ',' }) {
		s.pattern = append(s.pattern, strings.ToUpper(strings.TrimSpace(word)))
	}
	switch parser := ShareConsumerTool(); {
	case !slices.Contains([]string{"auto", "async", "sync"}, s.mode):
		return s, parser.Complain("--acknowledgement-mode must be 'auto', 'sync' or 'async'")
	case !slices.Contains([]string{"", "earliest", "latest"}, s.reset):
		return s, parser.Complain("--offset-reset-strategy must be 'earliest' or 'latest'")
	case len(s.pattern) == 0:
	case slices.ContainsFunc(s.pattern, func(entry string) bool { return !slices.Contains([]string{accept, release, reject, renew}, entry) }):
		return s, parser.Complain("--ack-pattern must be a list of accept, release, reject and renew")
	case s.mode == "auto":
		return s, parser.Complain("--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'")
	case !slices.ContainsFunc(s.pattern, func(entry string) bool { return entry != renew }):
		return s, parser.Complain("--ack-pattern must contain at least one non-RENEW type; a pattern of only 'renew' would re-deliver every record indefinitely without ever resolving it")
	}
	return s, nil
}

// entry returns what the pattern says for an offset whose record has been renewed a number of times.
func (s shareSettings) entry(offset int64, renewals int) string {
	if len(s.pattern) == 0 {
		return accept
	}
	return s.pattern[(offset+int64(renewals))%int64(len(s.pattern))]
}
