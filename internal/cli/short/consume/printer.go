package consume

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"barnabas/client"
	"barnabas/internal/cli/pipeout"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/expression"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/registryclient"
)

// bufferBytes is the output after which the printer writes without waiting for the end of a poll.
const bufferBytes = 64 << 10

// printer filters records and writes their lines.
type printer struct {
	tool.IO
	decoder     *recordtext.Decoder
	hasRegistry bool
	period      *period
	filter      *expression.Program // nil for all records
	format      func(dst []byte, c *recordtext.Candidate) []byte
	json        *jsonLines // nil for other formats
	lineEnd     string
	left        int64 // records to print

	candidate recordtext.Candidate // reused for each record
	standIns  standIns
	buffer    []byte
	err       error // of writing
	// output is Stdout without confirming, and hasPrinted is whether it has got a record since the last flush.
	output     io.Writer
	hasPrinted bool
	// confirming is Stdout for a group, and otherwise nil.
	confirming *pipeout.Writer
	// refusal says why the output ends before a record.
	refusal error

	// undecoded records were printed as text or hex. The filter could not examine the unexamined ones, and was
	// neither true nor false for the undecided ones, as for a tombstone, which has no fields.
	undecoded, unexamined, undecided int64
}

func newPrinter(c *short.Call) (_ *printer, err error) {
	p := &printer{IO: c.IO, output: c.Stdout, lineEnd: "\n", left: math.MaxInt64}
	p.standIns.searching = !progress.IsTerminal(c.Stdout)
	p.standIns.refuses = !c.Has("output") && !c.Has("template") && c.Get("value-format") == "auto"
	p.standIns.mayBeStored = sync.OnceValue(func() bool { return pipeout.MayBeStored(c.Stdout) })
	if c.Has("group") {
		p.confirming = pipeout.New(c.Stdout)
		p.Stdout = p.confirming
	}
	if c.Has("max") {
		p.left, err = c.Int("max", 1, math.MaxInt64)
		if err != nil {
			return nil, err
		}
	}
	if c.Has("filter") {
		p.filter, err = expression.Compile(c.Get("filter"))
		if err != nil {
			return nil, short.Usagef("--filter: %w", err)
		}
	}
	switch {
	case c.Has("template"):
		t, err := parseTemplate(c.Get("template"))
		if err != nil {
			return nil, short.Usagef("--template: %w", err)
		}
		p.useTemplate(t)
	case c.Get("output") == "json":
		p.json = &jsonLines{fitting: partitioner.All()}
		p.format = p.json.append
	case c.Get("output") == "raw" && progress.IsTerminal(c.Stdout):
		return nil, short.Usagef("-o raw does not escape control codes; redirect the output to a file")
	case c.Get("output") == "raw":
		p.lineEnd = ""
		p.format = func(dst []byte, c *recordtext.Candidate) []byte { return append(dst, c.Record.Value...) }
	default:
		p.useTemplate(template{{letter: 'v'}})
	}
	registry, err := c.OptionalRegistry()
	if err != nil {
		return nil, err
	}
	p.hasRegistry = registry != nil
	p.decoder, err = newDecoder(c, registry)
	return p, err
}

// useTemplate makes the printer write text, which unlike JSON lines and raw bytes can have stand-ins.
func (p *printer) useTemplate(t template) {
	p.format = func(dst []byte, c *recordtext.Candidate) []byte { return t.append(dst, c, &p.standIns) }
}

func newDecoder(c *short.Call, registry *registryclient.Client) (*recordtext.Decoder, error) {
	definitions, err := recordline.ReadDefinitions(c.All("proto"))
	if err != nil {
		return nil, short.WithExit(short.ExitUsage, fmt.Errorf("--proto: %w", err))
	}
	keys := recordtext.Part{Format: c.Get("key-format")}
	values := recordtext.Part{Format: c.Get("value-format")}
	for option, part := range map[string]*recordtext.Part{"key-message": &keys, "message": &values} {
		if !c.Has(option) {
			continue
		}
		part.Uploaded, err = recordline.MessageCodec(definitions, c.Get(option))
		if err != nil {
			return nil, short.Usagef("--%s: %w", option, err)
		}
	}
	return recordtext.NewDecoder(recordline.NewFinder(registry), keys, values)
}

// visit prints a record if it matches, and returns false once no more are wanted.
func (p *printer) visit(r *client.Record) (more bool) {
	if p.matches(r) {
		return p.print(r)
	}
	if p.confirming != nil && p.unexamined > 0 {
		p.refuse(r, "it may match the filter, and the group would commit past it", "--registry or --value-format may decode it. Without --filter, -n 1 prints and commits it.")
	}
	return !p.hasRefused()
}

func (p *printer) refuse(r *client.Record, reason, hint string) {
	p.refusal = tool.WithHint(fmt.Errorf("stopped before offset %d of partition %d: %s", r.Offset, r.Partition, reason), "%s", hint)
}

func (p *printer) hasRefused() bool { return p.refusal != nil }

func (p *printer) matches(r *client.Record) bool {
	if !p.period.includes(r) {
		return false
	}
	if p.filter == nil {
		return true
	}
	p.candidate = p.decoder.Candidate(p.Context, r)
	matches, failure := p.filter.Matches(&p.candidate)
	switch {
	case matches:
	case p.candidate.Undecoded != nil:
		p.note(&p.unexamined, "cannot be filtered", p.candidate.Undecoded)
	case errors.Is(failure, expression.ErrTooCostly):
		p.note(&p.unexamined, "cannot be filtered", failure)
	case failure != nil:
		p.note(&p.undecided, "is left out by the filter", failure)
	}
	return matches
}

func (p *printer) print(r *client.Record) (more bool) {
	p.candidate = p.decoder.Candidate(p.Context, r)
	start := len(p.buffer)
	p.buffer = append(p.format(p.buffer, &p.candidate), p.lineEnd...)
	if p.candidate.Undecoded != nil {
		p.note(&p.undecoded, "is not decoded", p.candidate.Undecoded)
	}
	if p.standIns.placeholder != "" {
		p.buffer = p.buffer[:start]
		p.refuse(r, "it has a value that is "+p.standIns.placeholder+", and a program could not tell that from the stored bytes",
			"-o json prints whole records without loss, and -o text prints such values as on a terminal.")
		return false
	}
	if p.standIns.found != "" {
		p.Warnf("Offset %d of partition %d %s. To copy records unchanged, use -o json.", r.Offset, r.Partition, p.standIns.found)
		p.standIns.found = ""
	}
	p.left--
	p.hasPrinted = true
	if len(p.buffer) >= bufferBytes && p.write() != nil {
		return false
	}
	return p.left > 0
}

// note counts the problem of the candidate, and warns of the first of its kind.
func (p *printer) note(count *int64, what string, reason error) {
	*count++
	if r := p.candidate.Record; *count == 1 {
		p.Warnf("Offset %d of partition %d %s: %s", r.Offset, r.Partition, what, tool.Printable(reason.Error()))
	}
}

// flush writes the buffer. For a group it then waits until the reader of a pipe has taken it (invariant 2).
// With nothing to write it fails if that reader has left, so that a quiet topic does not keep the command running.
func (p *printer) flush() error {
	if !p.hasPrinted {
		return cmp.Or(p.err, pipeout.CheckReader(p.output))
	}
	p.hasPrinted = false
	if err := p.write(); err != nil || p.confirming == nil {
		return err
	}
	return p.confirming.Confirm(p.Context)
}

// write writes the buffer. After a failure it only returns that again.
func (p *printer) write() error {
	if p.err == nil && len(p.buffer) > 0 {
		_, p.err = p.Stdout.Write(p.buffer)
	}
	p.buffer = p.buffer[:0]
	return p.err
}

// finish reports the problems. It fails if the output has ended early, or may lack records that match the filter.
func (p *printer) finish() error {
	if p.undecoded > 1 {
		p.Warnf("%d records were not decoded, and are shown as text or hex.", p.undecoded)
	}
	if p.undecoded > 0 && !p.hasRegistry {
		p.Warnf("--registry URL names the schema registry.")
	}
	if p.undecided > 1 {
		p.Warnf("The filter was neither true nor false for %d records, which are left out.", p.undecided)
	}
	if p.refusal == nil && p.unexamined > 0 {
		return fmt.Errorf("the output may be incomplete: the filter could not examine %d of the records", p.unexamined)
	}
	return p.refusal
}
