// Package reassignments serves the console's page about moving replicas.
//
// Plans and throttles are those of "barnabas cluster rebalance", so that command can finish or
// cancel what the console has started. A session remembers only the previous order of the replicas that it moves.
package reassignments

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// maxMoves bounds the partitions of one request. They all move at the same time.
const maxMoves = 1000

// Routes returns the routes below /api/reassignments.
func Routes() []backend.Route {
	return []backend.Route{
		{Method: "GET", Path: "/api/reassignments", Summary: "List running reassignments and throttles", Response: Status{}, Handle: status,
			Params: backend.PageParams()},
		{Method: "POST", Path: "/api/reassignments/plan", Summary: "Propose moves", Safe: true, Body: Goal{}, Response: Plan{}, Handle: backend.WithBody(propose)},
		{Method: "POST", Path: "/api/reassignments", Summary: "Start moves", Change: "StartReassignments", Body: Start{}, Handle: backend.WithBody(start)},
		{Method: "POST", Path: "/api/reassignments/cancel", Summary: "Cancel reassignments", Change: "CancelReassignments", Body: Cancel{}, Handle: backend.WithBody(cancel)},
		{Method: "DELETE", Path: "/api/reassignments/throttles", Summary: "Remove the throttles of finished moves", Change: "RemoveThrottles", Handle: release},
		{Method: "POST", Path: "/api/reassignments/elect", Summary: "Elect the preferred leaders", Change: "ElectLeaders", Handle: elect},
	}
}

func runner(r *backend.Request) *balance.Runner {
	// The page shows what the warnings say: the throttles that are in effect.
	return &balance.Runner{Admin: r.Admin, Conn: r.Conn, Warn: func(string) {}}
}

// Goal says what to plan. Without a topic and without brokers to drain, it is an even cluster.
type Goal struct {
	Drain       []int32 `json:"drain"`
	IgnoreRacks bool    `json:"ignoreRacks"`
	// Topic asks for the partitions of a topic as they are, for the user to edit.
	Topic string `json:"topic"`
}

// Move gives a partition new replicas, the preferred leader first.
type Move struct {
	Topic     string  `json:"topic" openapi:"required"`
	Partition int32   `json:"partition" openapi:"required"`
	From      []int32 `json:"from" openapi:"required"`
	To        []int32 `json:"to" openapi:"required"`
	Size      int64   `json:"size"` // bytes of one replica
}

// Plan holds the first moves of Total, and the effect of all on the brokers.
type Plan struct {
	backend.Partial
	Moves   []Move         `json:"moves"`
	Total   int            `json:"total"`
	Brokers []BrokerChange `json:"brokers"`
}

// BrokerChange is what a broker holds before and after a plan.
type BrokerChange struct {
	ID     int32     `json:"id"`
	Before plan.Load `json:"before"`
	After  plan.Load `json:"after"`
}

func propose(r *backend.Request, goal Goal) (any, error) {
	if goal.Topic != "" && len(goal.Drain) > 0 {
		return nil, httpd.Errorf(400, "A plan is for a topic or for brokers to drain, not for both.")
	}
	state, err := runner(r).Read(r.Context())
	if err != nil {
		return nil, err
	}
	out := Plan{Moves: []Move{}, Brokers: []BrokerChange{}}
	for _, id := range state.LiveIDs() {
		if err := state.Broker(id).DirsErr; err != nil {
			out.Lacks(fmt.Sprintf("the sizes of the replicas on broker %d", id), err)
		}
	}
	if goal.Topic != "" {
		for _, p := range state.Partitions {
			if p.Topic == goal.Topic {
				out.Moves = append(out.Moves, Move{Topic: p.Topic, Partition: p.Partition, From: p.Target(), To: p.Target(), Size: p.Size})
			}
		}
		if len(out.Moves) == 0 {
			return nil, httpd.Errorf(404, "There is no topic %q.", goal.Topic)
		}
	} else {
		made, err := state.Plan(balance.Goal{Drain: goal.Drain, IgnoreRacks: goal.IgnoreRacks, SizeTolerance: balance.DefaultSizeTolerance})
		if err != nil {
			return nil, httpd.Errorf(400, "There is no such plan: %v.", err)
		}
		for _, m := range made.Moves {
			out.Moves = append(out.Moves, Move{Topic: m.Topic, Partition: m.Number, From: m.Replicas, To: m.Target, Size: m.Size})
		}
		for _, b := range made.Brokers {
			out.Brokers = append(out.Brokers, BrokerChange{ID: b.ID, Before: b.Before, After: b.After})
		}
	}
	out.Total = len(out.Moves)
	out.Moves = out.Moves[:min(len(out.Moves), maxMoves)]
	return out, nil
}

// Start is a request to move partitions.
type Start struct {
	Moves []Move `json:"moves" openapi:"required"`
	// Rate limits what each broker copies, in bytes per second. With 0 there is no limit.
	Rate int64 `json:"rate"`
}

func start(r *backend.Request, body Start) (any, error) {
	if len(body.Moves) == 0 || len(body.Moves) > maxMoves {
		return nil, httpd.Errorf(400, "A request moves 1 to %d partitions.", maxMoves)
	}
	if body.Rate != 0 && (body.Rate < balance.MinRate || body.Rate > balance.MaxRate) {
		return nil, httpd.Errorf(400, "A throttle must be from 1,000 bytes to 1 PiB per second. For no throttle, use 0.")
	}
	moves := make([]plan.Move, len(body.Moves))
	for i, m := range body.Moves {
		if distinct := slices.Compact(sorting.Sorted(slices.Values(m.To))); len(m.To) == 0 || len(distinct) != len(m.To) {
			return nil, httpd.Errorf(400, "The partition %s-%d needs at least one broker, and none twice.", m.Topic, m.Partition)
		}
		moves[i] = plan.Move{Topic: m.Topic, Number: m.Partition, Replicas: m.From, Target: m.To}
	}
	// The rate is that of the brokers, so it also applies to the moves of others.
	throttle, err := currentThrottle(r)
	if err != nil {
		return nil, err
	}
	if err := r.Require(backend.BasisOf(throttle), "The throttle"); err != nil {
		return nil, err
	}
	run := runner(r)
	run.Rate = body.Rate
	err = run.Submit(r.Context(), moves)
	if stale, ok := errors.AsType[*balance.StaleMoveError](err); ok {
		return nil, httpd.Errorf(409, "Nothing was started, because of %v.", stale)
	}
	if risk, ok := errors.AsType[*balance.Risk](err); ok {
		return nil, refuse("started", risk)
	}
	if err == nil {
		backend.State[startedMoves](r.Session).remember(body.Moves)
	}
	return nil, err
}

// refuse also rejects what the commands only warn of, since a warning would come too late here.
func refuse(verb string, risk *balance.Risk) error {
	if risk.Refused {
		return httpd.Errorf(409, "Nothing was %s, because of partition %v.", verb, risk)
	}
	return httpd.Errorf(409, "Nothing was %s, because of partition %v. To go ahead anyway, use barnabas reassign-partitions.", verb, risk)
}

func elect(r *backend.Request) (any, error) {
	running, err := r.Admin.ListPartitionReassignments(r.Context())
	if err != nil {
		return nil, err
	}
	metadata, err := r.MetadataOf(r.Context(), nil)
	if err != nil {
		return nil, err
	}
	if err := r.Require(backend.BasisOf(neededElections(metadata, running)), "The list of partitions that need an election"); err != nil {
		return nil, err
	}
	_, err = r.Admin.ElectAllLeaders(r.Context(), client.PreferredElection)
	return nil, adminops.ErrorOtherThan(err, kerr.PreferredLeaderNotAvailable)
}
