package runtime

import (
	"context"
	"time"

	"barnabas/client"
)

const (
	// flushInterval is how often memtables are written. A crash restores at most this much.
	flushInterval = time.Minute
	// topicCheckInterval is the longest time between two checks of the source topics' sizes.
	topicCheckInterval = 30 * time.Second
	// purgeTimeout bounds one purge. The next one makes up for a failure.
	purgeTimeout = 2 * time.Second
)

// maintain does the periodic work.
func (m *membership) maintain() error {
	maxAge := time.Duration(min(numberOr(m.config.Consumer["metadata.max.age.ms"], 1<<31), 1<<31)) * time.Millisecond
	flush, purge := time.NewTicker(flushInterval), time.NewTicker(max(m.config.PurgeInterval, 100*time.Millisecond))
	check := time.NewTicker(min(max(maxAge, 100*time.Millisecond), topicCheckInterval))
	defer flush.Stop()
	defer purge.Stop()
	defer check.Stop()
	for {
		var err error
		select {
		case <-m.running.Done():
			return nil
		case <-flush.C:
			err = m.db.Flush()
		case <-purge.C:
			m.purge(m.running)
		case <-check.C:
			err = m.compareSizes()
		case <-m.checkTopics:
			err = m.compareSizes()
		}
		if err != nil {
			return err
		}
	}
}

func (m *membership) requestTopicCheck() {
	select {
	case m.checkTopics <- struct{}{}:
	default:
	}
}

// compareSizes returns errPartitionsChanged if a source topic has grown, or is gone.
func (m *membership) compareSizes() error {
	m.facts.mu.Lock()
	clear(m.facts.configs)
	m.facts.mu.Unlock()
	sizes, missing, err := m.describeSources(m.running)
	if err != nil {
		m.config.Log.Debug("could not check the source topics", "error", err)
		return nil
	}
	changed := len(missing) > 0
	for topic, n := range sizes {
		changed = changed || n != m.topics.sizes[topic]
	}
	if changed {
		return errPartitionsChanged
	}
	return nil
}

// noteCommitted records which records of repartition topics are no longer needed.
func (m *membership) noteCommitted(offsets client.Offsets) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, at := range offsets {
		if m.isRepartitionTopic(p.Topic) {
			m.purgeable[p] = at.Offset
		}
	}
}

// purge deletes the records of repartition topics that have been processed and committed.
func (m *membership) purge(ctx context.Context) {
	m.mu.Lock()
	before := m.purgeable
	m.purgeable = map[client.TopicPartition]int64{}
	m.mu.Unlock()
	if len(before) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	if _, err := m.admin.DeleteRecords(ctx, before); err != nil {
		if m.running.Err() == nil {
			m.config.Log.Warn("could not purge repartition topics", "error", err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		for p, offset := range before {
			m.purgeable[p] = max(m.purgeable[p], offset)
		}
	}
}
