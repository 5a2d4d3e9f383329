package peer

import (
	"context"
	"net"
	"reflect"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// staleName is a name that leads to one address at the first dial, and to another afterwards.
type staleName struct {
	stale, right string
	dials        int
}

func (n *staleName) dial(ctx context.Context, _ string) (net.Conn, error) {
	n.dials++
	if n.dials == 1 {
		return DialTCP(ctx, n.stale)
	}
	return DialTCP(ctx, n.right)
}

// respondWithID uses the broker id of a heartbeat as its error code.
func respondWithID(r *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
	return &kmsg.BrokerHeartbeatResponse{ErrorCode: int16(r.BrokerID)}
}

func TestAConnectionToAnotherNodeIsDialedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		codes       []kafka.ErrorCode
		redialAfter time.Duration
		dials       int
	}{
		"successes":                   {[]kafka.ErrorCode{kafka.ErrNone, kafka.ErrNone}, 0, 1},
		"failures for a moment":       {[]kafka.ErrorCode{kafka.ErrNotController, kafka.ErrNotController}, time.Hour, 1},
		"failures beyond redialAfter": {[]kafka.ErrorCode{kafka.ErrNotController, kafka.ErrNone}, 0, 2},
		"another voter":               {[]kafka.ErrorCode{kafka.ErrInvalidVoterKey}, time.Hour, 2},
		"another cluster":             {[]kafka.ErrorCode{kafka.ErrInconsistentClusterID}, time.Hour, 2},
	} {
		t.Run(name, func(t *testing.T) {
			dns := &staleName{stale: startNode(t, respondWithID), right: startNode(t, echo)}
			client := NewClient("node-1:9093", Options{Dial: dns.dial})
			defer client.Close()
			client.redialAfter = c.redialAfter
			for _, code := range append(c.codes, kafka.ErrNone) {
				if _, err := client.Do(t.Context(), beat(int32(code))); err != nil {
					t.Fatal(err)
				}
			}
			if dns.dials != c.dials {
				t.Errorf("%d dials, want %d", dns.dials, c.dials)
			}
		})
	}
}

func TestOnlyASuccessPostponesTheNextDial(t *testing.T) {
	c := NewClient("node-1:9092", Options{})
	defer c.Close()
	c.noteOutcome(fetched(kafka.ErrNotLeaderOrFollower))
	first := c.redialAt
	c.noteOutcome(fetched())
	c.noteOutcome(fetched(kafka.ErrNotLeaderOrFollower))
	if first.IsZero() || c.redialAt != first {
		t.Errorf("the next dial has moved from %v to %v", first, c.redialAt)
	}
	c.noteOutcome(fetched(kafka.ErrNone))
	if !c.redialAt.IsZero() {
		t.Error("a dial is due after a success")
	}
}

func fetched(codes ...kafka.ErrorCode) kmsg.Response {
	var topic kmsg.FetchResponseTopic
	for _, code := range codes {
		topic.Partitions = append(topic.Partitions, kmsg.FetchResponseTopicPartition{ErrorCode: int16(code)})
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}
}

func TestOutcomesOfResponses(t *testing.T) {
	markers := func(codes ...kafka.ErrorCode) kmsg.Response {
		var topic kmsg.WriteTxnMarkersResponseMarkerTopic
		for _, code := range codes {
			topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{ErrorCode: int16(code)})
		}
		return &kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{{Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{topic}}}}
	}
	vote := func(code kafka.ErrorCode) kmsg.Response {
		return &kmsg.VoteResponse{Topics: []kmsg.VoteResponseTopic{{Partitions: []kmsg.VoteResponseTopicPartition{{ErrorCode: int16(code)}}}}}
	}
	shareState := &kmsg.WriteShareGroupStateResponse{Topics: []kmsg.WriteShareGroupStateResponseTopic{{
		Partitions: []kmsg.WriteShareGroupStateResponseTopicPartition{{ErrorCode: int16(kafka.ErrNotCoordinator)}},
	}}}
	for name, c := range map[string]struct {
		resp kmsg.Response
		want outcome
	}{
		"one partition is fetched":   {fetched(kafka.ErrNotLeaderOrFollower, kafka.ErrNone), succeeded},
		"no partition is fetched":    {fetched(kafka.ErrNotLeaderOrFollower, kafka.ErrUnknownTopicID), failed},
		"an idle fetch session":      {fetched(), inconclusive},
		"a fetch of another cluster": {&kmsg.FetchResponse{ErrorCode: int16(kafka.ErrInconsistentClusterID)}, wrongNode},
		"one marker is written":      {markers(kafka.ErrNotLeaderOrFollower, kafka.ErrNone), succeeded},
		"no marker is written":       {markers(kafka.ErrNotLeaderOrFollower), failed},
		"a denied vote":              {vote(kafka.ErrNone), succeeded},
		"a vote of another voter":    {vote(kafka.ErrInvalidVoterKey), wrongNode},
		"share state":                {shareState, failed},
		"a forwarded request":        {&kmsg.EnvelopeResponse{ResponseData: []byte{1}}, succeeded},
		"a standby controller":       {&kmsg.EnvelopeResponse{ErrorCode: int16(kafka.ErrNotController)}, failed},
		"a list of transactions":     {&kmsg.ListTransactionsResponse{}, inconclusive},
	} {
		if got := outcomeOf(c.resp); got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}

func TestEveryErrorCodeOfAResponseIsAnInteger(t *testing.T) {
	var check func(reflect.Type)
	check = func(s reflect.Type) {
		for f := range s.Fields() {
			if f.Name == "ErrorCode" && f.Type.Kind() != reflect.Int16 {
				t.Errorf("%s.ErrorCode is a %s", s, f.Type)
			}
			if f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct {
				check(f.Type.Elem())
			}
		}
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if resp := kmsg.ResponseForKey(key); resp != nil {
			check(reflect.TypeOf(resp).Elem())
		}
	}
}
