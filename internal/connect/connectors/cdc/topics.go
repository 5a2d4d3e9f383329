package cdc

import (
	"cmp"
	"context"
)

func (c *Config) topicUnderPrefix(name string) string { return c.TopicPrefix + c.delimiter + name }

func (c *Config) usualHeartbeatTopic() string {
	return cmp.Or(c.heartbeatTopic, c.heartbeatPrefix+c.delimiter+c.TopicPrefix)
}

// chooseHeartbeatTopic can block.
func (c *Config) chooseHeartbeatTopic(ctx context.Context) string {
	if c.namesHeartbeats {
		return c.usualHeartbeatTopic()
	}
	return c.Limits.ChooseTopic(ctx, c.usualHeartbeatTopic(), c.topicUnderPrefix(c.heartbeatPrefix))
}

// schemaChangesName follows topic.prefix if the owner may not write to the topic that has only that name.
const schemaChangesName = "__debezium-schema-changes"

// SchemaChangeTopic returns the topic of include.schema.changes. Only the first call can block.
func (e *Emitter) SchemaChangeTopic() string {
	if c := e.config; e.schemaChangeTopic == "" {
		e.schemaChangeTopic = c.Limits.ChooseTopic(e.lifetime, c.TopicPrefix, c.topicUnderPrefix(schemaChangesName))
	}
	return e.schemaChangeTopic
}

// AdviseOnTopic implements confine.TopicAdviser.
func (c *Config) AdviseOnTopic(topic string) string {
	switch topic {
	case c.usualHeartbeatTopic(), c.topicUnderPrefix(c.heartbeatPrefix):
		return "The topic is for heartbeats: topic.heartbeat.name moves it, and heartbeat.interval.ms=0 turns it off."
	case c.topicUnderPrefix(c.transactionTopic):
		return "The topic is for transaction metadata: topic.transaction renames it, and provide.transaction.metadata=false turns it off."
	case c.TopicPrefix, c.topicUnderPrefix(schemaChangesName):
		return "The topic is for schema changes: include.schema.changes=false turns it off."
	}
	return ""
}
