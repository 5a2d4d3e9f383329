package verifiable

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// ProducerTool is the command line of kafka-verifiable-producer.
func ProducerTool() *argparse.Tool {
	return &argparse.Tool{
		Name: "verifiable-producer", Usage: usageVerifiableProducer, Help: usageVerifiableProducer + helpVerifiableProducer, HelpIfEmpty: true,
		Options: []argparse.Option{
			{Long: "--topic", Required: true},
			{Long: "--max-messages", Number: "Integer", Default: "-1"},
			{Long: "--throughput", Number: "Integer", Default: "-1"},
			{Long: "--acks", Number: "Integer", Default: "-1", Choices: []string{"0", "1", "-1"}},
			{Long: "--producer.config"},
			{Long: "--message-create-time", Number: "Long", Default: "-1"},
			{Long: "--value-prefix", Number: "Integer"},
			{Long: "--repeating-keys", Number: "Integer"},
			{Long: "--command-config"},
			{Long: "--bootstrap-server", Required: true, Group: "connection"},
		},
	}
}

const (
	usageVerifiableProducer = `usage: verifiable-producer [-h] --topic TOPIC [--max-messages MAX-MESSAGES]
                           [--throughput THROUGHPUT] [--acks ACKS]
                           [--producer.config CONFIG-FILE]
                           [--message-create-time CREATE-TIME]
                           [--value-prefix VALUE-PREFIX]
                           [--repeating-keys REPEATING-KEYS]
                           [--command-config CONFIG-FILE]
                           --bootstrap-server HOST1:PORT1[,HOST2:PORT2[...]]`
	helpVerifiableProducer = `

Writes increasing numbers to a topic and prints the result of each as a line
of JSON. Exits with 1 if a record was not delivered.

options:
  -h, --help            show this text
  --topic TOPIC         the topic to write to
  --max-messages MAX-MESSAGES
                        the number of records; -1 for no limit (default: -1)
  --throughput THROUGHPUT
                        approximate records per second; -1 for no limit
  --acks ACKS           0, 1 or -1 (default: -1)
  --message-create-time CREATE-TIME
                        the timestamp of the first record, in ms since 1970;
                        each further record is 1 ms later
  --value-prefix VALUE-PREFIX
                        a number before each value, with a dot
  --repeating-keys REPEATING-KEYS
                        use the keys 0 to REPEATING-KEYS - 1 in turn
  --command-config CONFIG-FILE
                        a file of properties of the producer
  --producer.config CONFIG-FILE
                        the same, deprecated
  --bootstrap-server HOST1:PORT1[,HOST2:PORT2[...]]
                        brokers to connect to
`
)

// Producer is kafka-verifiable-producer.
func Producer(args []string, o tool.IO) int {
	return tool.RunArgs(ProducerTool(), args, o, func(parsed *argparse.Args) error { return verifiableProducer(parsed, o.Synchronized()) })
}

type sendSuccess struct {
	eventHead
	Key       *string `json:"key"`
	Value     string  `json:"value"`
	Offset    int64   `json:"offset"`
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
}

type sendError struct {
	eventHead
	Key       *string `json:"key"`
	Value     string  `json:"value"`
	Exception string  `json:"exception"`
	Message   string  `json:"message"`
	Topic     string  `json:"topic"`
}

type toolData struct {
	eventHead
	Sent              int64   `json:"sent"`
	Acked             int64   `json:"acked"`
	TargetThroughput  int64   `json:"target_throughput"`
	AverageThroughput float64 `json:"avg_throughput"`
}

func verifiableProducer(args *argparse.Args, o tool.IO) error {
	props, err := producerProperties(args, o)
	if err != nil {
		return err
	}
	producer, err := tool.OpenProducer(o, props)
	if err != nil {
		return err
	}
	log, ctx := newEventLog(o.Context, o.Stdout)
	defer log.stop()
	s := &sender{o: o, log: log, producer: producer, args: args}
	log.print(head("startup_complete"))
	begin := time.Now()
	s.run(ctx, begin)
	err = producer.Close()
	log.print(head("shutdown_complete"))
	target, _ := args.Int("--throughput")
	acked := s.acked.Load()
	log.print(toolData{
		eventHead:         head("tool_data"),
		Sent:              s.sent,
		Acked:             acked,
		TargetThroughput:  target,
		AverageThroughput: float64(acked) / time.Since(begin).Seconds(),
	})
	return errors.Join(err, log.failure(), s.failed.Err(s.sent))
}

func producerProperties(args *argparse.Args, o tool.IO) (map[string]string, error) {
	props, err := readCommandConfig(ProducerTool(), args, o, "--producer.config")
	if err != nil {
		return nil, err
	}
	props["bootstrap.servers"], _ = args.Value("--bootstrap-server")
	if args.Has("--acks") || props["acks"] == "" {
		props["acks"], _ = args.Value("--acks")
	}
	props["retries"] = cmp.Or(props["retries"], "0") // so that every failure is an event
	return props, nil
}

type sender struct {
	o        tool.IO
	log      *eventLog
	producer *client.Producer
	args     *argparse.Args
	sent     int64
	acked    atomic.Int64
	failed   tool.FailedRecords
}

func (s *sender) run(ctx context.Context, begin time.Time) {
	limit, _ := s.args.Int("--max-messages")
	perSecond, _ := s.args.Int("--throughput")
	pace := tool.Throttle{Begin: begin, PerSecond: float64(perSecond)}
	for (limit < 0 || s.sent < limit) && ctx.Err() == nil {
		r := s.record(s.sent)
		s.sent++
		number := s.sent
		s.producer.Send(ctx, r, func(where client.RecordMetadata, err error) {
			if err != nil {
				s.failed.Add(s.o, "record", number, err)
				s.log.print(sendError{
					eventHead: head("producer_send_error"),
					Key:       textOf(r.Key),
					Value:     string(r.Value),
					Exception: "class " + tool.Exception(err),
					Message:   err.Error(),
					Topic:     r.Topic,
				})
				return
			}
			s.acked.Add(1)
			s.log.print(sendSuccess{
				eventHead: head("producer_send_success"),
				Key:       textOf(r.Key),
				Value:     string(r.Value),
				Offset:    where.Offset,
				Topic:     r.Topic,
				Partition: where.Partition,
			})
		})
		pace.Wait(ctx.Done(), s.sent)
	}
}

func (s *sender) record(number int64) (r client.ProducerRecord) {
	r.Topic, _ = s.args.Value("--topic")
	if prefix, ok := s.args.Value("--value-prefix"); ok {
		r.Value = []byte(prefix + ".")
	}
	r.Value = strconv.AppendInt(r.Value, number, 10)
	if keys, ok := s.args.Int("--repeating-keys"); ok && keys > 0 {
		r.Key = strconv.AppendInt(nil, number%keys, 10)
	}
	if from, _ := s.args.Int("--message-create-time"); from >= 0 {
		r.Timestamp = time.UnixMilli(from + number)
	}
	return r
}

// readCommandConfig reads the file of --command-config, or of the deprecated name of that option.
func readCommandConfig(parser *argparse.Tool, args *argparse.Args, o tool.IO, deprecated string) (map[string]string, error) {
	file, _ := args.Value("--command-config")
	old, _ := args.Value(deprecated)
	if file != "" && old != "" {
		return nil, parser.Complain("Options %s and --command-config are mutually exclusive.", deprecated)
	}
	if old != "" {
		o.Printf("Option %s has been deprecated and will be removed in a future version. Use --command-config instead.\n", deprecated)
	}
	return tool.ReadProperties(cmp.Or(file, old), nil)
}
