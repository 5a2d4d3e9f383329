package produce

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/recordline"
)

const (
	// maxRecordBytes is the producer's limit. The topic usually has a lower one.
	maxRecordBytes = 32 << 20
	// interruptGrace is how long the records that were read before an interrupt may still take.
	interruptGrace = 5 * time.Second
	// minPending and maxPending bound the limit on the records whose outcome is not known yet.
	minPending, maxPending = 2_000, 16_000
	// smallRecordBytes is the size up to which a record is taken to fit any topic, without a request for its limit.
	smallRecordBytes = 256
	// encodingAdvice follows the reason why a line is not text.
	encodingAdvice = ", or name its encoding with --encoding"
)

// sender writes the lines of one input.
type sender struct {
	tool.IO
	producer  *client.Producer
	parser    *parser
	oversized *oversizeCompressor
	held      heldRecords
	sawNUL    bool
	// The producer's callbacks change these too.
	stored, pending atomic.Int64
	failures        failures
	refusal         atomic.Pointer[error] // the first failure of the producer
}

// sendAll returns an error if it has not read all lines.
func (s *sender) sendAll(text *textfile.Lines) error {
	lines := &inputLines{lines: text, parser: s.parser}
	for {
		line, err := lines.next()
		number := lines.number
		invalid, isInvalid := errors.AsType[*textfile.LineError](err)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !isInvalid:
			return fmt.Errorf("stopped before line %d: %w", number+1, err)
		case s.Context.Err() != nil:
			return fmt.Errorf("stopped before line %d: %w", number, s.Context.Err())
		case s.failures.total() >= maxFailures:
			return fmt.Errorf("stopped before line %d, because too many have failed", number)
		case isInvalid && s.parser.input == "":
			return tool.WithHint(fmt.Errorf("stopped at line %d: %s", number, invalid.Reason+encodingAdvice), "-i raw stores any file as one value.")
		case isInvalid && s.parser.input == "json":
			s.failures.add(number, invalid.Reason+encodingAdvice+". If kcat has printed binary data, no conversion restores it; use barnabas consume -o json")
		case isInvalid:
			s.failures.add(number, invalid.Reason+encodingAdvice)
		default:
			s.warnOfNUL(number, line)
			if err := s.sendLine(number, line); err != nil {
				return err
			}
		}
	}
}

// warnOfNUL reports the first line with a NUL byte. It may be data, so the line is stored as it is.
func (s *sender) warnOfNUL(number int64, line []byte) {
	if !s.sawNUL && bytes.IndexByte(line, 0) >= 0 {
		s.sawNUL = true
		s.Warnf("Line %d has a NUL byte, which is not removed. If the input is UTF-16 without a byte-order mark, it needs --encoding.", number)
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
	case isDoubtful && len(s.held.lines) > 0:
		first := s.held.lines[0].number
		s.held = heldRecords{}
		return fmt.Errorf("stopped before line %d, because of line %d: %w", first, number, err)
	case isDoubtful:
		return fmt.Errorf("stopped at line %d: %w", number, err)
	case lacksSchema:
		return tool.WithHint(fmt.Errorf("stopped at line %d: %w", number, err), "--schema and --key-schema choose another schema, or none.")
	case errors.Is(err, errBlank):
	case err != nil:
		s.failures.add(number, err.Error())
	default:
		s.sendOrHold(number, record)
	}
	return nil
}

func (s *sender) sendRecord(number int64, record client.ProducerRecord) {
	sent := outlineOf(record)
	if sent.size > smallRecordBytes {
		s.oversized.limit.Store(s.parser.target.config().MaxMessageBytes())
	}
	s.pending.Add(1)
	s.producer.Send(s.Context, record, func(_ client.RecordMetadata, err error) { s.delivered(number, sent, err) })
	if s.pending.Load() >= s.pendingLimit() {
		_ = s.producer.Flush(s.Context) // it fails only for an interrupt, which ends the reading too
	}
}

// pendingLimit returns how far the reading may run ahead of the broker. Each record that a broker refuses takes a
// round trip of its own. If all are refused, as by a compacted topic for lines without keys, a full buffer of them
// would take minutes. So the limit starts low, and grows until the broker refuses a record.
func (s *sender) pendingLimit() int64 {
	if s.refusal.Load() != nil {
		return minPending
	}
	return min(minPending+s.stored.Load(), maxPending)
}

func (s *sender) delivered(number int64, sent outline, err error) {
	defer s.pending.Add(-1)
	if err == nil {
		s.stored.Add(1)
		return
	}
	explained := sent.explain(err)
	s.refusal.CompareAndSwap(nil, &explained)
	s.failures.add(number, explained.Error())
}

// settle waits for the records of all lines so far, and fails unless they are stored (invariant 4).
func (s *sender) settle() error {
	if s.parser.input == "raw" {
		return errors.New("-i raw stores nothing before the input ends, so it cannot read from a consumer group, which would commit earlier")
	}
	s.sendHeld()
	if err := s.producer.Flush(s.Context); err != nil {
		return err
	}
	if s.failures.total() > 0 {
		return tool.WithHint(errors.New("the input comes from a consumer group, which must not commit a line that has failed"),
			"The group's next run repeats the records since its last commit, including those that were stored.")
	}
	return nil
}

// finish waits for the records that were sent, and reports the result (invariant 1).
func (s *sender) finish(unread error) error {
	s.sendHeld()
	s.parser.target.finish()
	_ = s.producer.Flush(s.Context) // it fails only for an interrupt, and the callbacks have every outcome
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.Context), interruptGrace)
	defer cancel()
	_ = s.producer.CloseContext(ctx) // likewise
	summary := fmt.Sprintf("Stored %s in %s", phrase.Counted(s.stored.Load(), "record"), s.parser.reader.Topic)
	if s.stored.Load() > 0 {
		summary += ", " + s.parser.reader.Encoding()
	}
	s.Printf("%s.\n", summary)
	failed := s.failures.total()
	if failed == 0 {
		return unread
	}
	s.failures.printUnexplained()
	if refusal := s.refusal.Load(); refusal != nil {
		s.PrintHint(*refusal)
	}
	return errors.Join(unread, fmt.Errorf("%s failed", phrase.Counted(failed, "line")))
}
