package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/connect/worker/plugins"
)

const (
	// producerMemory is the default buffer.memory of a source task. It counts all memory that
	// a record takes on its way.
	producerMemory = 12 << 20
	// fetchMemory bounds the decoded records of one fetch response of a sink task.
	fetchMemory = 4 << 20
)

func (r *Runner) producerProperties(c *plugins.Settings, clientID string) client.Properties {
	p := withoutMonitoring(merged(r.Connection, client.Properties{"client.id": clientID}, r.producer, c.Producer, r.owners.loginOf(c)))
	if p["buffer.memory"] == "" {
		request, _ := strconv.ParseInt(p["max.request.size"], 10, 32) // the client reports a bad one
		p["buffer.memory"] = strconv.FormatInt(max(producerMemory, 3*request), 10)
	}
	return p
}

// consumerProperties differ from Apache Kafka's in read_committed: a sink cannot take back
// what it wrote from a transaction that was aborted.
func (r *Runner) consumerProperties(c *plugins.Settings, clientID string) client.Properties {
	var discovery client.Properties
	if c.TopicsRegex != "" { // Otherwise a sink that is created with its source finds the topics after five minutes.
		discovery = client.Properties{"metadata.max.age.ms": "5000"}
	}
	fixed := client.Properties{"enable.auto.commit": "false"}
	if c.Owner != "" { // The worker's login may create topics that the owner may not.
		fixed["allow.auto.create.topics"] = "false"
	}
	return withoutMonitoring(merged(discovery, r.Connection, client.Properties{"client.id": clientID, "group.id": ownGroup(c),
		"auto.offset.reset": "earliest", "isolation.level": "read_committed"},
		r.consumer, c.Consumer, r.owners.loginOf(c), fixed))
}

func ownGroup(c *plugins.Settings) string { return "connect-" + c.Name }

func (r *Runner) adminProperties(c *plugins.Settings) client.Properties {
	return merged(r.Connection, client.Properties{"client.id": "connector-adminclient-" + c.Name}, r.admin, c.Admin, r.owners.loginOf(c))
}

func (r *Runner) transactionalID(connector string, task int) string {
	return r.GroupID + "-" + connector + "-" + strconv.Itoa(task)
}

// checkClients returns the mistakes in the properties of a connector's clients.
func (r *Runner) checkClients(c *plugins.Settings) error {
	producer := cloudclient.Check(client.ForProducer, r.producerProperties(c, "check"))
	consumer := cloudclient.Check(client.ForConsumer, r.consumerProperties(c, "check"))
	admin := cloudclient.Check(client.ForAdmin, r.adminProperties(c))
	return errors.Join(producer, consumer, admin)
}

// clientOverrides are the properties that a connector sets for one kind of client.
type clientOverrides struct {
	prefix     string
	properties map[string]string
}

func overridesOf(c *plugins.Settings) []clientOverrides {
	return []clientOverrides{
		{prefix: "producer.override.", properties: c.Producer},
		{prefix: "consumer.override.", properties: c.Consumer},
		{prefix: "admin.override.", properties: c.Admin},
	}
}

// checkOverrides applies connector.client.config.override.policy.
func (r *Runner) checkOverrides(c *plugins.Connector) {
	allowed := r.overridable
	switch r.overridePolicy {
	case "None":
		allowed = nil
	case "Principal":
		allowed = []string{"security.protocol", "sasl.mechanism", "sasl.jaas.config"}
	}
	first := ""
	for _, overrides := range overridesOf(&c.Settings) {
		c.Report.Warnings = append(c.Report.Warnings, monitoringWarnings(overrides.prefix, overrides.properties)...)
		for _, name := range sorting.Keys(overrides.properties) {
			key := overrides.prefix + name
			if first == "" {
				first = key
			}
			if r.overridePolicy != "All" && !slices.Contains(allowed, name) {
				c.Report.Fail(key, fmt.Sprintf("The '%s' policy does not allow '%s' to be overridden in the connector configuration.", r.overridePolicy, name))
			} else if key == "consumer.override.enable.auto.commit" || key == "producer.override.transactional.id" {
				c.Report.Warnings = append(c.Report.Warnings, key+" has no effect: the worker sets it")
			}
		}
	}
	// A forbidden override must not make the worker read a file that it names.
	if first != "" && c.Report.Err() == nil {
		if err := r.checkClients(&c.Settings); err != nil {
			c.Report.Fail(first, err.Error())
		}
	}
}

func (r *Runner) withAdmin(properties client.Properties, use func(*client.Admin) error) error {
	admin, err := cloudclient.NewAdmin(properties, client.Logger(r.Log))
	if err != nil {
		return connect.Fatal(err)
	}
	return errors.Join(use(admin), admin.Close())
}

// ensureTopic creates a topic unless it exists. It asks first, because the connector may have
// no right to create topics. The topic's ReplicationFactor is as for adminops.ChooseReplicas.
func (r *Runner) ensureTopic(ctx context.Context, c *plugins.Settings, topic client.NewTopic) error {
	if err := r.checkCreation(ctx, c, topic.Name); err != nil {
		return err
	}
	return r.withAdmin(r.adminProperties(c), func(admin *client.Admin) error {
		_, err := admin.DescribeTopics(ctx, topic.Name)
		if errors.Is(err, client.ErrUnknownTopic) {
			topic.ReplicationFactor, err = adminops.ChooseReplicas(ctx, admin, topic.Name, int(topic.ReplicationFactor))
			if err == nil {
				err = admin.CreateTopics(ctx, topic)
			}
		}
		if err == nil || errors.Is(err, client.ErrTopicExists) {
			return nil
		}
		return classify(fmt.Errorf("creating the topic %s: %w", topic.Name, err))
	})
}

// classify marks the errors of Kafka's clients that another attempt cannot fix.
func classify(err error) error {
	for _, permanent := range []error{client.ErrTopicAuthorization, client.ErrGroupAuthorization, client.ErrClusterAuthorization,
		client.ErrTransactionalIDAuth, kerr.SaslAuthenticationFailed, client.ErrUnsupportedVersion, client.ErrPolicyViolation,
		client.ErrNoOffset, client.ErrOffsetOutOfRange, kerr.InvalidConfig, kerr.InvalidPartitions, kerr.InvalidTransactionTimeout} {
		if errors.Is(err, permanent) {
			return connect.Fatal(err)
		}
	}
	if rejectsRecord(err) {
		return connect.Fatal(err)
	}
	return err
}

// rejectsRecord reports whether a producer's error is the fault of the record.
func rejectsRecord(err error) bool {
	return errors.Is(err, client.ErrRecordTooLarge) || errors.Is(err, client.ErrInvalidTopic) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}

// closeWait bounds leaving a group or aborting a transaction after a failure.
const closeWait = 5 * time.Second
