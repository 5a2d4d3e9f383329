package messages

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/clientkit/expression"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/httpd"
)

// An expression that reaches its limit on this many records, and on most of those it has seen, ends the search.
const maxTooCostly = 5

var errExpressionTooCostly = httpd.Errorf(400, "The expression needs too much work or memory for most records. Use fewer nested loops, or a simpler pattern.")

// filter passes a record that meets all conditions of a query. It tests the cheapest first, and decodes
// only what they need.
type filter struct {
	// Each of these passes everything if it is nil.
	exactKey           *keyMatcher
	key, value, header *condition
	program            *expression.Program

	evaluated, tooCostly int64
	// Reused for each record.
	candidate candidate
	prefix    []byte
}

// filterResult says whether one record matches a filter, and what went wrong while the filter was
// applied.
type filterResult struct {
	matches bool
	// undecoded says why a key or value that was needed could not be decoded.
	undecoded error
	// failure says why a condition was neither true nor false.
	failure error
	// evaluated is true if the record got as far as the expression.
	evaluated bool
}

func newFilter(q query) (f *filter, err error) {
	f = &filter{}
	var errs [4]error
	f.exactKey, errs[0] = newKeyMatcher(q)
	f.key, errs[1] = newCondition(q, "key", q.Key)
	f.value, errs[2] = newCondition(q, "value", q.Value)
	f.header, errs[3] = newCondition(q, "header", q.Header)
	if err := cmp.Or(errs[:]...); err != nil || strings.TrimSpace(q.Expression) == "" {
		return f, err
	}
	f.program, err = expression.Compile(q.Expression)
	if err != nil {
		return nil, httpd.Errorf(400, "The expression cannot be used: %v.", err)
	}
	return f, nil
}

func (f *filter) judge(ctx context.Context, d *decoder, r *client.Record) filterResult {
	f.candidate = candidate{Candidate: d.Candidate(ctx, r)}
	matches, failure := f.matches(&f.candidate)
	return filterResult{matches: matches, undecoded: f.candidate.Undecoded, failure: failure, evaluated: f.candidate.evaluated}
}

// decodes reports whether the filter does more for a record than compare the bytes of its key.
func (f *filter) decodes() bool {
	return f.key != nil || f.value != nil || f.header != nil || f.program != nil || (f.exactKey != nil && f.exactKey.constant != nil)
}

// count notes the result for a record that is visited.
func (f *filter) count(v filterResult) {
	if v.evaluated {
		f.evaluated++
	}
	if v.failure != nil && v.evaluated && errors.Is(v.failure, expression.ErrTooCostly) {
		f.tooCostly++
	}
}

func (f *filter) matches(c *candidate) (bool, error) {
	if f.exactKey != nil {
		if equal, err := f.exactKey.matches(c); !equal {
			return false, err
		}
	}
	switch {
	case f.key != nil && !f.key.holds(nil, c.DecodeKey(), c.Record.Key),
		f.header != nil && !f.matchesHeader(c),
		f.value != nil && !f.value.holds(nil, c.DecodeValue(), c.Record.Value):
		return false, nil
	case f.program == nil:
		return true, nil
	}
	c.evaluated = true
	return f.program.Matches(&c.Candidate)
}

// matchesHeader tests each header as the text NAME=VALUE.
func (f *filter) matchesHeader(c *candidate) bool {
	return slices.ContainsFunc(c.Record.Headers, func(h client.Header) bool {
		f.prefix = append(appendAsUTF8(f.prefix[:0], []byte(h.Key)), '=')
		return f.header.holds(f.prefix, c.DecodeHeader(h), h.Value)
	})
}

// err returns an error once it is clear that the expression is at fault, and not a few large records.
func (f *filter) err() error {
	if f.tooCostly >= maxTooCostly && 2*f.tooCostly > f.evaluated {
		return errExpressionTooCostly
	}
	return nil
}

// candidate is a record that a filter is testing.
type candidate struct {
	recordtext.Candidate
	evaluated bool
}
