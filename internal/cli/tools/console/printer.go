package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"barnabas/client"
	"barnabas/internal/cli/pipeout"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
)

// flushSize is how much output is buffered within one poll.
const flushSize = 64 << 10

// printer writes records to standard output, and counts those that were written in full:
// only they may be committed.
type printer struct {
	o          tool.IO
	confirming *pipeout.Writer // o.Stdout, or nil if nothing is committed
	format     formatter
	skipErrors bool
	count      int64 // records written or skipped

	buffer []byte
	ends   []int // where each buffered record ends
}

// print writes records until count reaches limit or one fails. Nothing stays buffered.
func (p *printer) print(records client.Records, limit int64) error {
	for r := range records.All() {
		if p.count+int64(len(p.ends)) >= limit {
			break
		}
		text, err := p.format.appendRecord(p.buffer, r)
		switch {
		case err == nil:
			p.buffer = text
		case registryclient.IsLookupFailure(err):
			return errors.Join(p.flush(), tool.WithHint(fmt.Errorf("cannot print offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err),
				"Check schema.registry.url and its credentials. The record was not skipped."))
		case p.skipErrors:
			p.o.Warnf("Skipping offset %d of %s-%d: %s", r.Offset, r.Topic, r.Partition, err)
		default:
			return errors.Join(p.flush(), tool.WithHint(fmt.Errorf("cannot print offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err),
				"Check the deserializers, or pass --skip-message-on-error."))
		}
		p.ends = append(p.ends, len(p.buffer))
		if len(p.buffer) >= flushSize {
			if err := p.flush(); err != nil {
				return err
			}
		}
	}
	return p.flush()
}

func (p *printer) flush() (err error) {
	n := 0
	if len(p.buffer) > 0 {
		n, err = p.o.Stdout.Write(p.buffer)
	}
	written, _ := slices.BinarySearch(p.ends, n+1)
	p.count += int64(written)
	p.buffer = p.buffer[:0]
	p.ends = p.ends[:0]
	if err != nil {
		return fmt.Errorf("cannot write to standard output: %w", err)
	}
	return nil
}

// confirmOutput must precede the printing of records that will be committed or acknowledged.
func (p *printer) confirmOutput() {
	p.confirming = pipeout.New(p.o.Stdout)
	p.o.Stdout = p.confirming
}

// confirm waits until the reader of a pipe has taken the output. If it does not, count returns to confirmed.
func (p *printer) confirm(confirmed int64) error {
	if p.confirming == nil {
		return nil
	}
	err := p.confirming.Confirm(p.o.Context)
	if err != nil {
		p.count = confirmed
	}
	return err
}

// isOrdinaryEnd reports whether printing has stopped because of a closed pipe or an interrupt.
func isOrdinaryEnd(err error) bool {
	return errors.Is(err, syscall.EPIPE) || errors.Is(err, context.Canceled)
}
