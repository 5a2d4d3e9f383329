package mongoconn

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/convert/extjson"
)

func parse(text string) bson.Raw {
	document, err := extjson.ParseDocument(nil, text)
	if err != nil {
		panic(err)
	}
	return document
}

// fakeCursor has one response for each entry of an oplog, whose token is its number. An entry
// without fields is an empty response. The cursor ends after an invalidate event.
type fakeCursor struct {
	oplog  []string
	at     int32
	closed bool
}

func (c *fakeCursor) next(context.Context) (bson.Raw, error) {
	if c.closed || int(c.at) == len(c.oplog) {
		return nil, nil
	}
	fields := c.oplog[c.at]
	c.at++
	c.closed = strings.Contains(fields, "invalidate")
	if fields == "" {
		return nil, nil
	}
	return parse(fmt.Sprintf(`{_id: {n: %d}, %s}`, c.at, fields)), nil
}

func (c *fakeCursor) ResumeToken() bson.Raw       { return parse(fmt.Sprintf(`{n: %d}`, c.at)) }
func (c *fakeCursor) RemainingBatchLength() int   { return 0 }
func (c *fakeCursor) Close(context.Context) error { return nil }

func (c *fakeCursor) ID() int64 {
	if c.closed {
		return 0
	}
	return 1
}

// read calls Next once for each entry. It returns the events, and the token after each call with the number of events before it.
func read(t *testing.T, after bson.Raw, oplog ...string) (events []string, tokens map[string]int, err error) {
	s := &Stream{client: &Client{timeout: time.Minute}, options: StreamOptions{JoinLargeEvents: true}, token: after}
	s.open = func(_ context.Context, o StreamOptions) (cursor, error) {
		if o.After == nil {
			return &fakeCursor{oplog: oplog, at: int32(len(oplog))}, nil
		}
		return &fakeCursor{oplog: oplog, at: o.After.Lookup("n").Int32()}, nil
	}
	check(t, s.start(t.Context()))
	tokens = map[string]int{}
	for range 2 * len(oplog) {
		event, err := s.Next(t.Context())
		if err != nil {
			return nil, nil, err
		}
		if event != nil {
			text, err := extjson.Format{Mode: extjson.Relaxed}.AppendDocument(nil, event)
			check(t, err)
			events = append(events, string(text))
		}
		tokens[string(s.Token())] = len(events)
	}
	return events, tokens, nil
}

func TestEveryTokenResumesWithTheRemainingEvents(t *testing.T) {
	oplog := []string{`a: 1`, ``, `splitEvent: {fragment: 1, of: 2}, b: 1`, ``, `splitEvent: {fragment: 2, of: 2}, c: 1`, `operationType: "invalidate"`, `d: 1`}
	want := []string{`{"_id": {"n": 1}, "a": 1}`, `{"_id": {"n": 5}, "b": 1, "c": 1}`, `{"_id": {"n": 6}, "operationType": "invalidate"}`, `{"_id": {"n": 7}, "d": 1}`}
	got, tokens, err := read(t, parse(`{n: 0}`), oplog...)
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("got %q and %v, want %q", got, err, want)
	}
	if _, found := tokens[string(parse(`{n: 2}`))]; !found {
		t.Error("an empty response does not advance the token")
	}
	for token, before := range tokens {
		if got, _, err := read(t, bson.Raw(token), oplog...); err != nil || !slices.Equal(got, want[before:]) {
			t.Errorf("after %v: got %q and %v, want %q", bson.Raw(token), got, err, want[before:])
		}
	}
}

func TestAMissingFragmentIsFatal(t *testing.T) {
	for _, oplog := range [][]string{{`splitEvent: {fragment: 2, of: 2}`}, {`splitEvent: {fragment: 1, of: 2}`, `a: 1`}} {
		if _, _, err := read(t, parse(`{n: 0}`), oplog...); !connect.IsFatal(err) {
			t.Errorf("%q: got %v", oplog, err)
		}
	}
}

func TestTokenTime(t *testing.T) {
	if at, ok := TokenTime(parse(`{_data: "820000001E000000022B04"}`)); !ok || at != (bson.Timestamp{T: 30, I: 2}) {
		t.Errorf("got %v", at)
	}
	for _, other := range []string{`{}`, `{_data: "82"}`, `{_data: BinData(0, "AA==")}`, `{_data: "810000001E00000002"}`} {
		if _, ok := TokenTime(parse(other)); ok {
			t.Errorf("%s has a time", other)
		}
	}
}
