package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// A topic that the source has deleted stays for deleted.topics.retention.ms, and at most for as long as the backup
// has it. If the source uses the name again, the old topic stays and the new one waits in the backup, unless the
// old one never had a record. The new one is followed when the retention has passed, or when an operator deletes
// the old one on the standby. A promotion takes the new topic and loads it from the backup, and one with --deleted
// takes the old topic.

// deletedAtSource returns the followed topics that a point does not have, in the order of their names.
func deletedAtSource(topics map[string]*topic, point state.Point) (deleted []*topic) {
	for _, name := range sorting.Keys(topics) {
		t := topics[name]
		if _, current := point.Topics[t.source]; t.followed && !current {
			deleted = append(deleted, t)
		}
	}
	return deleted
}

// removeDeletedTopics keeps invariant 4.
func (r *round) removeDeletedTopics(ctx context.Context) error {
	for _, t := range deletedAtSource(r.topics, r.point) {
		if !r.selects(t.Name) {
			continue
		}
		deletion, inBackup := r.point.Deleted[t.source]
		_, _, nameInUse := r.point.TopicNamed(t.Name)
		kept := DeletedTopic{Name: t.Name, Noticed: deletion.Noticed, Until: deletion.Noticed.Add(r.deletedRetention), NameInUse: nameInUse}
		// The point's time counts, and not the clock: nothing expires while the backup is down.
		hasExpired := !r.keepsExpired && (!inBackup || r.point.Began.After(kept.Until))
		neverHadRecords := len(r.savedTopicOf(t).Extents) == 0
		mustFreeName := nameInUse && (r.freesNames || neverHadRecords)
		if !hasExpired && !mustFreeName {
			r.deleted = append(r.deleted, kept)
			continue
		}
		if err := r.deleteTopic(ctx, t); err != nil {
			return fmt.Errorf("delete topic %s: %w", t.Name, err)
		}
	}
	return r.forgetMissingTopics(ctx)
}

// deleteTopic deletes by id, so that a late request cannot hit a new topic with the name.
func (r *round) deleteTopic(ctx context.Context, t *topic) error {
	if err := r.confirmFollowed(ctx, t); err != nil {
		return err
	}
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}}
	response, err := request.RequestWith(ctx, adminconn.Route(r.cluster.Conn.Controller))
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 {
		return errors.New("the response to DeleteTopics lacks the topic")
	}
	if result := response.Topics[0]; result.ErrorCode != 0 && kafka.ErrorCode(result.ErrorCode) != kafka.ErrUnknownTopicID {
		return adminconn.ResponseError(result.ErrorCode, result.ErrorMessage)
	}
	r.log.Info("removed a topic that the source has deleted", "topic", t.Name, "sourceId", t.source.String())
	delete(r.topics, t.Name)
	return nil
}

// forgetMissingTopics removes the saved state of the topics that neither cluster has.
func (r *round) forgetMissingTopics(ctx context.Context) error {
	var changes []change
	for name, saved := range r.saved.topics {
		if _, current := r.point.Topics[saved.Source]; !current && r.topics[name] == nil && r.selects(name) {
			changes = append(changes, change{kind: kindTopic, subject: name})
		}
	}
	return r.save(ctx, changes...)
}

// savedTopicOf returns the saved state of a topic, which has no extents if the record is of an earlier topic.
func (s *session) savedTopicOf(t *topic) savedTopic {
	if saved := s.saved.topics[t.Name]; saved.ID == state.ID(t.ID) {
		return saved
	}
	return savedTopic{ID: state.ID(t.ID), Source: t.source}
}

// describeReadersOfReplaced names the groups that are reading topics which a promotion replaces. A consumer keeps its
// position under the topic's name, so it would go on at that offset of the new topic, and commit it there.
func describeReadersOfReplaced(ctx context.Context, cluster *inspect.Cluster, topics []string, report *Report) error {
	if len(topics) == 0 {
		return nil
	}
	groups, err := groupsReading(ctx, cluster, topics)
	if err != nil {
		return fmt.Errorf("find the readers of the replaced topics: %w", err)
	}
	running := "No group is reading them now."
	if len(groups) > 0 {
		running = fmt.Sprintf("These groups are reading them: %s.", listNames(groups))
	}
	report.warn("A consumer that keeps running while its topic is replaced skips the new topic's records below its offset. Stop the standby's readers of %s before the promotion, "+
		"or else stop them afterwards and rewind them with barnabas group reset. %s", listNames(topics), running)
	return nil
}

// groupsReading returns the consumer groups with a member that is assigned one of some topics, in order.
func groupsReading(ctx context.Context, cluster *inspect.Cluster, topics []string) (ids []string, err error) {
	listed, err := cluster.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return nil, err
	}
	var active []string
	for _, g := range listed {
		if g.Protocol == "consumer" && g.State != "Empty" && g.State != "Dead" {
			active = append(active, g.GroupID)
		}
	}
	described, err := cluster.Admin.DescribeConsumerGroups(ctx, active...)
	for _, failure := range adminconn.SplitErrors(err) {
		if !errors.Is(failure, client.ErrUnknownGroup) {
			return nil, failure
		}
	}
	readsTopics := func(m client.MemberDescription) bool {
		return slices.ContainsFunc(m.Assignment, func(p client.TopicPartition) bool { return slices.Contains(topics, p.Topic) })
	}
	for _, id := range sorting.Keys(described) {
		if slices.ContainsFunc(described[id].Members, readsTopics) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
