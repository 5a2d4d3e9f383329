package reassignments

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/services/console/backend"
)

// brokerTimeout bounds the request for a broker's throttle, which is otherwise unknown.
const brokerTimeout = 3 * time.Second

// Broker is a live broker.
type Broker struct {
	ID int32 `json:"id"`
	// Throttle is its replication throttle in bytes per second, 0 if it has none, and null if that is unknown.
	Throttle *int64 `json:"throttle"`
	// Removable is set if the console or "barnabas cluster rebalance" has set the throttle.
	Removable bool `json:"removable"`

	failure error // of reading the throttle
}

func throttles(r *backend.Request, live []kmsg.MetadataResponseBroker) []Broker {
	ctx, cancel := context.WithTimeout(r.Context(), brokerTimeout)
	defer cancel()
	brokers := make([]Broker, len(live))
	ids := make([]int32, len(live))
	for i, b := range live {
		ids[i] = b.NodeID
	}
	balance.Nodes(func(id int32) kmsg.Requestor { return r.Conn.ToNode(id) }).Each(ids, func(id int32, broker kmsg.Requestor) {
		brokers[slices.Index(ids, id)] = readThrottle(ctx, id, broker)
	})
	return brokers
}

func readThrottle(ctx context.Context, id int32, broker kmsg.Requestor) Broker {
	name := strconv.Itoa(int(id))
	settings, err := balance.ReadSettings(ctx, broker, kmsg.ConfigResourceTypeBroker, []string{name}, balance.LeaderRateKey, balance.FollowerRateKey)
	if err != nil {
		return Broker{ID: id, failure: err}
	}
	b := Broker{ID: id, Throttle: new(int64(0))}
	for _, key := range []string{balance.LeaderRateKey, balance.FollowerRateKey} {
		if s := settings[name][key]; s.Source == kmsg.ConfigSourceDynamicBrokerConfig || s.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig {
			rate, err := strconv.ParseInt(s.Value, 10, 64)
			if err != nil {
				return Broker{ID: id, failure: err}
			}
			b.Throttle = &rate
			b.Removable = s.Source == kmsg.ConfigSourceDynamicBrokerConfig && balance.IsOwnRate(s.Value)
		}
	}
	return b
}

// lowestThrottle returns the throttle in force, or 0 if no broker is known to have one.
func lowestThrottle(brokers []Broker) (lowest int64) {
	for _, b := range brokers {
		if b.Throttle != nil && *b.Throttle > 0 && (lowest == 0 || *b.Throttle < lowest) {
			lowest = *b.Throttle
		}
	}
	return lowest
}

// currentThrottle reads the throttle in force.
func currentThrottle(r *backend.Request) (int64, error) {
	metadata, err := r.MetadataOf(r.Context(), []string{})
	if err != nil {
		return 0, err
	}
	return lowestThrottle(throttles(r, metadata.Brokers)), nil
}

func releaseBasis(throttle int64, running runningMoves) backend.Basis {
	return backend.BasisOf([]any{throttle, moveBases(running)})
}

func release(r *backend.Request) (any, error) {
	running, err := r.Admin.ListPartitionReassignments(r.Context())
	if err != nil {
		return nil, err
	}
	throttle, err := currentThrottle(r)
	if err != nil {
		return nil, err
	}
	if err := r.Require(releaseBasis(throttle, running), "The throttle or the list of reassignments"); err != nil {
		return nil, err
	}
	return nil, runner(r).Release(r.Context())
}
