package messages

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/client"
)

const (
	// maxJudges bounds the cores, and the memory for evaluations, of one search.
	maxJudges = 4
	// judgeBlock is how many records a judge takes at a time.
	judgeBlock = 64
	// lookaheadAfter spares a search that soon has its results the work on records that it will not visit.
	lookaheadAfter = 2000
	// lookaheadTime bounds how long a slow filter keeps a search from its progress and its limits.
	lookaheadTime = 100 * time.Millisecond
)

// judge applies a query's filter on one goroutine.
type judge struct {
	decoder *decoder
	filter  *filter
}

// lookahead judges the records of a list on several cores. The search then visits them in order, so
// its results, counts and cursor are those of a search on one core.
type lookahead struct {
	judges  []judge
	records []*client.Record
	results []filterResult
	judged  []bool
}

// newLookahead returns one with up to count judges, of which the first is the reader's own.
func newLookahead(rd *reader, count int) (*lookahead, error) {
	l := &lookahead{judges: []judge{{decoder: rd.decoder, filter: rd.filter}}}
	for rd.filter.decodes() && len(l.judges) < count {
		f, err := newFilter(rd.query)
		if err != nil {
			return nil, err
		}
		l.judges = append(l.judges, judge{decoder: rd.decoder.sibling(), filter: f})
	}
	return l, nil
}

func availableJudges() int { return min(runtime.GOMAXPROCS(0), maxJudges) }

// start takes the records that the search visits next. With nil it lets go of the last ones.
func (l *lookahead) start(records []*client.Record) {
	l.records = records
	l.results = slices.Grow(l.results[:0], len(records))[:len(records)]
	l.judged = slices.Grow(l.judged[:0], len(records))[:len(records)]
	clear(l.judged)
}

// resultAt returns the filter's result for the record at index i. If ahead is true, it may also apply the
// filter to the later records, on several cores, and keep their results for later calls.
func (l *lookahead) resultAt(ctx context.Context, i int, ahead bool) filterResult {
	if !l.judged[i] && ahead && len(l.judges) > 1 && len(l.records)-i >= 2*judgeBlock {
		l.judgeFrom(ctx, i)
	}
	if l.judged[i] {
		return l.results[i]
	}
	own := l.judges[0]
	return own.filter.judge(ctx, own.decoder, l.records[i])
}

// judgeFrom judges records until the list or lookaheadTime ends.
func (l *lookahead) judgeFrom(ctx context.Context, first int) {
	var next atomic.Int64
	next.Store(int64(first))
	var stop atomic.Bool
	timer := time.AfterFunc(lookaheadTime, func() { stop.Store(true) })
	defer timer.Stop()
	work := func(j judge) {
		for !stop.Load() {
			end := int(next.Add(judgeBlock))
			if end-judgeBlock >= len(l.records) {
				return
			}
			for i := end - judgeBlock; i < min(end, len(l.records)) && !stop.Load(); i++ {
				if !l.judged[i] {
					l.results[i] = j.filter.judge(ctx, j.decoder, l.records[i])
					l.judged[i] = true
				}
			}
		}
	}
	var others sync.WaitGroup
	defer others.Wait()
	for _, j := range l.judges[1:] {
		others.Go(func() {
			// A panic here would end the process. The record stays unjudged, so the request's own goroutine meets it again.
			defer func() {
				if recover() != nil {
					stop.Store(true)
				}
			}()
			work(j)
		})
	}
	work(l.judges[0])
}
