package mongoconn

import (
	"bytes"
	"context"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
)

// maxGap limits the time from the start of one request to the response to the next, which includes
// every delay in this process, the network and the server. On an idle stream it is twice maxAwait.
const maxGap = 4 * time.Second

// request reads the first event of the next response (invariant 4). The server checks a position
// only for a new cursor. An open one can skip entries that have left the oplog, without an error.
//
// A late response is dropped and the cursor replaced, which is safe on any member. If the new cursor
// is late too, another attempt might never end, so its response is kept and confirmed.
func (s *Stream) request(ctx context.Context) (bson.Raw, error) {
	began := time.Now()
	bounded, cancel := s.client.Bound(ctx)
	defer cancel()
	event, err := s.cursor.next(bounded)
	switch {
	case err != nil:
		return nil, err
	case !s.late():
	case !s.reopened:
		s.Close()
		if err := s.start(ctx); err != nil {
			return nil, err
		}
		s.reopened = true
		return s.request(ctx)
	case event == nil && !s.passedBy(s.cursor):
		return nil, nil // there is nothing to confirm yet, and the next response is late too
	default:
		if err := s.confirm(ctx); err != nil {
			return nil, err
		}
	}
	s.asked = began
	return event, nil
}

// late also reads the wall clock, because the monotonic clock stops while the machine is suspended.
func (s *Stream) late() bool {
	return max(time.Since(s.asked), time.Since(s.asked.Round(0))) > maxGap
}

// passedBy reports whether a cursor has left the stream's position.
func (s *Stream) passedBy(c cursor) bool { return !bytes.Equal(c.ResumeToken(), s.token) }

// confirm fails unless the oplog has the stream's token, in which case it also had it for all earlier
// responses. It reads until a second cursor moves, because a router responds before its shards have checked.
func (s *Stream) confirm(ctx context.Context) error {
	ctx, cancel := s.client.Bound(ctx)
	defer cancel()
	o := s.options
	o.After = slices.Clone(s.token)
	o.BatchSize = 1
	second, err := s.open(ctx, o)
	if err != nil {
		return err
	}
	defer closeCursor(second)
	for ctx.Err() == nil {
		if event, err := second.next(ctx); err != nil || event != nil || s.passedBy(second) {
			return err
		}
	}
	return ctx.Err()
}
