package herder

import (
	"context"
	"net/http"
	"slices"
	"time"

	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

// refreshTimeout bounds how long a query waits for the end of the config topic. While Kafka is
// unavailable, queries return what the worker knows.
const refreshTimeout = 500 * time.Millisecond

// snapshot returns the configurations. A follower reads to the end of the config topic unless
// they are sufficient, so that a client sees the connector that it has just created.
func (w *worker) snapshot(ctx context.Context, sufficient func(*store.Snapshot) bool) (*store.Snapshot, error) {
	v, err := w.await(ctx, func(view) bool { return true })
	if err != nil {
		return nil, err
	}
	if v.term == 0 && !sufficient(w.configs.Snapshot()) {
		ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
		_ = w.configLog.ReadToEnd(ctx) // See refreshTimeout.
	}
	return w.configs.Snapshot(), nil
}

// find returns the connector of a job. If the job does not exist for the caller, it returns missing.
func (w *worker) find(ctx context.Context, id assign.Job, missing error) (*store.Connector, error) {
	has := func(s *store.Snapshot) bool { return s.Has(id) && w.sees(s.Connectors[id.Connector]) }
	s, err := w.snapshot(ctx, has)
	if err != nil {
		return nil, err
	}
	if !has(s) {
		return nil, missing
	}
	return s.Connectors[id.Connector], nil
}

func (w *worker) Connectors(ctx context.Context) ([]string, error) {
	s, err := w.snapshot(ctx, func(*store.Snapshot) bool { return false })
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(s.Names(), func(name string) bool { return !w.sees(s.Connectors[name]) }), nil
}

func (w *worker) Connector(ctx context.Context, name string) (ConnectorInfo, error) {
	c, err := w.find(ctx, assign.Connector(name), unknownConnector(name))
	if err != nil {
		return ConnectorInfo{}, err
	}
	return w.info(name, c.Config, len(c.Tasks)), nil
}

func (w *worker) info(name string, config map[string]string, tasks int) ConnectorInfo {
	info := ConnectorInfo{Name: name, Config: config, Tasks: make([]TaskID, tasks)}
	info.Type, _ = w.Runner.Describe(config)
	for i := range info.Tasks {
		info.Tasks[i] = TaskID{Connector: name, Task: i}
	}
	return info
}

func (w *worker) Tasks(ctx context.Context, name string) ([]TaskInfo, error) {
	c, err := w.find(ctx, assign.Connector(name), unknownConnector(name))
	if err != nil {
		return nil, err
	}
	tasks := make([]TaskInfo, len(c.Tasks))
	for i, config := range c.Tasks {
		tasks[i] = TaskInfo{ID: TaskID{Connector: name, Task: i}, Config: config}
	}
	return tasks, nil
}

func (w *worker) Status(ctx context.Context, name string) (ConnectorStatus, error) {
	c, err := w.find(ctx, assign.Connector(name), notFound("No status found for connector %s", name))
	if err != nil {
		return ConnectorStatus{}, err
	}
	return w.statusOf(c), nil
}

func (w *worker) statusOf(c *store.Connector) ConnectorStatus {
	status := ConnectorStatus{Name: c.Name, Connector: w.instanceStatus(c, assign.Connector(c.Name)), Tasks: make([]TaskStatus, len(c.Tasks))}
	status.Type, _ = w.Runner.Describe(c.Config)
	for i := range status.Tasks {
		status.Tasks[i] = TaskStatus{ID: i, InstanceStatus: w.instanceStatus(c, assign.Job{Connector: c.Name, Task: i})}
	}
	return status
}

// instanceStatus does not show what a connector of the same name has reported under another owner (invariant 9).
func (w *worker) instanceStatus(c *store.Connector, id assign.Job) InstanceStatus {
	s := w.statuses.Get(id)
	if s.Owner != c.Owner() {
		return InstanceStatus{State: Unassigned}
	}
	return InstanceStatus{State: State(s.State), Trace: s.Trace, WorkerID: s.WorkerID, Version: s.Version, Delivery: s.Delivery}
}

func (w *worker) TaskStatus(ctx context.Context, task TaskID) (TaskStatus, error) {
	id := assign.Job(task)
	missing := notFound("No status found for task %s-%d", task.Connector, task.Task)
	if !id.IsTask() {
		return TaskStatus{}, missing
	}
	c, err := w.find(ctx, id, missing)
	if err != nil {
		return TaskStatus{}, err
	}
	return TaskStatus{ID: task.Task, InstanceStatus: w.instanceStatus(c, id)}, nil
}

func (w *worker) Offsets(ctx context.Context, name string) ([]Offset, error) {
	c, err := w.find(ctx, assign.Connector(name), unknownConnector(name))
	if err != nil {
		return nil, err
	}
	offsets, err := w.Runner.Offsets(ctx, c.Config)
	if err == nil && !w.isAdministrator() {
		err = w.checkUnchanged(ctx, c)
	}
	if err != nil {
		return nil, serverError(err)
	}
	return append([]Offset{}, offsets...), nil
}

// checkUnchanged fails if a connector has been replaced, so that what was just read under its name may be another owner's.
func (w *worker) checkUnchanged(ctx context.Context, c *store.Connector) error {
	if err := w.configLog.ReadToEnd(ctx); err != nil {
		return err
	}
	switch now := w.configs.Snapshot().Connectors[c.Name]; {
	case !w.sees(now):
		return unknownConnector(c.Name)
	case now.Version != c.Version:
		return conflict("Connector %s was changed during the request; try again", c.Name)
	}
	return nil
}

// findTopicOwner returns the owner under which a connector's topics are tracked. As in Apache Kafka, an
// administrator can ask for those of a connector that does not exist.
func (w *worker) findTopicOwner(ctx context.Context, name string) (string, error) {
	if w.NoTopicTracking {
		return "", httpd.Errorf(http.StatusForbidden, "Topic tracking is disabled.")
	}
	s, err := w.snapshot(ctx, func(s *store.Snapshot) bool { return w.sees(s.Connectors[name]) })
	switch {
	case err != nil:
		return "", err
	case w.sees(s.Connectors[name]):
		return s.Connectors[name].Owner(), nil
	case w.isAdministrator():
		return "", nil
	}
	return "", unknownConnector(name)
}

func (w *worker) ActiveTopics(ctx context.Context, name string) ([]string, error) {
	owner, err := w.findTopicOwner(ctx, name)
	if err != nil {
		return nil, err
	}
	return w.statuses.Topics(name, owner), nil
}

func (w *worker) ResetActiveTopics(ctx context.Context, name string) error {
	owner, err := w.findTopicOwner(ctx, name)
	if err != nil {
		return err
	}
	if w.NoTopicReset {
		return httpd.Errorf(http.StatusForbidden, "Topic tracking reset is disabled.")
	}
	w.statuses.ResetTopics(name, owner)
	return nil
}
