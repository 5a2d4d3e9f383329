package mongoconn

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
)

// change is an entry of an oplog. A pipeline keeps only those that are wanted.
type change struct {
	time, index uint32
	wanted      bool
}

func (c change) token() bson.Raw {
	return parse(fmt.Sprintf(`{_data: "82%08X000000012B04%02X"}`, c.time, c.index))
}

// filteringCursor fails at its first event unless it has passed the event of its token, as MongoDB 8.3 does.
type filteringCursor struct {
	fakeCursor
	left  []change
	token bson.Raw
	found bool
}

func (c *filteringCursor) ResumeToken() bson.Raw { return c.token }

func (c *filteringCursor) next(context.Context) (bson.Raw, error) {
	if len(c.left) == 0 {
		return nil, nil
	}
	if !c.found {
		return nil, mongo.CommandError{Code: 280, Message: "cannot resume stream; the resume token was not found."}
	}
	first := c.left[0]
	c.left = c.left[1:]
	c.token = first.token()
	return bson.Marshal(bson.D{{Key: "_id", Value: c.token}, {Key: "a", Value: int32(first.time*10 + first.index)}})
}

func filteredStream(t *testing.T, after change, oplog []change) *Stream {
	var open opener = func(_ context.Context, o StreamOptions) (cursor, error) {
		c := &filteringCursor{token: o.After, found: o.After == nil}
		for _, one := range oplog {
			switch {
			case len(o.Pipeline) > 0 && !one.wanted, one.time < o.At.T:
			case slices.Equal(one.token(), o.After):
				c.found = true
			case !notAfter(one.token(), o.After):
				c.left = append(c.left, one)
			}
		}
		return c, nil
	}
	s := &Stream{client: &Client{timeout: time.Minute}, options: StreamOptions{Pipeline: []bson.Raw{parse(`{$match: {}}`)}}, open: open.bridged, token: after.token()}
	check(t, s.start(t.Context()))
	return s
}

func TestANarrowerFilterContinuesAfterAnExcludedEvent(t *testing.T) {
	excluded := change{time: 2, index: 2}
	oplog := []change{{time: 1, wanted: true}, {time: 2, index: 1, wanted: true}, excluded, {time: 2, index: 3, wanted: true}, {time: 3}, {time: 4, wanted: true}}
	if got, err := drain(t, filteredStream(t, excluded, oplog)); err != nil || !slices.Equal(got, []int32{23, 40}) {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestATokenWithoutItsEventIsLostHistory(t *testing.T) {
	oplog := []change{{time: 1, wanted: true}, {time: 3, wanted: true}}
	if got, err := drain(t, filteredStream(t, change{time: 2}, oplog)); Classify(err) != HistoryLost || got != nil {
		t.Errorf("got %v and %v", got, err)
	}
}
