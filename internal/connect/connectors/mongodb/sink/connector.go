package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/drivers/mongoconn"
)

const (
	sinkPackage    = "com.mongodb.kafka.connect.sink."
	overridePrefix = "topic.override."
)

// Plugins returns the sink connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "com.mongodb.kafka.connect.MongoSinkConnector", New: func() connect.Configurable { return new(connector) }}}
}

type connector struct {
	connection mongoconn.Config
	// defaults holds the properties of settings, and overrides those of single topics.
	defaults  map[string]string
	overrides map[string]map[string]string
	// workerTolerates is errors.tolerance=all, and workerLogs errors.log.enable, both without overrides.
	workerTolerates, workerLogs, hasDeadLetterQueue bool
	// warnings are logged when a task opens.
	warnings []string
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.connection.Limits = limits }

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	c.connection.DefineKeys(k)
	new(settings).Define(k)
	k.Group("Overrides")
	var overrides map[string]string
	k.Prefixed(&overrides, overridePrefix, "topic.override.TOPIC.KEY sets a key, other than those of the connection, for one topic.")
	k.NoEffect("a write that fails for a passing reason is repeated until it succeeds", "max.num.retries", "retries.defer.timeout")
	k.Validate(func() error {
		lookUp := func(name string) string {
			text, _ := k.Lookup(name)
			return strings.TrimSpace(text)
		}
		c.workerTolerates = strings.EqualFold(lookUp("errors.tolerance"), "all")
		c.workerLogs = strings.EqualFold(lookUp("errors.log.enable"), "true")
		c.hasDeadLetterQueue = lookUp("errors.deadletterqueue.topic.name") != ""
		topics := strings.FieldsFunc(lookUp("topics"), func(r rune) bool { return r == ',' || r <= ' ' })
		var names []string
		c.defaults = map[string]string{}
		for _, d := range connect.Configure(new(topicSettings), nil).Definitions {
			names = append(names, d.Name)
			if text, set := k.Lookup(d.Name); set {
				c.defaults[d.Name] = text
			}
		}
		c.splitOverrides(overrides, names, topics)
		return errors.Join(c.checkWriteConcern(), c.checkPlans(topics))
	})
}

// splitOverrides finds the topic and the key in each override. Both may contain dots, so a listed topic
// is preferred, and then the longest key.
func (c *connector) splitOverrides(overrides map[string]string, names, topics []string) {
	c.overrides = map[string]map[string]string{}
	sorting.SortFunc(names, func(a, b string) int { return len(b) - len(a) })
	for _, property := range sorting.Keys(overrides) {
		var topic string
		for _, name := range names {
			before, found := strings.CutSuffix(property, "."+name)
			if found && (topic == "" || (slices.Contains(topics, before) && !slices.Contains(topics, topic))) {
				topic = before
			}
		}
		if topic == "" {
			c.warnings = append(c.warnings, overridePrefix+property+" has no effect: it does not end in a key that a topic can override")
			continue
		}
		if c.overrides[topic] == nil {
			c.overrides[topic] = map[string]string{}
		}
		c.overrides[topic][property[len(topic)+1:]] = overrides[property]
	}
}

// checkPlans compiles the settings that can be used. The defaults need not be complete if every topic has overrides.
func (c *connector) checkPlans(topics []string) error {
	used := sorting.Keys(c.overrides)
	if len(topics) == 0 || slices.ContainsFunc(topics, func(topic string) bool { return c.overrides[topic] == nil }) {
		used = slices.Insert(used, 0, "")
	}
	for _, topic := range used {
		p, err := c.plan(topic)
		if err != nil {
			return err
		}
		c.warnings = append(c.warnings, p.warnings...)
	}
	sorting.Sort(c.warnings)
	c.warnings = slices.Compact(c.warnings)
	return nil
}

// plan compiles the settings of a topic.
func (c *connector) plan(topic string) (*plan, error) {
	properties := maps.Clone(c.defaults)
	maps.Copy(properties, c.overrides[topic])
	p := new(plan)
	result := connect.Configure(&p.topicSettings, properties)
	if len(result.Errors) == 0 {
		if err := p.compile(properties); err != nil {
			mistake, _ := errors.AsType[*connect.ConfigError](err)
			result.Errors = append(result.Errors, mistake)
		}
	}
	for _, mistake := range result.Errors {
		if c.overrides[topic] != nil {
			mistake.Message += " (for the topic " + topic + ")"
		}
		if _, overridden := c.overrides[topic][mistake.Key]; overridden {
			mistake.Key = overridePrefix + topic + "." + mistake.Key
		}
	}
	return p, result.Err()
}

// checkWriteConcern explains what becomes of the option w (invariant 1).
func (c *connector) checkWriteConcern() error {
	uri, err := mongoconn.ParseURI(c.connection.URI)
	if err != nil {
		return invalid("connection.uri", err)
	}
	if w := uri.Option("w"); w != "" && isCount(w) {
		c.warnings = append(c.warnings, "w="+w+" in connection.uri has no effect: the sink writes with w=majority, so that no election rolls back a record whose offset is committed")
	}
	return nil
}

// OpenSink implements connect.SinkConnector.
func (c *connector) OpenSink(ctx context.Context, task connect.SinkTask) (connect.Sink, error) {
	for _, warning := range c.warnings {
		task.WarnOnce(warning)
	}
	client, err := mongoconn.Connect(ctx, c.connection, task.Log())
	if connect.IsFatal(err) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("MongoDB cannot be reached: %w", err)
	}
	return newSink(c, task, driver{client: client}), nil
}
