package herder

import (
	"context"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

func targetOf(state State) (store.Target, error) {
	switch state {
	case Running:
		return store.Started, nil
	case Paused:
		return store.Paused, nil
	case Stopped:
		return store.Stopped, nil
	}
	return "", badRequest("The state of a connector must be RUNNING, PAUSED or STOPPED")
}

// change writes the records that decide returns for an existing connector, under its lock.
func (w *worker) change(ctx context.Context, name string, missing error, decide func(*store.Connector) []store.Record) error {
	unlock, err := w.lockConnector(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	return w.changeLocked(ctx, name, missing, decide)
}

func (w *worker) changeLocked(ctx context.Context, name string, missing error, decide func(*store.Connector) []store.Record) error {
	return w.write(ctx, func(s *store.Snapshot) ([]store.Record, error) {
		if !w.sees(s.Connectors[name]) {
			return nil, missing
		}
		return decide(s.Connectors[name]), nil
	})
}

func (w *worker) Delete(ctx context.Context, name string) error {
	unlock, err := w.lockConnector(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	var deleted *store.Connector
	err = w.changeLocked(ctx, name, unknownConnector(name), func(c *store.Connector) []store.Record {
		deleted = c
		return store.DeleteRecords(name)
	})
	if err == nil {
		w.noteDeleted(ctx, deleted)
		w.statuses.ResetTopics(name, deleted.Owner())
	}
	return err
}

func (w *worker) SetState(ctx context.Context, name string, state State) error {
	target, err := targetOf(state)
	if err != nil {
		return err
	}
	return w.change(ctx, name, notFound("Unknown connector %s", name), func(c *store.Connector) (records []store.Record) {
		if target != c.Target {
			records = append(records, store.TargetRecord(name, target))
		}
		if target == store.Stopped && !hasTasks(c, nil) {
			records = append(records, store.TaskRecords(name, nil)...)
		}
		return records
	})
}

func (w *worker) Restart(ctx context.Context, name string, options RestartOptions) (status ConnectorStatus, err error) {
	request := store.Restart{Connector: name, IncludeTasks: options.IncludeTasks, OnlyFailed: options.OnlyFailed}
	mark := func(task int, s *InstanceStatus) {
		if selects(request, assign.Job{Connector: name, Task: task}, s.State) {
			s.State = Restarting
			s.Trace = ""
		}
	}
	err = w.change(ctx, name, notFound("Unknown connector: %s", name), func(c *store.Connector) []store.Record {
		status = w.statusOf(c)
		mark(-1, &status.Connector)
		for i := range status.Tasks {
			mark(i, &status.Tasks[i].InstanceStatus)
		}
		return []store.Record{request.Record()}
	})
	return status, err
}

func (w *worker) RestartConnector(ctx context.Context, name string) error {
	return w.restartJob(ctx, assign.Connector(name), notFound("Unknown connector: %s", name))
}

func (w *worker) RestartTask(ctx context.Context, task TaskID) error {
	if _, err := w.find(ctx, assign.Connector(task.Connector), notFound("Unknown connector: %s", task.Connector)); err != nil {
		return err
	}
	missing := notFound("Unknown task: %s-%d", task.Connector, task.Task)
	if task.Task < 0 {
		return missing
	}
	return w.restartJob(ctx, assign.Job(task), missing)
}

// restartJob restarts a job of this worker, and returns when the old instance has stopped.
func (w *worker) restartJob(ctx context.Context, id assign.Job, missing error) error {
	if _, err := w.find(ctx, id, missing); err != nil {
		return err
	}
	v, err := w.await(ctx, w.settled)
	if err != nil {
		return err
	}
	var old *job
	var isOthers bool // The connector was replaced since it was found.
	if err := w.onLoop(func(l *loop) {
		old = l.running[id]
		isOthers = old != nil && !w.sees(old.initial)
		if old != nil && !isOthers {
			l.restart(old)
		}
	}); err != nil {
		return err
	}
	switch owner := v.owners[id]; {
	case isOthers:
		return missing
	case old != nil:
		select {
		case <-old.done:
		case <-ctx.Done(): // The restart goes on.
		}
		return nil
	case v.term == 0:
		return &Redirect{URL: v.leaderURL, Reason: "Cannot restart " + id.String() + " because it does not run on this worker"}
	case owner != "" && owner != w.URL:
		return &Redirect{URL: owner, Reason: "Cannot restart " + id.String() + " because it runs on another worker"}
	}
	return conflict("Cannot restart %s because no worker runs it at the moment", id)
}

func (w *worker) AlterOffsets(ctx context.Context, name string, offsets []Offset) (string, error) {
	return w.modifyOffsets(ctx, name, func(c *store.Connector) (string, error) { return w.Runner.AlterOffsets(ctx, c.Config, offsets) })
}

func (w *worker) ResetOffsets(ctx context.Context, name string) (string, error) {
	return w.modifyOffsets(ctx, name, func(c *store.Connector) (string, error) { return w.Runner.ResetOffsets(ctx, c.Config) })
}

// modifyOffsets calls modify when no task of the connector can commit offsets any more (KIP-875).
func (w *worker) modifyOffsets(ctx context.Context, name string, modify func(*store.Connector) (string, error)) (string, error) {
	unlock, err := w.lockConnector(ctx, name)
	if err != nil {
		return "", err
	}
	defer unlock()
	c, err := w.readAsLeader(ctx, name)
	if err != nil {
		return "", err
	}
	if c.Target != store.Stopped || len(c.Tasks) > 0 {
		return "", badRequest("Connectors must be in the STOPPED state before their offsets can be modified. "+
			"This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint", name)
	}
	// The tasks have ended when the rebalance that removes them has.
	if _, err := w.await(ctx, func(v view) bool { return v.configOffset >= c.TasksVersion }); err != nil {
		return "", err
	}
	if kind, _ := w.Runner.Describe(c.Config); kind == "source" && w.exactlyOnce() {
		if err := w.fenceLocked(ctx, c); err != nil {
			return "", err
		}
	}
	message, err := modify(c)
	return message, serverError(err)
}

// SetClusterLogLevel does not redirect, because the leader's advertised URL need not serve /admin.
// The record depends on no other, so it needs no fencing.
func (w *worker) SetClusterLogLevel(ctx context.Context, logger, level string) error {
	record := store.LogLevel{Logger: logger, Level: level}.Record()
	if w.Group == nil {
		return w.write(ctx, func(*store.Snapshot) ([]store.Record, error) { return []store.Record{record}, nil })
	}
	if _, err := w.await(ctx, func(view) bool { return true }); err != nil {
		return err
	}
	producer, err := cloudclient.NewProducer(w.Connection, client.Logger(w.Log))
	if err != nil {
		return serverError(err)
	}
	_, err = producer.SendSync(ctx, client.ProducerRecord{Topic: w.Group.ConfigTopic.Name, Key: []byte(record.Key), Value: record.Value})
	_ = producer.CloseContext(ctx) // It can only report the record again.
	return serverError(err)
}
