package herder

import (
	"cmp"
	"context"
	"maps"
	"time"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

// standalonePlanTimeout bounds how long a standalone worker delays a response for a connector's plan.
const standalonePlanTimeout = 5 * time.Second

// edit returns the configuration that a request asks for. old is the connector that has the name, whoever owns it, or nil.
type edit func(old *store.Connector) (map[string]string, error)

func (w *worker) Create(ctx context.Context, name string, config map[string]string, initial State) (ConnectorInfo, error) {
	target, err := targetOf(cmp.Or(initial, Running))
	if err != nil {
		return ConnectorInfo{}, err
	}
	info, _, err := w.configure(ctx, name, target, func(old *store.Connector) (map[string]string, error) {
		if old == nil {
			return config, nil
		}
		// As in Apache Kafka, a mistake is reported before the conflict.
		_, err := w.validated(ctx, config, nil)
		return nil, cmp.Or(err, conflict("Connector %s already exists", name))
	})
	return info, err
}

func (w *worker) Put(ctx context.Context, name string, config map[string]string) (ConnectorInfo, bool, error) {
	return w.configure(ctx, name, store.Started, func(old *store.Connector) (map[string]string, error) {
		if old != nil && !w.sees(old) {
			return nil, notFound("Connector %s not found, and its name is taken by another owner", name)
		}
		return config, nil
	})
}

func (w *worker) Patch(ctx context.Context, name string, patch map[string]*string) (ConnectorInfo, error) {
	info, _, err := w.configure(ctx, name, store.Started, func(old *store.Connector) (map[string]string, error) {
		if !w.sees(old) {
			return nil, unknownConnector(name)
		}
		config := maps.Clone(old.Config)
		for key, value := range patch {
			switch {
			case value != nil:
				config[key] = *value
			case key == confine.OwnerKey || key == confine.LoginKey:
				config[key] = "" // Without the key, the stored value would be kept.
			default:
				delete(config, key)
			}
		}
		if config["name"] != old.Config["name"] {
			return nil, badRequest("The name of connector %s cannot be changed", name)
		}
		return config, nil
	})
	return info, err
}

// validated returns the configuration to store for a requested one.
func (w *worker) validated(ctx context.Context, requested map[string]string, old *store.Connector) (map[string]string, error) {
	config, err := w.withOwner(ctx, requested, old)
	if err != nil {
		return nil, err
	}
	return config, w.Runner.Validate(config)
}

// configure creates or replaces a connector. The initial target state applies only to a new one.
//
// Validation and the history of the name can be slow, so they hold only the connector's lock. That lock keeps
// other requests to this leader away from the name, and the write fails if another leader has been there meanwhile.
func (w *worker) configure(ctx context.Context, name string, initial store.Target, change edit) (info ConnectorInfo, created bool, err error) {
	if len(name) > assign.MaxNameBytes {
		return info, false, badRequest("The name of a connector must not be longer than %d bytes", assign.MaxNameBytes)
	}
	unlock, err := w.lockConnector(ctx, name)
	if err != nil {
		return info, false, err
	}
	info, created, err = w.configureLocked(ctx, &store.Connector{Name: name, Target: initial}, change)
	unlock()
	if err == nil && w.Group == nil {
		info = w.info(name, info.Config, w.awaitPlan(ctx, name))
	}
	return info, created, err
}

func (w *worker) configureLocked(ctx context.Context, next *store.Connector, change edit) (info ConnectorInfo, created bool, err error) {
	read, term, err := w.readAllAsLeader(ctx)
	if err != nil {
		return info, false, err
	}
	old := read.Connectors[next.Name]
	requested, err := change(old)
	if err != nil {
		return info, false, err
	}
	next.Config, err = w.validated(ctx, requested, old)
	if err == nil {
		err = cmp.Or(w.checkMembers(next, old), w.checkLimits(read, next))
	}
	if err == nil {
		err = w.claimName(ctx, next, old)
	}
	if err != nil {
		return info, false, err
	}
	err = w.write(ctx, func(s *store.Snapshot) ([]store.Record, error) {
		now := s.Connectors[next.Name]
		if w.claimedTerm != term || !isSameVersion(now, old) {
			return nil, conflict("Cannot complete the request because the leader has changed")
		}
		info = w.info(next.Name, next.Config, 0)
		if now != nil && now.Owner() == next.Owner() {
			info = w.info(next.Name, next.Config, len(now.Tasks))
		}
		return configRecords(next, now), cmp.Or(w.checkMembers(next, now), w.checkLimits(s, next))
	})
	return info, old == nil, err
}

// isSameVersion reports whether two states of a name, which may be nil, have the same record of the configuration.
func isSameVersion(a, b *store.Connector) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Version == b.Version
}

// configRecords returns the records that replace a connector, or nil, by the next one.
func configRecords(next, old *store.Connector) []store.Record {
	record := store.ConnectorRecord(next.Name, next.Config)
	switch {
	case old == nil:
		// The target state comes first, so that a paused connector never runs.
		return []store.Record{store.TargetRecord(next.Name, next.Target), record}
	case maps.Equal(next.Config, old.Config):
		// As in Apache Kafka, the connector restarts and its tasks keep running.
		return []store.Record{store.Restart{Connector: next.Name}.Record()}
	case next.Owner() != old.Owner():
		// The tasks have the rights of the old owner, and would keep running until a plan succeeds.
		return append([]store.Record{record}, store.TaskRecords(next.Name, nil)...)
	}
	return []store.Record{record}
}

// awaitPlan returns the number of tasks of a standalone worker's connector, which the response
// lists. It stops waiting if the connector reports a failure.
func (w *worker) awaitPlan(ctx context.Context, name string) int {
	ctx, cancel := context.WithTimeout(ctx, standalonePlanTimeout)
	defer cancel()
	for {
		_, changed := w.watch()
		c := w.configs.Snapshot().Connectors[name]
		if !w.sees(c) {
			return 0
		}
		if c.Current || c.Target != store.Started || w.instanceStatus(c, assign.Connector(name)).Trace != "" || ctx.Err() != nil {
			return len(c.Tasks)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond): // A failure does not change the view.
		}
	}
}
