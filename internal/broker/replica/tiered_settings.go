package replica

import (
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
)

// isUnreadable reports whether a topic has an invalid value for a key.
func isUnreadable(c *config.Broker, overrides map[string]string, key string) bool {
	value, ok := overrides[key]
	if !ok {
		return false
	}
	_, err := c.Topic(map[string]string{key: value})
	return err != nil
}

// assumeTiered is for a topic that may or may not be tiered. It stays readable, and nothing of it is
// uploaded or deleted.
func assumeTiered(t *config.Topic) {
	keepAllRecords(t)
	t.RemoteStorageEnable = true
	t.RemoteLogCopyDisable = true
}

// resumeTiering does what has waited for the registration: leaders may upload now, and tiering may end.
func (m *Manager) resumeTiering() {
	for _, p := range m.all() {
		p.endTieringIfOff()
		p.mu.Lock()
		p.announceLocked()
		p.mu.Unlock()
	}
}

// endTieringIfOff raises the log start to the local start if the topic is no longer tiered. The
// controller allows that only with remote.log.delete.on.disable, but that key may be gone again by
// the time a broker returns. Metadata from before the registration may be older than the log, and
// so proves nothing.
func (p *Partition) endTieringIfOff() {
	p.mu.Lock()
	r := p.role.Load()
	if r.phase != online || r.settings.topic.RemoteStorageEnable || !r.log.WasTiered() || !p.env.registered.Load() {
		p.mu.Unlock()
		return
	}
	before := r.log.LogStart()
	err := r.log.EndTiering()
	start := r.log.LogStart()
	p.appended = true
	p.mu.Unlock()
	if vfs.IsFull(err) {
		r.dir.Full("end tiering", p.id.TopicPartition(), err)
	} else if err != nil {
		r.dir.fail("end tiering", p.id.TopicPartition(), err)
		return
	}
	if start > before {
		p.env.log.Info("raised the log start to the local log start, because the topic is no longer tiered",
			"partition", p.id.TopicPartition().String(), "from", before, "log_start", start)
		p.logStartMoved()
	}
	r.dir.keepLogStarts(func(error) {}) // the directory handles a failure
}

// dropInheritedRetention turns off the retention and compaction that __remote_log_metadata only
// inherits, and reports whether there was any. Apache Kafka creates the topic without
// retention.bytes, and the controller cannot see the defaults in a broker's file.
func dropInheritedRetention(t *config.Topic, overrides map[string]string) bool {
	before := *t
	if _, set := overrides["retention.ms"]; !set {
		t.RetentionMs = -1
	}
	if _, set := overrides["retention.bytes"]; !set {
		t.RetentionBytes = -1
	}
	if _, set := overrides["cleanup.policy"]; !set {
		t.Compact = false
	}
	return t.RetentionMs != before.RetentionMs || t.RetentionBytes != before.RetentionBytes || t.Compact != before.Compact
}
