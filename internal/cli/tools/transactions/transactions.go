package transactions

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// TransactionsTool is the command line of kafka-transactions.
func TransactionsTool() *argparse.Tool {
	command := func(name, usage, help string, options ...argparse.Option) argparse.Command {
		return argparse.Command{Name: name, Usage: usageTransactionsOf + usage, Help: usageTransactionsOf + usage + "\n\noptions:\n" + help, Options: options}
	}
	return &argparse.Tool{
		Name: "kafka-transactions.sh", Usage: usageTransactions, Help: usageTransactions + helpTransactions,
		Options: []argparse.Option{{Long: "--bootstrap-server", Required: true}, {Long: "--command-config"}, {Long: "--version", Short: "-v", Flag: true}},
		Commands: []argparse.Command{
			command("list", "list [-h] [--duration-filter DURATION_FILTER]\n                             [--transactional-id-pattern TRANSACTIONAL_ID_PATTERN]",
				"  --duration-filter DURATION_FILTER\n                        list only transactions that began more than this many ms ago\n  --transactional-id-pattern TRANSACTIONAL_ID_PATTERN\n                        list only ids that match this regular expression (RE2)\n",
				argparse.Option{Long: "--duration-filter", Number: "Long"}, argparse.Option{Long: "--transactional-id-pattern"}),
			command("describe", "describe [-h] --transactional-id TRANSACTIONAL_ID",
				"  --transactional-id TRANSACTIONAL_ID\n                        the transactional id to describe\n",
				argparse.Option{Long: "--transactional-id", Required: true}),
			command("describe-producers", "describe-producers [-h] [--broker-id BROKER_ID] --topic TOPIC\n                             --partition PARTITION",
				"  --broker-id BROKER_ID\n                        describe this broker's replica instead of the leader's\n  --topic TOPIC         the topic of the partition\n  --partition PARTITION\n                        the partition to describe\n",
				argparse.Option{Long: "--broker-id", Number: "Integer"}, argparse.Option{Long: "--topic", Required: true}, argparse.Option{Long: "--partition", Required: true, Number: "Integer"}),
			command("abort", "abort [-h] --topic TOPIC --partition PARTITION\n                             [--start-offset START_OFFSET |\n                             --producer-id PRODUCER_ID]\n                             [--producer-epoch PRODUCER_EPOCH]\n                             [--coordinator-epoch COORDINATOR_EPOCH]",
				"  --topic TOPIC         the topic of the partition\n  --partition PARTITION\n                        the partition in which the transaction hangs\n  --start-offset START_OFFSET\n                        the first offset of the transaction in that partition\n  --producer-id PRODUCER_ID\n  --producer-epoch PRODUCER_EPOCH\n  --coordinator-epoch COORDINATOR_EPOCH\n                        identify the transaction by its producer instead\n",
				argparse.Option{Long: "--topic", Required: true}, argparse.Option{Long: "--partition", Required: true, Number: "Integer"},
				argparse.Option{Long: "--start-offset", Group: "which", Number: "Long"}, argparse.Option{Long: "--producer-id", Group: "which", Number: "Long"},
				argparse.Option{Long: "--producer-epoch", Number: "Integer"}, argparse.Option{Long: "--coordinator-epoch", Number: "Integer"}),
			command("find-hanging", "find-hanging [-h] [--broker-id BROKER_ID]\n                             [--max-transaction-timeout MAX_TRANSACTION_TIMEOUT]\n                             [--topic TOPIC] [--partition PARTITION]",
				"  --broker-id BROKER_ID\n                        search the replicas on this broker\n  --max-transaction-timeout MAX_TRANSACTION_TIMEOUT\n                        report transactions idle for more minutes than this (default: 15)\n  --topic TOPIC         search only this topic\n  --partition PARTITION\n                        search only this partition of the topic\n",
				argparse.Option{Long: "--broker-id", Number: "Integer"}, argparse.Option{Long: "--max-transaction-timeout", Number: "Integer", Default: "15"},
				argparse.Option{Long: "--topic"}, argparse.Option{Long: "--partition", Number: "Integer"}),
			command("forceTerminateTransaction", "forceTerminateTransaction [-h] --transactionalId TRANSACTIONALID",
				"  --transactionalId TRANSACTIONALID\n                        the id whose transaction is aborted and whose producer is fenced\n",
				argparse.Option{Long: "--transactionalId", Required: true}),
		},
	}
}

const (
	usageTransactions = `usage: kafka-transactions.sh [-h] [-v] [--command-config FILE]
                             --bootstrap-server host:port COMMAND ...`
	usageTransactionsOf = `usage: kafka-transactions.sh --bootstrap-server host:port
                             `
	helpTransactions = `

Inspect transactions, and abort those that hang.

commands:
  list                  list the transactional ids and their states
  describe              describe the transaction of an id
  describe-producers    describe the producers of a partition
  abort                 abort a hanging transaction in a partition
  find-hanging          find open transactions that no coordinator knows
  forceTerminateTransaction
                        abort the transaction of an id and fence its producer

options:
  -h, --help            show this text
  -v, --version         print the Apache Kafka version that this tool matches
  --bootstrap-server host:port
                        brokers to connect to, separated by commas
  --command-config FILE
                        a file of properties for the client
`
)

// Transactions is kafka-transactions.
func Transactions(args []string, o tool.IO) int {
	if len(args) > 0 && (args[0] == "-v" || args[0] == "--version") {
		fmt.Fprintln(o.Stdout, kafka.Release)
		return 0
	}
	return tool.RunArgs(TransactionsTool(), args, o, func(parsed *argparse.Args) error { return transactions(parsed, o) })
}

func transactions(args *argparse.Args, o tool.IO) error {
	if err := checkTransactions(args); err != nil {
		return err
	}
	admin, err := tool.OpenAdmin(o, tool.TargetOfArgs(args))
	if err != nil {
		return err
	}
	defer admin.Done()
	t := transactionTool{admin: admin, args: args, io: o}
	return map[string]func(context.Context) error{
		"list": t.list, "describe": t.describe, "describe-producers": t.describeProducers, "abort": t.abort,
		"find-hanging": t.findHanging, "forceTerminateTransaction": t.forceTerminate,
	}[args.Command](o.Context)
}

// checkTransactions says what the command line lacks.
func checkTransactions(args *argparse.Args) error {
	switch args.Command {
	case "abort":
		text, _ := args.Value("--producer-epoch")
		_, epochErr := strconv.ParseInt(text, 10, 16)
		switch {
		case args.Has("--producer-epoch") && epochErr != nil:
			return tool.Plain("--producer-epoch %s is out of range: an epoch is at most %d", text, math.MaxInt16)
		case !args.Has("--start-offset") && !args.Has("--producer-id"):
			return tool.Plain("The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)")
		case args.Has("--producer-id") && !args.Has("--producer-epoch"):
			return tool.Plain("Missing required argument --producer-epoch")
		case args.Has("--producer-id") && !args.Has("--coordinator-epoch"):
			return tool.Plain("Missing required argument --coordinator-epoch")
		}
	case "find-hanging":
		switch {
		case !args.Has("--topic") && !args.Has("--broker-id"):
			return tool.Plain("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search")
		case args.Has("--partition") && !args.Has("--topic"):
			return tool.Plain("The --partition argument requires --topic to be provided")
		}
	}
	return nil
}

// transactionTool runs one command.
type transactionTool struct {
	admin *tool.Admin
	args  *argparse.Args
	io    tool.IO
}

// number is the value of an option that argparse has checked, def if it is not given.
func (t *transactionTool) number(long string, def int64) int64 {
	text, _ := t.args.Value(long)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return def
	}
	return n
}

func (t *transactionTool) text(long string) string {
	v, _ := t.args.Value(long)
	return v
}

// failedTo returns the error of an operation, which format describes.
func failedTo(err error, format string, args ...any) error {
	return fmt.Errorf("Failed to %s: %w", fmt.Sprintf(format, args...), tool.ClientError(err)) //nolint:staticcheck // Apache Kafka's message
}

func row(cells ...any) []string {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = fmt.Sprint(cell)
	}
	return texts
}

func (t *transactionTool) list(ctx context.Context) error {
	filter := client.TransactionFilter{IDPattern: t.text("--transactional-id-pattern")}
	if ms := t.number("--duration-filter", -1); ms >= 0 {
		filter.LongerThan = new(time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond)
	}
	listed, err := t.admin.ListTransactions(ctx, filter)
	if err != nil {
		return failedTo(err, "list transactions")
	}
	rows := [][]string{{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}}
	for _, l := range listed {
		rows = append(rows, row(l.TransactionalID, l.Coordinator, l.ProducerID, l.State))
	}
	tool.PrintTable(t.io, rows)
	return nil
}

func (t *transactionTool) describe(ctx context.Context) error {
	id := t.text("--transactional-id")
	described, err := t.admin.DescribeTransactions(ctx, id)
	if tool.CodeOf(tool.ClientError(err)) == kafka.ErrTransactionalIDNotFound {
		err = tool.WithHint(errors.New("the ID could not be found"), "The list command prints the transactional ids.")
	}
	if err != nil {
		return failedTo(err, "describe transaction state of transactional-id `%s`", id)
	}
	d := described[id]
	var started, duration any = "None", "None"
	if !d.Started.IsZero() {
		started = d.Started.UnixMilli()
		duration = time.Since(d.Started).Milliseconds()
	}
	partitions := tool.JoinAll(tool.AsInHashMap(d.Partitions, partitionHash, tool.SmallestTable), ",")
	tool.PrintTable(t.io, [][]string{
		{"CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs", "CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions"},
		row(d.Coordinator, id, d.ProducerID, d.ProducerEpoch, d.State, d.Timeout.Milliseconds(), started, duration, partitions),
	})
	return nil
}

func (t *transactionTool) forceTerminate(ctx context.Context) error {
	id := t.text("--transactionalId")
	if err := t.admin.FenceProducers(ctx, id); err != nil {
		return failedTo(err, "force terminate transactionalId `%s`", id)
	}
	return nil
}
