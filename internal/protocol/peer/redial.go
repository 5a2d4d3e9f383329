package peer

import (
	"reflect"
	"time"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultRedialAfter is how long a connection is kept after a failed request, unless a later request
// succeeds (invariant 6). Suppose that nodes restart on each other's addresses while DNS is stale: a
// follower's connection to "kafka-1" then leads to broker 2, which only ever responds with
// NOT_LEADER_OR_FOLLOWER. The right node gives that response too, but briefly, after an election.
const defaultRedialAfter = 3 * time.Second

// outcome is what a response shows about the node at the other end. Among the parts of one
// response, the highest value counts.
type outcome int8

const (
	inconclusive outcome = iota
	failed
	succeeded
	wrongNode
)

// noteOutcome decides from a response whether the current connection is dialed again.
func (c *Client) noteOutcome(resp kmsg.Response) {
	switch o := outcomeOf(resp); {
	case o == wrongNode:
		c.disconnect()
	case o == succeeded:
		c.redialAt = time.Time{}
	case o == failed && c.redialAt.IsZero():
		c.redialAt = time.Now().Add(c.redialAfter)
	}
}

func outcomeOf(resp kmsg.Response) outcome {
	switch r := resp.(type) {
	case *kmsg.FetchResponse:
		return outcomeOfFetch(r)
	case *kmsg.ListTransactionsResponse:
		return inconclusive // every broker serves it
	}
	return outcomeOfStruct(reflect.ValueOf(resp).Elem())
}

// outcomeOfFetch stops at the first partition without an error. A response without partitions
// is inconclusive, because any broker keeps a fetch session whose partitions have all been removed.
func outcomeOfFetch(r *kmsg.FetchResponse) outcome {
	if r.ErrorCode != 0 {
		return outcomeOfCode(kafka.ErrorCode(r.ErrorCode))
	}
	result := inconclusive
	for i := range r.Topics {
		for j := range r.Topics[i].Partitions {
			if r.Topics[i].Partitions[j].ErrorCode == 0 {
				return succeeded
			}
			result = failed
		}
	}
	return result
}

// outcomeOfStruct reads the fields named ErrorCode of any response, so that a new kind of request
// needs no case here. Unless a struct has an error itself, the items of its lists decide.
func outcomeOfStruct(v reflect.Value) outcome {
	own := inconclusive
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		own = outcomeOfCode(kafka.ErrorCode(code.Int()))
	}
	if own == failed || own == wrongNode {
		return own
	}
	items := inconclusive
	for _, list := range v.Fields() {
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := 0; j < list.Len() && items < succeeded; j++ {
			items = max(items, outcomeOfStruct(list.Index(j)))
		}
	}
	if items == inconclusive {
		return own
	}
	return items
}

func outcomeOfCode(code kafka.ErrorCode) outcome {
	switch code {
	case kafka.ErrNone:
		return succeeded
	case kafka.ErrInvalidVoterKey, kafka.ErrInconsistentClusterID:
		return wrongNode
	}
	return failed
}

// passed reports whether a deadline is set and has come.
func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
