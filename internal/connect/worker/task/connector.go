package task

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/localfs"
	connectsecret "barnabas/internal/connect/secrets"
	"barnabas/internal/connect/worker/plugins"
)

// connector is a built connector with the secrets of its configuration.
type connector struct {
	*plugins.Connector
	secrets secrets
	// provided holds the secrets that are values of config providers.
	provided []string
	// rights is nil without an owner.
	rights *ownerRights
}

// build resolves references and configures the plugins. Mistakes are in the result's Report.
func (r *Runner) build(config map[string]string) (c connector, err error) {
	defer recovered(&err)
	limits := r.limitsOf(config)
	resolved := r.resolve(config, limits)
	expanded := resolved.config
	c.secrets = resolved.secrets
	c.provided = resolved.provided
	c.Connector, err = r.Plugins.Build(expanded, plugins.Host{Converters: r.converters, Limits: limits, Registry: r.inheritanceOf})
	if err != nil {
		return c, c.secrets.hideIn(err)
	}
	for key, err := range resolved.mistakes {
		c.Report.Fail(key, "Invalid configuration "+key+": "+err.Error())
	}
	files := r.Files
	if limits != nil {
		files = limits.Files
		c.rights = r.rightsOf(&c.Settings)
		r.checkOwned(c.Connector, config)
	}
	r.checkOverrides(c.Connector)
	r.checkSource(c.Connector)
	if user, ok := c.Instance.(localfs.User); ok {
		if key, err := user.UseFiles(files); err != nil {
			c.Report.Fail(key, "Invalid configuration "+key+": "+err.Error())
		}
	}
	for i, warning := range c.Report.Warnings { // They name keys.
		c.Report.Warnings[i] = connectsecret.HideIn(warning, connectsecret.Salts(config))
	}
	for i := range c.Report.Keys {
		key := &c.Report.Keys[i]
		for name, written := range config {
			if key.Value != nil && written != expanded[name] && *key.Value == expanded[name] {
				key.Value = &written
			}
		}
		for j, message := range key.Errors {
			key.Errors[j] = c.secrets.hide(message)
		}
	}
	hideAliases(&c.Report, config, expanded)
	return c, nil
}

// hideAliases removes the aliases that came from a config provider from the names of keys.
func hideAliases(report *plugins.Report, written, expanded map[string]string) {
	for list, prefix := range map[string]string{"transforms": "transforms.", "predicates": "predicates.", "topic.creation.groups": "topic.creation."} {
		if written[list] == expanded[list] {
			continue
		}
		for alias := range strings.SplitSeq(expanded[list], ",") {
			alias = strings.TrimSpace(alias)
			for i := range report.Keys {
				if key := &report.Keys[i]; strings.HasPrefix(key.Name, prefix+alias+".") {
					key.Name = prefix + "[hidden]" + key.Name[len(prefix+alias):]
					key.Group = ""
				}
			}
		}
	}
}

// usable is build for a caller that runs the connector. Its errors are Fatal.
func (r *Runner) usable(config map[string]string) (connector, error) {
	c, err := r.build(config)
	if err == nil && c.Report.Err() != nil {
		err = errors.Join(c.Report.Err(), c.Close())
	}
	return c, connect.Fatal(err)
}

func resumesExactly(instance connect.Configurable) bool {
	c, ok := instance.(connect.ExactlyOnceConnector)
	return ok && c.ExactlyOnce()
}

func (r *Runner) checkSource(c *plugins.Connector) {
	if c.Report.Kind != plugins.Source {
		if group := r.consumerProperties(&c.Settings, "")["group.id"]; group == r.GroupID {
			c.Report.Fail("name", "the sink's consumer group "+group+" would be the group of the workers")
		}
		return
	}
	const key = "exactly.once.support"
	switch required := c.ExactlyOnceSupport == "required"; {
	case required && !r.offersTransactions():
		c.Report.Fail(key, "This worker does not have exactly-once source support enabled.")
	case required && c.Report.Err() == nil && !resumesExactly(c.Instance):
		c.Report.Fail(key, "The connector does not support exactly-once semantics with the provided configuration.")
	}
	if definer, ok := c.Instance.(connect.TransactionDefiner); c.TransactionBoundary == "connector" && c.Report.Err() == nil && (!ok || !definer.DefinesTransactions()) {
		c.Report.Fail("transaction.boundary", "The connector does not define transaction boundaries with the provided configuration; use poll or interval.")
	}
	if len(c.TopicGroups) > 0 && !r.createTopics {
		c.Report.Warnings = append(c.Report.Warnings, "topic.creation.* has no effect: the worker has topic.creation.enable=false")
	}
	if c.OffsetsTopic != "" && r.OffsetsTopic == "" {
		c.Report.Warnings = append(c.Report.Warnings, "offsets.storage.topic has no effect on a standalone worker")
	}
}

// Validate checks a connector's configuration without contacting anything. The error reports
// a missing or unknown connector.class. References in the values stay as they were written.
func (r *Runner) Validate(config map[string]string) (plugins.Report, error) {
	c, err := r.build(config)
	if err != nil {
		return plugins.Report{}, err
	}
	return c.Report, c.Close()
}

// Plan returns the configurations of a connector's tasks, and after what time to plan again
// if that is positive. An error for which connect.IsFatal holds will not pass.
func (r *Runner) Plan(ctx context.Context, config map[string]string) (tasks []map[string]string, refresh time.Duration, err error) {
	defer func() { err = r.plans.note(ctx, config["name"], r.Now(), err) }()
	c, err := r.usable(config)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = c.secrets.hideIn(errors.Join(err, c.Close())) }()
	defer recovered(&err)
	if err := c.rights.require(ctx); err != nil {
		return nil, 0, withoutRefusal(err)
	}
	plan := connect.Plan{Tasks: make([]map[string]string, 1)}
	if planner, ok := c.Instance.(connect.Planner); ok {
		plan, err = planner.Plan(ctx, c.TasksMax)
		if err != nil {
			return nil, 0, withoutRefusal(err)
		}
	} else if c.Report.Kind == plugins.Sink {
		plan.Tasks = make([]map[string]string, c.TasksMax)
	}
	if len(plan.Tasks) > c.TasksMax && c.EnforceTasksMax {
		return nil, 0, connect.Fatal(fmt.Errorf("the connector planned %d tasks, and tasks.max is %d", len(plan.Tasks), c.TasksMax))
	}
	for _, own := range plan.Tasks {
		tasks = append(tasks, merged(config, own))
	}
	return tasks, plan.Refresh, nil
}

// FenceTasks fences the producers of a source's tasks from 0 to count-1 (KIP-618).
func (r *Runner) FenceTasks(ctx context.Context, config map[string]string, count int) error {
	c, err := r.usable(config)
	if err != nil {
		return err
	}
	ids := make([]string, count)
	for i := range ids {
		ids[i] = r.transactionalID(c.Name, i)
	}
	err = r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) error { return admin.FenceProducers(ctx, ids...) })
	if errors.Is(err, client.ErrTransactionalIDAuth) && !r.requiresTransactions(&c.Settings) {
		err = r.fenceAsProducers(ctx, &c.Settings, ids)
	}
	return c.secrets.hideIn(errors.Join(err, c.Close()))
}

// recovered turns a plugin's panic into a Fatal error. It must be deferred directly.
func recovered(err *error) {
	if cause := recover(); cause != nil {
		*err = connect.Fatal(fmt.Errorf("panic: %v\n%s", cause, debug.Stack()))
	}
}
