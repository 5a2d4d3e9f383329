package console

import (
	"context"
	"errors"
	"io"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/tool"
)

// Producer is kafka-console-producer. It exits with 1 if any record was not delivered.
func Producer(args []string, o tool.IO) int {
	set := ProducerOptions()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if err := checkProducerOptions(set); err != nil {
		return tool.UsageExit(set, o, err)
	}
	tool.WarnDeprecated(set, o, "Warning: --%s is deprecated and will be removed in a future version. Use --%s instead.\n",
		"producer-property", "command-property", "property", "reader-property", "producer.config", "command-config")
	o = o.Synchronized()
	props, err := tool.ReadProperties(set.Get("reader-config"), append(set.All("property"), set.All("reader-property")...))
	if err != nil {
		return tool.Exit(o, err)
	}
	keys, values, err := registryEncoders(o.Context, set.Get("line-reader"), set.Get("topic"), props)
	if err != nil {
		return tool.Exit(o, err)
	}
	reader, err := newLineReader(o, set.Get("topic"), props)
	if err != nil {
		return tool.Exit(o, err)
	}
	reader.keys = keys
	reader.values = values
	return tool.Exit(o, produce(set, o, reader))
}

// produce sends every record of the reader. Records that were read before an error or an
// interrupt are still delivered.
func produce(set *options.Set, o tool.IO, reader recordReader) error {
	props, err := producerProperties(set)
	if err != nil {
		return err
	}
	if props["transactional.id"] != "" {
		return tool.WithHint(tool.Plain("transactional.id is not supported: this tool does not begin transactions."), "Remove the property.")
	}
	producer, err := tool.OpenProducer(o, props)
	if err != nil {
		return err
	}
	s := &sender{producer: producer, o: o, sync: set.Has("sync"), prompt: progress.IsTerminal(o.Stdin)}
	readErr := s.run(reader)
	closeErr := producer.Close()
	return errors.Join(readErr, closeErr, s.failed.Err(s.lines))
}

type sender struct {
	producer     *client.Producer
	o            tool.IO
	sync, prompt bool
	lines        int64
	failed       tool.FailedRecords
}

func (s *sender) run(reader recordReader) error {
	ctx := s.o.Context
	for ctx.Err() == nil {
		if s.prompt {
			s.o.Printf(">")
		}
		record, err := reader.next()
		_, rejected := errors.AsType[encodingError](err)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, context.Canceled):
			return nil
		case err != nil && !rejected:
			return err
		}
		s.lines++
		line := s.lines
		switch {
		case rejected:
		case s.sync:
			_, err = s.producer.SendSync(ctx, record)
		default:
			s.producer.Send(ctx, record, func(_ client.RecordMetadata, err error) {
				if err != nil {
					s.failed.Add(s.o, "line", line, err)
				}
			})
		}
		if err == nil {
			continue
		}
		s.failed.Add(s.o, "line", line, err)
		if s.sync {
			return tool.Plain("Stopped at line %d because of --sync; the rest of the input was not sent.", line)
		}
	}
	return nil
}
