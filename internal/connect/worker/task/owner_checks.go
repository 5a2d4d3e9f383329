package task

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/access"
	"barnabas/serde"
)

// standingRights returns the rights that the owner needs for as long as a task runs.
func (r *Runner) standingRights(c *plugins.Connector) (rights []access.Right) {
	if c.Report.Kind == plugins.Source {
		return r.onOwnOffsets(&c.Settings)
	}
	for _, topic := range c.Topics {
		rights = append(rights, access.OnTopic(kmsg.ACLOperationRead, topic))
	}
	if topic := c.Errors.DeadLetterTopic; topic != "" {
		rights = append(rights, access.OnTopic(kmsg.ACLOperationWrite, topic))
	}
	return append(rights, onGroup(&c.Settings, kmsg.ACLOperationRead)...)
}

// onOwnOffsets returns the rights on a source's offsets.storage.topic. The worker's topic needs none, because the worker
// gives a connector only the offsets under its own name.
func (r *Runner) onOwnOffsets(c *plugins.Settings) []access.Right {
	if c.OffsetsTopic == "" || c.OffsetsTopic == r.OffsetsTopic || r.OffsetsTopic == "" {
		return nil
	}
	return []access.Right{access.OnTopic(kmsg.ACLOperationRead, c.OffsetsTopic), access.OnTopic(kmsg.ACLOperationWrite, c.OffsetsTopic)}
}

// checkOwner fails unless the owner exists and has the standing rights. It decides only once for the same rules.
func (a *attempt) checkOwner() error {
	rules := a.rights.rules()
	if a.rights == nil || (rules != nil && rules == a.checkedBy) {
		return nil
	}
	if err := a.rights.require(a.owner.stopping, a.owner.runner.standingRights(a.connector.Connector)...); err != nil {
		return err
	}
	a.checkedBy = rules
	return nil
}

// checkAccess is called between a poll and the use of its records, also if there are none. Before it fails, it commits
// what the sink has got while the owner had the right.
func (s *sink) checkAccess() error {
	if s.rights.rules() == s.checkedBy {
		return nil
	}
	err := s.checkOwner()
	if err == nil {
		err = s.checkAssigned(s.partitions)
	}
	if err != nil {
		return errors.Join(err, s.closeSink(true))
	}
	return nil
}

// checkAssigned fails unless the owner may read the partitions. A pattern can have matched them by earlier rules, and
// the leader of a group can assign any. The task then restarts, and its pattern leaves the topic out.
func (s *sink) checkAssigned(partitions []client.TopicPartition) error {
	if s.rights == nil {
		return nil
	}
	for _, p := range partitions {
		if err := s.rights.requireTopic(s.owner.stopping, kmsg.ACLOperationRead, p.Topic); err != nil {
			if s.TopicsRegex != "" {
				return withoutRefusal(fmt.Errorf("the task goes on without the topic %s: %w", p.Topic, err))
			}
			return err
		}
	}
	return nil
}

// patternFilter returns what limits the topics of a pattern, or nil.
func (s *sink) patternFilter() func(topic string) bool {
	if s.rights == nil {
		return nil
	}
	return func(topic string) bool { return s.rights.has(access.OnTopic(kmsg.ACLOperationRead, topic)) }
}

// checkWrite fails unless the owner may write to the topic of a transformed record. It comes before the converters,
// which register schemas.
func (s *source) checkWrite(name string) error {
	if s.rights == nil {
		return nil
	}
	rules := s.rights.rules()
	topic := s.topicNamed(name)
	if topic.writableBy == rules {
		return nil
	}
	if err := kafka.CheckTopicName(name); err != nil { // No grant would help, so this is the record's fault.
		return &recordError{stage: stageProduce, class: "the producer", cause: fmt.Errorf("%w: %w", client.ErrInvalidTopic, err)}
	}
	if err := s.checkOwner(); err != nil {
		return err
	}
	if err := s.rights.requireTopic(s.owner.stopping, kmsg.ACLOperationWrite, topic.name); err != nil {
		return s.adviseOnTopic(topic.name, err)
	}
	topic.writableBy = rules
	return nil
}

// adviseOnTopic adds the keys that move or turn off a topic to a refusal, if the connector has derived that topic.
func (s *source) adviseOnTopic(topic string, err error) error {
	adviser, ok := s.Instance.(confine.TopicAdviser)
	if _, isRefusal := errors.AsType[*refusal](err); !ok || !isRefusal {
		return err
	}
	if advice := adviser.AdviseOnTopic(topic); advice != "" {
		return fmt.Errorf("%w\n%s", err, advice)
	}
	return err
}

// checkCreation fails if a topic does not exist and the owner may not create it. Brokers create a topic for a
// producer whose login has that right, as the worker's has.
func (r *Runner) checkCreation(ctx context.Context, c *plugins.Settings, topic string) error {
	rights := r.rightsOf(c)
	create := access.OnTopic(kmsg.ACLOperationCreate, topic)
	if rights.has(create) {
		return nil
	}
	describe := func(ctx context.Context) error {
		return r.withAdmin(r.adminProperties(c), func(admin *client.Admin) error {
			_, err := admin.DescribeTopics(ctx, topic)
			return err
		})
	}
	if err := describe(ctx); !errors.Is(err, client.ErrUnknownTopic) {
		return classify(err)
	}
	missing := rights.require(ctx, create)
	if !connect.IsFatal(missing) {
		return missing
	}
	return connect.Fatal(&refusal{
		message:  fmt.Sprintf("the topic %s does not exist, and %v", topic, missing),
		isLifted: func(ctx context.Context) bool { return rights.has(create) || describe(ctx) == nil },
	})
}

// blameRevocation adds a refusal to the failure of a converter, if the registry has learned of a revoked right
// before the worker. The task then continues when the right is back.
func (a *attempt) blameRevocation(err error) error {
	_, isRefusal := errors.AsType[*refusal](err)
	if a.rights == nil || isRefusal || !connect.IsFatal(err) || !errors.Is(err, serde.ErrUnavailable) {
		return err
	}
	rights := a.owner.runner.standingRights(a.connector.Connector)
	if a.lastTopic != nil {
		op := kmsg.ACLOperationRead
		if a.Report.Kind == plugins.Source {
			op = kmsg.ACLOperationWrite
		}
		rights = append(slices.Clip(rights), access.OnTopic(op, a.lastTopic.name))
	}
	a.rights.watcher.Refresh(a.owner.stopping)
	return errors.Join(a.rights.require(a.owner.stopping, rights...), err)
}

// awaitGrant reports the failure of a task, and waits until the refusal is lifted. It returns false if the task is stopping.
func (t *Task) awaitGrant(missing *refusal, err error) bool {
	t.log.Error("the task has failed, and will continue when its owner has the right", "error", t.loggable(err))
	t.report(Failed, err.Error()+"\nThe task keeps its position, and then continues by itself.")
	var pause backoff
	for retry.Sleep(t.stopping, pause.next(maxRecheckPause)) {
		if missing.isLifted(t.stopping) {
			t.metrics.restarts.Add(1)
			t.report(Restarting, "")
			return t.awaitResume()
		}
	}
	return false
}
