package httpsink

import (
	"errors"
	"fmt"
	"net/http"

	"barnabas/connect"
	"barnabas/internal/connect/convert/jsonvalue"
)

// route is what the records of a request have in common.
type route struct {
	method   string
	target   string // the encoded path and query
	headers  string // a result of headerSettings.lines
	batchKey string
}

// item is a record in a batch.
type item struct {
	index int // in the records of the Put
	text  string
}

// batch is the records of one request, or one record for which no request can be made.
type batch struct {
	route
	items []item
	// fault is why no request can be made.
	fault error
}

var errTombstone = errors.New("the record is a tombstone, and behavior.on.null.values is fail")

// skips reports whether a record is a tombstone that is not sent.
func (c *connector) skips(r *connect.Record) bool {
	return r.Value.IsNull() && (c.onNull == "ignore" || c.onNull == "log")
}

// divide returns the batches of some records in the order of sending. A record joins the last batch
// of its route, unless that would take it ahead of a record with its key or of a delete (invariant 2).
func (c *connector) divide(records []connect.Record, encoder *jsonvalue.Encoder) (batches []batch) {
	open := map[route]int{}
	lastOfKey := map[string]int{}
	for i := range records {
		r := &records[i]
		if c.skips(r) {
			continue
		}
		to, text, err := c.prepare(r, encoder)
		one := item{index: i, text: text}
		if err != nil || to.method == http.MethodDelete || c.batchSize <= 1 {
			batches = append(batches, batch{route: to, items: []item{one}, fault: err})
			clear(open)
			continue
		}
		key := textOf(r.Key)
		at, found := open[to]
		if !found || len(batches[at].items) >= c.batchSize || at < lastOfKey[key] {
			at = len(batches)
			open[to] = at
			batches = append(batches, batch{route: to})
		}
		batches[at].items = append(batches[at].items, one)
		if !r.Key.IsNull() {
			lastOfKey[key] = at
		}
	}
	return batches
}

// prepare returns a record's route and its part of the body. An error is a fault of the record unless it is fatal.
func (c *connector) prepare(r *connect.Record, encoder *jsonvalue.Encoder) (to route, text string, err error) {
	if r.Value.IsNull() && c.onNull == "fail" {
		return to, "", errTombstone
	}
	to.target, err = c.address.target(r)
	if err != nil {
		return to, "", fmt.Errorf("http.api.url: %w", err)
	}
	to.headers, err = c.headers.lines(r)
	if err != nil {
		return to, "", err
	}
	if r.Value.IsNull() {
		to.method = http.MethodDelete
		return to, "", nil
	}
	to.method = c.method
	to.batchKey, err = c.batchKey.expand(r, nil)
	if err != nil {
		return to, "", fmt.Errorf("batch.key.pattern: %w", err)
	}
	text, err = c.body.text(r, encoder)
	return to, text, err
}
