package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// keyType is what a coordinator is looked up by, numbered as in FindCoordinator.
type keyType int8

const (
	groupKey keyType = iota
	transactionKey
)

// resource names a key in a ResourceError.
func (t keyType) resource(key string) string {
	return [...]string{"group ", "transactional.id "}[t] + key
}

var errNeedsBrokers = &adminconn.Error{Err: kerr.UnsupportedEndpointType, Message: "controllers do not coordinate groups or transactions; connect to a broker"}

// brokerRoute sends requests to one broker, without retries.
type brokerRoute struct {
	Node
	admin *Admin
}

func (b brokerRoute) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	response, err := b.admin.engine.Broker(int(b.ID)).Request(ctx, request)
	if adminconn.IsUnreachable(err) && ctx.Err() == nil {
		b.admin.engine.ForceMetadataRefresh() // The broker may have a new address.
	}
	return response, adminconn.Unsupported(request, err)
}

// coordinatorCall sends one coordinator the request for its keys. Its error applies to the
// keys that have no outcome.
type coordinatorCall[T any] func(ctx context.Context, coordinator brokerRoute, keys []string) (outcomes[string, T], error)

// callCoordinators makes a call for each key within default.api.timeout.ms, and returns the
// values of those that succeeded with a ResourceError for each other one. It looks coordinators
// up afresh, calls them in parallel, and repeats only the keys whose coordinator is not ready,
// so an unavailable coordinator does not fail the keys of the others.
func callCoordinators[T any](ctx context.Context, a *Admin, typ keyType, keys []string, call coordinatorCall[T]) (map[string]T, error) {
	if a.conn.Controllers {
		return nil, errNeedsBrokers
	}
	limited, cancel := context.WithTimeout(ctx, a.limit)
	defer cancel()
	keys = slices.Compact(sorting.Sorted(slices.Values(keys)))
	results := outcomes[string, T]{}
	for pending := slices.Clone(keys); len(pending) > 0; {
		for key, o := range attemptCoordinators(limited, a, typ, pending, call) {
			// An attempt that was cut off says less than the one before it.
			if _, tried := results[key]; !tried || limited.Err() == nil || !errors.Is(o.err, limited.Err()) {
				results[key] = o
			}
		}
		pending = slices.DeleteFunc(pending, func(key string) bool {
			return !coordinatorNotReady(results[key].err) && !errors.Is(results[key].err, context.Canceled)
		})
		if len(pending) > 0 && !pauseBeforeRetry(limited, a) {
			for _, key := range pending {
				results[key] = outcome[T]{err: retriesEnded(ctx, limited, "the coordinator", results[key].err)}
			}
			break
		}
	}
	values := make(map[string]T, len(keys))
	var errs []error
	for _, key := range keys {
		if o := results[key]; o.err == nil {
			values[key] = o.value
		} else if parts, ok := o.err.(refusedParts); ok {
			errs = append(errs, parts...)
		} else {
			errs = append(errs, &ResourceError{Resource: typ.resource(key), Err: told(o.err)})
		}
	}
	return values, errors.Join(errs...)
}

// refusedParts holds a ResourceError for each partition or member that a coordinator refused.
// They stand in the error of the call in place of one for the group.
type refusedParts []error

func (p refusedParts) Error() string   { return errors.Join(p...).Error() }
func (p refusedParts) Unwrap() []error { return p }

func (p *refusedParts) add(resource string, code int16) {
	if err := kerr.ErrorForCode(code); err != nil {
		*p = append(*p, &ResourceError{Resource: resource, Err: err})
	}
}

func (p refusedParts) orNil() error {
	if len(p) == 0 {
		return nil
	}
	return p
}

// callCoordinator is callCoordinators for one key and no value.
func (a *Admin) callCoordinator(ctx context.Context, typ keyType, key string, call func(context.Context, brokerRoute) error) error {
	_, err := callCoordinators(ctx, a, typ, []string{key}, func(ctx context.Context, coordinator brokerRoute, _ []string) (outcomes[string, struct{}], error) {
		return outcomes[string, struct{}]{key: {err: call(ctx, coordinator)}}, nil
	})
	return err
}

// attemptCoordinators returns an outcome for every key.
func attemptCoordinators[T any](ctx context.Context, a *Admin, typ keyType, keys []string, call coordinatorCall[T]) outcomes[string, T] {
	results := outcomes[string, T]{}
	byNode := map[Node][]string{}
	for key, found := range a.findCoordinators(ctx, typ, keys) {
		if found.err != nil {
			results[key] = outcome[T]{err: found.err}
		} else {
			byNode[found.value] = append(byNode[found.value], key)
		}
	}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for node, keys := range byNode {
		calls.Go(func() {
			sorting.Sort(keys)
			got, err := call(ctx, brokerRoute{Node: node, admin: a}, keys)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(results, outcomesOf(keys, got, err))
		})
	}
	calls.Wait()
	return results
}

// outcomesOf returns an outcome for exactly the keys. Those that got none fail with err.
func outcomesOf[T any](keys []string, got outcomes[string, T], err error) outcomes[string, T] {
	all := make(outcomes[string, T], len(keys))
	for _, key := range keys {
		one, ok := got[key]
		if !ok {
			one.err = cmp.Or(err, errOmitted)
		}
		all[key] = one
	}
	return all
}

func (a *Admin) findCoordinators(ctx context.Context, typ keyType, keys []string) outcomes[string, Node] {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorType = int8(typ)
	request.CoordinatorKeys = slices.Clone(keys)
	// The engine splits the request for brokers that take one key, and merges the responses.
	response, err := request.RequestWith(ctx, a.engine)
	found := outcomes[string, Node]{}
	if response != nil {
		for _, c := range response.Coordinators {
			found[c.Key] = outcome[Node]{value: Node{ID: c.NodeID, Host: c.Host, Port: c.Port}, err: adminconn.ResponseError(c.ErrorCode, c.ErrorMessage)}
		}
	}
	return outcomesOf(keys, found, adminconn.Unsupported(request, err))
}

// callAllBrokers makes a call to every live broker within default.api.timeout.ms, and returns
// the items in the order of the brokers. While one is not ready it repeats the call for all,
// because what that broker coordinated may have moved to one that has already responded.
func callAllBrokers[T any](ctx context.Context, a *Admin, call func(context.Context, brokerRoute) ([]T, error)) (items []T, err error) {
	if a.conn.Controllers {
		return nil, errNeedsBrokers
	}
	limited, cancel := context.WithTimeout(ctx, a.limit)
	defer cancel()
	for {
		got, failure := attemptAllBrokers(limited, a, call)
		if failure == nil || (!coordinatorNotReady(failure) && limited.Err() == nil) {
			return got, told(failure)
		}
		if err == nil || limited.Err() == nil {
			items = got
			err = failure
		}
		if !pauseBeforeRetry(limited, a) {
			return items, retriesEnded(ctx, limited, "all brokers", err)
		}
	}
}

func attemptAllBrokers[T any](ctx context.Context, a *Admin, call func(context.Context, brokerRoute) ([]T, error)) ([]T, error) {
	metadata, err := adminconn.MetadataRequest([]string{}).RequestWith(ctx, a.engine)
	if err != nil {
		return nil, err
	}
	brokers := metadata.Brokers
	if len(brokers) == 0 {
		return nil, kerr.CoordinatorNotAvailable
	}
	sorting.SortFunc(brokers, func(x, y kmsg.MetadataResponseBroker) int { return int(x.NodeID) - int(y.NodeID) })
	items := make([][]T, len(brokers))
	errs := make([]error, len(brokers))
	var calls sync.WaitGroup
	for i, b := range brokers {
		calls.Go(func() {
			items[i], errs[i] = call(ctx, brokerRoute{ID: b.NodeID, Host: b.Host, Port: b.Port, admin: a})
			if errs[i] != nil {
				errs[i] = &ResourceError{Resource: fmt.Sprint("broker ", b.NodeID), Err: errs[i]}
			}
		})
	}
	calls.Wait()
	return slices.Concat(items...), errors.Join(errs...)
}

// distinctBy drops repeated items. Two brokers can list a key while its coordinator moves.
func distinctBy[T any](items []T, key func(T) string) []T {
	seen := make(map[string]bool, len(items))
	return slices.DeleteFunc(items, func(item T) bool {
		repeated := seen[key(item)]
		seen[key(item)] = true
		return repeated
	})
}

// coordinatorNotReady reports whether a coordinator is being created, moving, loading, busy
// with the previous transaction or unreachable.
func coordinatorNotReady(err error) bool {
	for _, code := range []error{kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator,
		kerr.ConcurrentTransactions, kerr.RequestTimedOut} {
		if errors.Is(err, code) {
			return true
		}
	}
	if resource, ok := errors.AsType[*ResourceError](err); ok {
		err = resource.Err
	}
	return adminconn.IsUnreachable(err)
}

// pauseBeforeRetry returns false if ctx ends or the Admin is closed first.
func pauseBeforeRetry(ctx context.Context, a *Admin) bool {
	select {
	case <-time.After(adminconn.RetryPause):
		return ctx.Err() == nil
	case <-ctx.Done():
	case <-a.engine.Context().Done():
	}
	return false
}

// retriesEnded returns the error of a call for which pauseBeforeRetry returned false.
func retriesEnded(caller, limited context.Context, awaited string, last error) error {
	switch {
	case caller.Err() != nil:
		return fmt.Errorf("%w while waiting for %s: %v", endOf(caller), awaited, last)
	case limited.Err() != nil:
		return adminconn.TimedOut(awaited, last)
	}
	return ErrClosed
}
