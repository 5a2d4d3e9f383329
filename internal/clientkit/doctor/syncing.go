package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config/protection"
	"barnabas/internal/protocol/kafka"
)

const (
	brokerFlushKey = "log.flush.interval.messages"
	topicFlushKey  = "flush.messages"
)

// syncsEachWrite reports whether a value of either key makes every response wait for a sync.
func syncsEachWrite(s balance.Setting) bool {
	n, err := strconv.ParseInt(strings.TrimSpace(s.Value), 10, 64)
	return err == nil && n == 1
}

// topicSyncing groups topics by their own flush.messages. Each list is sorted.
type topicSyncing struct {
	synced     []string // the value is 1
	unsynced   []string // the value is higher
	inheriting []string // there is no value, so each replica follows its broker
}

func (e *exam) readTopicSyncing() (topics topicSyncing) {
	for _, topic := range sorting.Keys(e.topics) {
		setting, known := e.topics[topic][topicFlushKey]
		switch {
		case !known || kafka.IsStandbyTopic(topic):
			// The standby creates its topics with flush.messages=1, which is not the user's choice.
		case setting.Source != kmsg.ConfigSourceDynamicTopicConfig:
			topics.inheriting = append(topics.inheriting, topic)
		case syncsEachWrite(setting):
			topics.synced = append(topics.synced, topic)
		default:
			topics.unsynced = append(topics.unsynced, topic)
		}
	}
	return topics
}

// judgeSyncing finds a cluster that syncs some writes before it acknowledges them, and not others.
// A power cut can then keep a record and lose its transaction's outcome, or keep a committed offset
// and lose the records before it. A cluster that syncs nothing has Apache Kafka's default.
func (e *exam) judgeSyncing() {
	var syncedBrokers int
	var unsyncedBrokers []string
	steps := []string{"run " + protection.SetDefault(brokerFlushKey, "1")}
	for _, id := range sorting.Keys(e.nodes) {
		setting, known := e.nodes[id].settings[brokerFlushKey]
		switch {
		case !known || !e.nodes[id].hasRole(protection.Broker):
		case syncsEachWrite(setting):
			syncedBrokers++
		default:
			unsyncedBrokers = append(unsyncedBrokers, fmt.Sprintf("broker %d (from %s)", id, describeSource(setting.Source)))
			if setting.Source == kmsg.ConfigSourceDynamicBrokerConfig {
				steps = append(steps, protection.RemoveOverride(id, brokerFlushKey))
			}
		}
	}
	topics := e.readTopicSyncing()
	const deleteOverride = "run barnabas topic alter TOPIC --delete " + topicFlushKey
	const advice = "If every acknowledged write must survive a power cut, "
	action := advice + strings.Join(steps, "; ")
	if syncedBrokers > 0 {
		e.addList(Note, unsyncedBrokers, "Brokers that acknowledge writes before a sync, while others have "+brokerFlushKey+"=1", action)
		e.addList(Note, topics.unsynced, "Topics whose own "+topicFlushKey+" overrides "+brokerFlushKey+"=1, so that writes are acknowledged before a sync",
			advice+deleteOverride)
		return
	}
	if len(unsyncedBrokers) == 0 || len(topics.synced) == 0 {
		return
	}
	if len(topics.unsynced) > 0 {
		action += "; then, for each topic with a higher value of its own, " + deleteOverride
	}
	e.judgeUnsyncedTopics(topics, action)
}

// judgeUnsyncedTopics reports what is left out where only topics, and no brokers, ask for syncs.
func (e *exam) judgeUnsyncedTopics(topics topicSyncing, action string) {
	var coordinators, others []string
	for _, topic := range sorting.Sorted(slices.Values(slices.Concat(topics.inheriting, topics.unsynced))) {
		if kafka.IsInternalTopic(topic) {
			coordinators = append(coordinators, topic)
		} else {
			others = append(others, topic)
		}
	}
	// Nearly every cluster gets this topic with its first consumer. Many never get those of the other coordinators.
	if !slices.Contains(e.state.Topics(), kafka.ConsumerOffsetsTopic) {
		coordinators = append(coordinators, kafka.ConsumerOffsetsTopic+" (not created yet)")
	}
	// A topic of the user is the better example.
	example := topics.synced[max(0, slices.IndexFunc(topics.synced, func(topic string) bool { return !kafka.IsInternalTopic(topic) }))]
	problem := fmt.Sprintf("Only some topics have %s=1, such as %s. ", topicFlushKey, example)
	if len(coordinators) > 0 {
		problem += "A power cut can lose their committed offsets or transactions, because a coordinator's topic is not synced. "
	}
	e.addList(Note, slices.Concat(coordinators, others), problem+"Topics that acknowledge writes before a sync", action)
}
