package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/recordline"
)

const (
	// maxFailures is the number of lines that are named before the rest of the input is given up. So many mean
	// that the input or an option is wrong as a whole.
	maxFailures = 100
	// maxRecordBytes is the producer's limit. The topic usually has a lower one.
	maxRecordBytes = 32 << 20
	// interruptGrace is how long the records that were read before an interrupt may still take.
	interruptGrace = 5 * time.Second
)

// sender writes the lines of one input.
type sender struct {
	tool.IO
	producer *client.Producer
	parser   *parser
	// The producer's callbacks change these too.
	stored, failed atomic.Int64
	refusal        atomic.Pointer[error] // the first failure of the producer
}

// sendAll returns an error if it has not read all lines.
func (s *sender) sendAll(lines *textfile.Lines) error {
	for {
		line, err := lines.Next()
		number := lines.Number()
		invalid, isInvalid := errors.AsType[*textfile.LineError](err)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !isInvalid:
			return fmt.Errorf("stopped before line %d: %w", number+1, err)
		case s.Context.Err() != nil:
			return fmt.Errorf("stopped before line %d: %w", number, s.Context.Err())
		case s.failed.Load() >= maxFailures:
			return fmt.Errorf("stopped before line %d, because too many have failed", number)
		case isInvalid && s.parser.input == "":
			return tool.WithHint(fmt.Errorf("stopped at line %d: %s", number, invalid.Reason), "-i raw stores any file as one value.")
		case isInvalid:
			s.fail(number, invalid.Reason)
		default:
			if err := s.sendLine(number, line); err != nil {
				return err
			}
		}
	}
}

// sendWhole writes all of the input as one value.
func (s *sender) sendWhole(input io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(input, maxRecordBytes+1))
	switch {
	case err != nil:
		return err
	case len(data) > maxRecordBytes:
		return fmt.Errorf("the input is larger than %d MiB", maxRecordBytes>>20)
	}
	return s.sendLine(1, data)
}

// sendLine returns an error only if the later lines would probably fail too.
func (s *sender) sendLine(number int64, line []byte) error {
	record, err := s.parser.parse(s.Context, line)
	_, lacksSchema := errors.AsType[recordline.SchemaError](err)
	_, isDoubtful := errors.AsType[doubt](err)
	switch {
	case isDoubtful:
		return fmt.Errorf("stopped at line %d: %w", number, err)
	case lacksSchema:
		return tool.WithHint(fmt.Errorf("stopped at line %d: %w", number, err), "--schema and --key-schema choose another schema, or none.")
	case errors.Is(err, errBlank):
	case err != nil:
		s.fail(number, err.Error())
	default:
		s.producer.Send(s.Context, record, func(_ client.RecordMetadata, err error) { s.delivered(number, err) })
	}
	return nil
}

func (s *sender) delivered(number int64, err error) {
	if err == nil {
		s.stored.Add(1)
		return
	}
	s.refusal.CompareAndSwap(nil, new(err))
	reason := tool.ClientError(err).Error()
	if errors.Is(err, client.ErrTimeout) || errors.Is(err, client.ErrClosed) {
		reason = "not acknowledged, though it may have been stored: " + reason
	}
	s.fail(number, reason)
}

func (s *sender) fail(number int64, reason string) {
	if s.failed.Add(1) <= maxFailures {
		s.Errorf("line %d: %s\n", number, tool.Printable(reason))
	}
}

// finish waits for the records that were sent, and reports the result (invariant 1).
func (s *sender) finish(unread error) error {
	_ = s.producer.Flush(s.Context) // it fails only for an interrupt, and the callbacks have every outcome
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.Context), interruptGrace)
	defer cancel()
	_ = s.producer.CloseContext(ctx) // likewise
	summary := fmt.Sprintf("Stored %s in %s", count(s.stored.Load(), "record"), s.parser.reader.Topic)
	if s.stored.Load() > 0 {
		summary += ", " + s.parser.reader.Encoding()
	}
	s.Printf("%s.\n", summary)
	failed := s.failed.Load()
	if failed == 0 {
		return unread
	}
	if refusal := s.refusal.Load(); refusal != nil {
		s.PrintHint(*refusal)
	}
	return errors.Join(unread, fmt.Errorf("%s failed", count(failed, "line")))
}

func count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
