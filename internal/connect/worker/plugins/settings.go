package plugins

import (
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/delivery"
)

// Settings holds the keys that the worker reads from every connector's configuration.
type Settings struct {
	Name            string
	TasksMax        int
	EnforceTasksMax bool
	// Owner is empty for a connector of the administrators. OwnerLogin is confine.SCRAM or empty.
	Owner, OwnerLogin string
	// Producer, Consumer and Admin override the properties of the worker's clients.
	Producer, Consumer, Admin map[string]string
	Errors                    ErrorSettings

	// For sinks:
	Topics      []string
	TopicsRegex string

	// For sources:
	ExactlyOnceSupport  string        // "requested" or "required"
	TransactionBoundary string        // "poll", "interval" or "connector"
	TransactionInterval time.Duration // negative means offset.flush.interval.ms
	OffsetsTopic        string
	KeySchemaChanges    string // "fail" or "accept"
	// TopicGroups has the default group last. It is empty if the worker creates no topics.
	TopicGroups []*TopicGroup

	kind                   Kind
	transforms, predicates []string
}

// ErrorSettings holds the errors.* keys.
type ErrorSettings struct {
	RetryTimeout, RetryMaxDelay time.Duration // a negative timeout means none
	Tolerance                   string        // "none" or "all"
	Log, LogMessages            bool
	DeadLetterTopic             string
	DeadLetterReplicas          int
	DeadLetterContext           bool
	MaxRefusals                 int
	Rounding                    string // "warn" or "reject"
}

// CommonDefinitions returns the keys that every connector of a kind has.
func CommonDefinitions(kind Kind) []connect.Definition {
	return connect.Configure(&Settings{kind: kind}, nil).Definitions
}

// Define implements connect.Configurable.
func (s *Settings) Define(k *connect.Keys) {
	var readElsewhere string
	const oneVersion = "A worker has one version of each plugin, so this only logs a warning."
	k.Group("Common")
	k.String(&s.Name, "name", "", "The connector's name, unique in the worker group.").Required().Check(func(text string) error {
		if strings.ContainsFunc(text, unicode.IsControl) {
			return errors.New("the name must not contain control characters")
		}
		return nil
	})
	k.String(&readElsewhere, "connector.class", "", "The connector's class name, or its short form.").Required()
	k.String(&readElsewhere, "connector.plugin.version", "", oneVersion)
	k.Int(&s.TasksMax, "tasks.max", 1, "The greatest number of tasks.").Min(1).Max(maxTasks).Importance("HIGH")
	k.Bool(&s.EnforceTasksMax, "tasks.max.enforce", true, "Whether a connector that plans more than tasks.max tasks fails.").Importance("LOW")
	for _, part := range []string{"key", "value", "header"} {
		k.String(&readElsewhere, part+".converter", "", "The converter of each "+part+". The default is the worker's.").Type("CLASS").Importance("LOW")
		k.String(&readElsewhere, part+".converter.plugin.version", "", oneVersion).Importance("LOW")
	}
	k.String(&readElsewhere, "config.action.reload", "restart", "What to do when a config provider's value expires. Those of the built-in providers never do.").OneOf("none", "restart").Importance("LOW")
	k.String(&s.Owner, confine.OwnerKey, "", "The user whose rights limit the connector. Without it, the connector belongs to the administrators.").Importance("LOW")
	k.String(&s.OwnerLogin, confine.LoginKey, "", "The worker sets it to SCRAM if the owner has such a credential. Deleting that user then stops the connector.").Importance("LOW")
	k.Prefixed(&s.Producer, "producer.override.", "Properties of the connector's producers.")
	k.Prefixed(&s.Consumer, "consumer.override.", "Properties of the connector's consumers.")
	k.Prefixed(&s.Admin, "admin.override.", "Properties of the connector's admin clients.")
	k.Group("Transforms")
	k.List(&s.transforms, "transforms", "", "Names of the transforms, in the order in which they apply.").Check(checkNames).Importance("LOW")
	k.Group("Predicates")
	k.List(&s.predicates, "predicates", "", "Names of the predicates that transforms refer to.").Check(checkNames).Importance("LOW")

	e := &s.Errors
	k.Group("Error Handling")
	k.Millis(&e.RetryTimeout, "errors.retry.timeout", 0, "How long to repeat a transform or converter that failed with a transient error; -1 means no limit.")
	k.Millis(&e.RetryMaxDelay, "errors.retry.delay.max.ms", time.Minute, "The longest pause between two such attempts.")
	k.String(&e.Tolerance, "errors.tolerance", "none", "Whether a record that cannot be processed fails the task (none) or is skipped (all).").OneOf("none", "all")
	k.Bool(&e.Log, "errors.log.enable", false, "Whether to log each record that cannot be processed.")
	k.Bool(&e.LogMessages, "errors.log.include.messages", false, "Whether the log has the text of errors that may quote a record, instead of their class. The line of errors.log.enable then also has the timestamp of a sink's record, or the topic of a source's.")
	if s.kind == Sink {
		s.defineSink(k)
	} else {
		s.defineSource(k)
	}
}

// maxTasks bounds tasks.max, which sizes a connector's plan.
const maxTasks = 10_000

// maxNames bounds the transforms, predicates and topic groups of a connector.
const maxNames = 256

func checkNames(text string) error {
	var names []string
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		if name != "" && slices.Contains(names, name) {
			return errors.New("a name appears twice")
		}
		names = append(names, name)
		if len(names) > maxNames {
			return errors.New("there are more than 256 names")
		}
	}
	return nil
}

func (s *Settings) defineSink(k *connect.Keys) {
	e := &s.Errors
	k.String(&e.DeadLetterTopic, "errors.deadletterqueue.topic.name", "", "The topic for records that cannot be processed. The worker creates it.")
	const replicasKey = "errors.deadletterqueue.topic.replication.factor"
	k.Int(&e.DeadLetterReplicas, replicasKey, 3, "The replication factor with which it is created. The default is lowered to the number of brokers.").Type("SHORT").Min(-1).Max(1<<15 - 1)
	if _, set := k.Lookup(replicasKey); !set {
		e.DeadLetterReplicas = adminops.UnsetReplicas
	}
	k.Bool(&e.DeadLetterContext, "errors.deadletterqueue.context.headers.enable", false, "Whether dead letters get __connect.errors.* headers that describe the failure.")
	k.Int(&e.MaxRefusals, delivery.DefaultLimit.Key, delivery.DefaultLimit.Count,
		"How many records of a topic the target may refuse in a row before the task waits or fails, even with a dead letter queue. With -1 there is no such limit, and the task tries later records. With 0, each is skipped after its retries.").Min(delivery.NoLimit).Max(5000)
	k.String(&e.Rounding, "errors.rounding", "warn", "Whether a value with more digits than its column is rounded and counted (warn), or makes its record bad (reject).").OneOf("warn", "reject")
	k.Group("Common")
	k.List(&s.Topics, "topics", "", "The topics to read.").Importance("HIGH")
	k.String(&s.TopicsRegex, "topics.regex", "", "A regular expression for the topics to read, in place of topics.").Importance("HIGH")
	k.Validate(func() error {
		both := func(message string) error {
			return errors.Join(&connect.ConfigError{Key: "topics", Message: message}, &connect.ConfigError{Key: "topics.regex", Message: message})
		}
		readsDeadLetters := slices.Contains(s.Topics, e.DeadLetterTopic)
		key := "topics"
		switch {
		case len(s.Topics) == 0 && s.TopicsRegex == "":
			return both("Must configure one of topics or topics.regex")
		case len(s.Topics) > 0 && s.TopicsRegex != "":
			return both("topics and topics.regex are mutually exclusive options, but both are set.")
		case s.TopicsRegex != "":
			key = "topics.regex"
			re, err := javaregex.Compile(s.TopicsRegex)
			if err == nil && e.DeadLetterTopic != "" {
				readsDeadLetters, err = re.Matches(e.DeadLetterTopic)
			}
			if err != nil {
				return connect.Invalid(key, "%v", err)
			}
		}
		if readsDeadLetters {
			return connect.Invalid(key, "the connector would read its own dead letter queue, %s", e.DeadLetterTopic)
		}
		return nil
	})
}

func (s *Settings) defineSource(k *connect.Keys) {
	k.Int(&s.Errors.MaxRefusals, delivery.DefaultLimit.Key, 100,
		"For a plugin that can keep skipped records in its system, the number in a row of one queue that fails the task. With 0, each is given up at once.").Min(0).Max(5000).Importance("LOW")
	k.String(&s.KeySchemaChanges, "key.schema.changes", "fail", "Whether the task fails or goes on if a new schema changes the bytes of keys, in a topic that is compacted or has several partitions.").
		OneOf("fail", "accept").Importance("LOW")
	s.defineTopicGroups(k)
	k.Group("Exactly Once Support")
	k.String(&s.ExactlyOnceSupport, "exactly.once.support", "requested", "Whether to refuse the connector unless both it and the worker provide exactly-once delivery.").OneOf("requested", "required")
	k.String(&s.TransactionBoundary, "transaction.boundary", "poll", "Whether a transaction ends after each poll, after an interval, or when the connector says so.").OneOf("poll", "interval", "connector")
	k.Millis(&s.TransactionInterval, "transaction.boundary.interval.ms", -1, "That interval. The default is the worker's offset.flush.interval.ms.").Min(0).NoDefault().Importance("LOW")
	k.Group("offsets.topic")
	k.String(&s.OffsetsTopic, "offsets.storage.topic", "", "A topic for this connector's offsets, in place of the worker's.").Importance("LOW")
}
