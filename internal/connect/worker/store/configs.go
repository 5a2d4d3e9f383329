package store

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/connect/worker/assign"
)

// maxRequests bounds the restarts and log levels that wait for TakeRequests. The oldest are dropped.
const maxRequests = 1024

// Configs replays the config topic. Its methods are safe for concurrent use.
type Configs struct {
	log     *slog.Logger
	changed chan struct{}

	mu sync.Mutex
	// All other fields are guarded by mu.
	offset, jobsVersion int64
	deletionVersion     int64
	entries             map[string]*entry
	sessionKey          SessionKey
	decision            *Decision
	requests            []any
	snapshot            *Snapshot // nil if a record was applied since it was built
}

// entry is the state under one name. The target state and the fencing record also count while no
// connector has the name: the former is written first, and the latter outlives a deletion.
type entry struct {
	Connector
	pending map[int]map[string]string
}

// NewConfigs returns the state of an empty topic.
func NewConfigs(log *slog.Logger) *Configs {
	return &Configs{log: log, changed: make(chan struct{}, 1), entries: map[string]*entry{}}
}

// Changed receives a value after records were applied. It has one reader.
func (c *Configs) Changed() <-chan struct{} { return c.changed }

// Snapshot returns the current configurations.
func (c *Configs) Snapshot() *Snapshot {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.snapshot == nil {
		c.snapshot = &Snapshot{Offset: c.offset, JobsVersion: c.jobsVersion, DeletionVersion: c.deletionVersion,
			SessionKey: c.sessionKey, Decision: c.decision, Connectors: map[string]*Connector{}}
		for name, e := range c.entries {
			if e.Config != nil {
				connector := e.Connector
				connector.Target = cmp.Or(e.Target, Started)
				connector.Unfinished = len(e.pending) > 0
				c.snapshot.Connectors[name] = &connector
			}
		}
	}
	return c.snapshot
}

// TakeRequests returns the Restart and LogLevel requests that were read since the last call.
func (c *Configs) TakeRequests() (requests []any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	requests = c.requests
	c.requests = nil
	return requests
}

// Apply applies the next record.
func (c *Configs) Apply(offset int64, r Record) {
	c.mu.Lock()
	c.offset = offset + 1
	c.snapshot = nil
	err := c.applyLocked(r)
	c.mu.Unlock()
	if err != nil {
		c.log.Warn("skipped a record of the config topic", "offset", offset, "key", shorten(r.Key, maxLoggedKey), "err", err)
	}
	chans.Wake(c.changed)
}

func (c *Configs) applyLocked(r Record) error {
	for _, kind := range []struct {
		prefix string
		apply  func(name string, r Record) error
		// deletes is set if a tombstone has a meaning. Other tombstones only serve compaction.
		deletes bool
	}{
		{connectorPrefix, c.applyConnector, true}, {targetPrefix, c.applyTarget, true},
		{taskPrefix, c.applyTask, false}, {commitPrefix, c.applyCommit, false}, {fencingPrefix, c.applyFencing, false},
		{restartPrefix, c.applyRestart, false}, {loggerPrefix, c.applyLogLevel, false}, {sessionKeyKey, c.applySessionKey, false},
		{decisionKey, c.applyDecision, false},
	} {
		switch name, found := strings.CutPrefix(r.Key, kind.prefix); {
		case !found:
		case r.Value == nil && !kind.deletes:
			return nil
		default:
			return kind.apply(name, r)
		}
	}
	return errors.New("the key is of no known kind")
}

func (c *Configs) entry(name string) *entry {
	if c.entries[name] == nil {
		c.entries[name] = &entry{Name: name}
	}
	return c.entries[name]
}

// forgetIfEmpty keeps deleted connectors from accumulating.
func (c *Configs) forgetIfEmpty(e *entry) {
	if e.Config == nil && e.Target == "" && e.FencedCount == 0 {
		delete(c.entries, e.Name)
	}
}

func (c *Configs) applyConnector(name string, r Record) error {
	if len(name) > assign.MaxNameBytes {
		return errors.New("the name is too long for the group protocol")
	}
	if r.Value == nil {
		e := c.entry(name)
		if e.Config != nil {
			c.jobsVersion = c.offset
			c.deletionVersion = c.offset
		}
		*e = entry{Name: name, Target: e.Target, FencedCount: e.FencedCount, FencedVersion: e.FencedVersion}
		c.forgetIfEmpty(e)
		return nil
	}
	config, err := decodeProperties(r.Value)
	if err != nil {
		return err
	}
	e := c.entry(name)
	if e.Config == nil {
		c.jobsVersion = c.offset
	}
	e.Config = config
	e.Version = c.offset
	e.Current = false
	return nil
}

func (c *Configs) applyTarget(name string, r Record) error {
	var target Target
	if r.Value != nil {
		value, err := decode[targetValue](r.Value)
		if err != nil {
			return err
		}
		target = cmp.Or(value.V2, value.State)
		if target != Started && target != Paused && target != Stopped {
			return errors.New("the target state is unknown")
		}
	}
	e := c.entry(name)
	e.Target = target
	c.forgetIfEmpty(e)
	return nil
}

func (c *Configs) applyTask(id string, r Record) error {
	job, err := parseTask(id)
	if err != nil {
		return err
	}
	config, err := decodeProperties(r.Value)
	if err != nil {
		return err
	}
	// Compaction leaves the tasks of deleted connectors behind.
	if e := c.entries[job.Connector]; e != nil && e.Config != nil {
		if e.pending == nil {
			e.pending = map[int]map[string]string{}
		}
		e.pending[job.Task] = config
	}
	return nil
}

func (c *Configs) applyCommit(name string, r Record) error {
	value, err := decode[commitValue](r.Value)
	if err != nil {
		return err
	}
	count, err := checkCount(value.Tasks)
	e := c.entries[name]
	if err != nil || e == nil || e.Config == nil {
		return err
	}
	pending := e.pending
	e.pending = nil
	e.Tasks = nil
	e.TasksVersion = c.offset
	e.Current = false
	c.jobsVersion = c.offset
	var tasks []map[string]string
	for i := range count {
		if pending[i] == nil {
			return nil // Compaction removed it in favor of a later record. The connector is planned again.
		}
		tasks = append(tasks, pending[i])
	}
	e.Tasks = tasks
	for _, header := range r.Headers {
		e.Current = e.Current || header.Key == plannerHeader
	}
	return nil
}

func (c *Configs) applyFencing(name string, r Record) error {
	value, err := decode[fencingValue](r.Value)
	if err != nil {
		return err
	}
	count, err := checkCount(value.Count)
	if err != nil {
		return err
	}
	e := c.entry(name)
	e.FencedCount = count
	e.FencedVersion = c.offset
	c.forgetIfEmpty(e)
	return nil
}

func (c *Configs) applyRestart(name string, r Record) error {
	value, err := decode[restartValue](r.Value)
	if err == nil {
		c.enqueue(Restart{Connector: name, IncludeTasks: value.IncludeTasks, OnlyFailed: value.OnlyFailed})
	}
	return err
}

func (c *Configs) applyLogLevel(logger string, r Record) error {
	value, err := decode[loggerValue](r.Value)
	if err != nil || value.Level == "" {
		return errors.New("the value has no level")
	}
	c.enqueue(LogLevel{Logger: logger, Level: value.Level})
	return nil
}

func (c *Configs) enqueue(request any) {
	if len(c.requests) == maxRequests {
		c.requests = slices.Delete(c.requests, 0, 1)
	}
	c.requests = append(c.requests, request)
}

func (c *Configs) applySessionKey(rest string, r Record) error {
	value, err := decode[sessionKeyValue](r.Value)
	if err != nil || rest != "" || len(value.Key) == 0 {
		return errors.New("the record holds no session key")
	}
	c.sessionKey = SessionKey{Key: value.Key, Algorithm: value.Algorithm, Created: time.UnixMilli(value.CreatedMs)}
	return nil
}
