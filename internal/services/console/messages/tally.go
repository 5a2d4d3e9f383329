package messages

import (
	"errors"
	"fmt"

	"barnabas/client"
	"barnabas/internal/clientkit/expression"
)

const maxReasonBytes = 300

// problems are the records that a search could not examine. Each counts under one of them.
type problems struct {
	// Undecoded records have a key or value that was needed, for a filter or for the result, and that could not be decoded.
	Undecoded problem `json:"undecoded"`
	// Failed records made the expression neither true nor false.
	Failed problem `json:"failed"`
	// Oversized records need more work than the limit for one record.
	Oversized problem `json:"oversized"`
}

// problem counts records, and describes the first that was read.
type problem struct {
	Count     int64  `json:"count"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Reason    string `json:"reason"`
}

// tally counts the records of a range of offsets.
type tally struct {
	records, undecoded, failed, oversized int64
}

func (t tally) plus(other tally) tally {
	return tally{
		records:   t.records + other.records,
		undecoded: t.undecoded + other.undecoded,
		failed:    t.failed + other.failed,
		oversized: t.oversized + other.oversized,
	}
}

func (t tally) minus(other tally) tally {
	return t.plus(tally{records: -other.records, undecoded: -other.undecoded, failed: -other.failed, oversized: -other.oversized})
}

// note counts a record in t, and keeps its problem if that is the first of its kind.
func (p *problems) note(t *tally, record *client.Record, v filterResult) {
	t.records++
	switch {
	case v.undecoded != nil:
		t.undecoded++
		p.Undecoded.describe(record, v.undecoded)
	case v.failure == nil:
	case errors.Is(v.failure, expression.ErrTooCostly):
		t.oversized++
		p.Oversized.describe(record, v.failure)
	default:
		t.failed++
		p.Failed.describe(record, v.failure)
	}
}

func (p *problem) describe(record *client.Record, reason error) {
	if p.Reason == "" {
		*p = problem{Partition: record.Partition, Offset: record.Offset, Reason: new(message).clip([]byte(reason.Error()), maxReasonBytes)}
	}
}

// counted returns the problems with the counts of t.
func (p problems) counted(t tally) problems {
	return problems{Undecoded: p.Undecoded.counted(t.undecoded), Failed: p.Failed.counted(t.failed), Oversized: p.Oversized.counted(t.oversized)}
}

func (p problem) counted(count int64) problem {
	if count == 0 {
		return problem{}
	}
	p.Count = count
	return p
}

// withProblemOf adds what decoding a record for the result has shown.
func (v filterResult) withProblemOf(m *message) filterResult {
	switch {
	case v.undecoded != nil:
	case m.Value.Problem != "":
		v.undecoded = fmt.Errorf("value: %s", m.Value.Problem)
	case m.Key.Problem != "":
		v.undecoded = fmt.Errorf("key: %s", m.Key.Problem)
	}
	return v
}
