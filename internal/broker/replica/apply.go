package replica

import (
	"maps"
	"runtime"
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/workers"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// Apply takes in what changed in the metadata: it opens, makes, deletes replicas
// and gives each its role. The first call begins to open what lies in the log
// directories and does not wait for it; partitions that are new are ready when
// Apply returns. Calls come one at a time, in order.
func (m *Manager) Apply(d *image.Delta) {
	if m.halted {
		return
	}
	m.env.lease.observe(d)
	m.observeBrokers(d)
	if m.started && !m.env.registered.Load() {
		m.noteRegistration(m.image.Load()) // its response may have come after that image
	}
	m.image.Store(d.New) // lookups below, and the fetchers that begin, read it there
	if m.started {
		m.applyChanges(d)
	} else {
		m.started = true
		m.applyFirst(d.New)
		m.startScrub()
	}
	m.noteRegistration(d.New)
}

// noteRegistration sets env.registered if an image that has been applied has this process's registration.
func (m *Manager) noteRegistration(applied *image.Image) {
	if own := m.opts.BrokerEpoch(); own != kafka.NoBrokerEpoch {
		if b := applied.Cluster.Broker(m.env.self); b == nil || b.Epoch >= own {
			if !m.env.registered.Swap(true) {
				m.resumeTiering()
				m.env.comparisons.runSoon()
			}
		}
	}
}

// SetConfig gives the node another configuration. The settings of all topics
// follow it. It is called by who calls Apply.
func (m *Manager) SetConfig(c *config.Broker) {
	m.broker.Store(c)
	m.configureFetchers(c)
	m.cleaners.Resettled()
	img := m.image.Load()
	defaults := m.newSettings(c, "", nil)
	m.timedFlush.Store(false)
	for _, name := range m.hostedNames() {
		m.reconfigure(name, m.settingsFor(c, img, name, defaults))
	}
}

func (m *Manager) applyFirst(img *image.Image) {
	m.image.Store(img) // what is looked up below is looked up there
	defaults := m.newSettings(m.config(), "", nil)
	for t := range img.Topics.All() {
		for number, p := range t.All() {
			if slices.Contains(p.Replicas, m.env.self) {
				m.host(t, number, m.settingsFor(m.config(), img, t.Name, defaults))
			}
		}
		m.refuseTiered(t.Name, img)
	}
	if err := m.start.CheckDuplicates(img); err != nil {
		m.halted = true
		m.opts.Fatal(err)
		return
	}
	m.start.Open(img, defaults.topic.FileDeleteDelay)
	if m.env.scheduler == nil {
		for _, d := range m.dirs {
			m.loops.Go(d.Background)
		}
		m.loops.Go(m.cleaners.Run)
	}
	// What has no folder is new here, whatever its age.
	var made []newReplica
	for t := range img.Topics.All() {
		for number, p := range t.All() {
			part := m.Partition(t.Name, number)
			if part == nil || part.isRefused() {
				continue
			}
			part.follow(part.registrationIn(img, p))
			if part.role.Load().dir == nil {
				made = append(made, newReplica{part: part, reg: p, mayExist: m.start.Missing(part.id, p)})
			} else {
				m.tellDirectory(part, p, img)
			}
		}
	}
	m.createAll(made, img)
	m.start.Applied()
}

// applyChanges looks at what the delta names and at nothing else.
func (m *Manager) applyChanges(d *image.Delta) {
	defaults := m.newSettings(m.config(), "", nil)
	var made []newReplica
	var changed []change
	renamed := map[*Dir]bool{}
	for c := range d.Partitions() {
		here := c.New != nil && slices.Contains(c.New.Replicas, m.env.self)
		part := m.Partition(c.Topic.Name, c.Number)
		if part != nil && part.id.ID != c.Topic.ID {
			part = nil // of a topic that had the name before
		}
		switch {
		case here && part == nil:
			part = m.host(c.Topic, c.Number, m.settingsFor(m.config(), d.New, c.Topic.Name, defaults))
			part.follow(part.registrationIn(d.New, c.New))
			made = append(made, newReplica{part: part, reg: c.New})
		case here:
			changed = append(changed, change{part, part.registrationIn(d.New, c.New)})
			m.directoryAssigned(part, c.Old, c.New, d.New)
		case part != nil:
			m.judgeRemoval(part, c.Old, c.New, d.New)
			renamed[m.drop(part)] = true
		}
	}
	for _, dir := range m.dirs {
		if renamed[dir] {
			dir.SyncNames()
		}
	}
	for _, r := range d.Configs {
		if r.Type == image.TopicResource {
			m.refuseTiered(r.Name, d.New) // before a role of the same delta is taken
		}
	}
	for _, r := range made {
		if !r.part.isRefused() {
			m.refuseTiered(r.part.id.Topic, d.New)
		}
	}
	m.createAll(slices.DeleteFunc(made, func(r newReplica) bool { return r.part.isRefused() }), d.New)
	m.closeToReaders(d, defaults)
	m.inParallel(len(changed), func(i int) { changed[i].part.follow(changed[i].to) })
	for _, r := range d.Configs {
		if r.Type == image.TopicResource && m.hosts(r.Name) {
			m.reconfigure(r.Name, m.settingsFor(m.config(), d.New, r.Name, defaults))
		}
	}
}

// change is a replica and what it is to be.
type change struct {
	part *Partition
	to   registration
}

// atOnce is how many partitions of a large change are worked on at once. Each
// writes and syncs small files; a file system does many of these in the time of
// one.
const atOnce = 32

// busyWorkers is atOnce for work that rarely waits for the disk. More threads than processors
// only contend for the kernel's lock on the log directory.
func busyWorkers() int { return min(atOnce, runtime.GOMAXPROCS(0)) }

func (m *Manager) inParallel(n int, do func(i int)) { m.onWorkers(atOnce, n, do) }

func (m *Manager) onWorkers(limit, n int, do func(i int)) {
	if n <= 1 || m.env.scheduler != nil {
		for i := range n {
			do(i)
		}
		return
	}
	workers.Each(n, limit, do)
}

func registrationFrom(p *image.Partition) registration {
	return registration{
		leader: p.Leader,
		Registration: isr.Registration{
			Replicas: p.Replicas, ISR: p.ISR, LeaderEpoch: p.LeaderEpoch,
			PartitionEpoch: p.PartitionEpoch, Recovery: p.RecoveryState,
		},
	}
}

// settingsFor are the settings of a topic. Topics on which nothing is set share
// the defaults.
func (m *Manager) settingsFor(c *config.Broker, img *image.Image, topic string, defaults *settings) *settings {
	set := img.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: topic})
	if immut.Len(set) == 0 {
		return defaults
	}
	overrides := maps.Collect(immut.All(set))
	for _, w := range m.told.New(append(config.TopicWithoutEffect(overrides), unknownTopicKeys(overrides)...)) {
		m.env.log.Warn("a topic setting has no effect in this release", "key", w.Key, "reason", w.Text, "first_topic", topic)
	}
	s := m.newSettings(c, topic, overrides)
	if t := img.Topics.ByName(topic); t != nil {
		s.importEnds = importEnds(t.ID, overrides)
	}
	return s
}

func (m *Manager) newSettings(c *config.Broker, topic string, overrides map[string]string) *settings {
	t, err := c.Topic(overrides)
	if err != nil {
		m.env.log.Error("part of a topic's configuration is invalid and is ignored", "topic", topic, "error", err)
		if key := invalidRetentionKey(c, overrides); key != "" {
			keepAllRecords(&t)
			m.env.log.Error("retention and compaction of a topic are paused until its configuration is corrected with barnabas configs --alter", "topic", topic, "key", key)
		}
	}
	if err != nil && isUnreadable(c, overrides, remoteStorageKey) {
		assumeTiered(&t)
		m.env.log.Error("uploads and retention of a topic are paused until its configuration is corrected with barnabas configs --alter", "topic", topic, "key", remoteStorageKey)
	}
	if t.RestoreInProgress {
		applyRestoreSettings(&t)
	}
	if kafka.IsInternalTopic(topic) || topic == remotelog.MetadataTopic {
		t.RemoteStorageEnable = false
	}
	if topic == remotelog.MetadataTopic && c.Tiering.Enable && dropInheritedRetention(&t, overrides) {
		m.env.log.Warn("this broker's default retention and compaction do not apply to the metadata of remote segments", "topic", topic)
	}
	s := newSettings(t, &c.Producers)
	if _, timed := s.flushInterval(); timed {
		m.timedFlush.Store(true)
	}
	return s
}

func (m *Manager) hosts(topic string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.topics[topic] != nil
}

func (m *Manager) hostedNames() []string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Keys(m.topics))
}

func (m *Manager) reconfigure(topic string, s *settings) {
	m.mu.Lock()
	t := m.topics[topic]
	t.settings = s
	partitions := slices.Clone(t.partitions)
	m.mu.Unlock()
	for _, p := range partitions {
		if p != nil {
			p.configure(s)
			p.endTieringIfOff()
		}
	}
}

// host puts a partition into the table, with no log yet.
func (m *Manager) host(topic *image.Topic, number int32, s *settings) *Partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.topics[topic.Name]
	if t == nil || t.id != topic.ID {
		t = &hostedTopic{id: topic.ID, settings: s, partitions: make([]*Partition, 0, topic.Len())}
		m.topics[topic.Name] = t
	}
	for int(number) >= len(t.partitions) {
		t.partitions = append(t.partitions, nil)
	}
	m.seq++
	p := &Partition{
		id:  kafka.TopicIDPartition{ID: topic.ID, Topic: topic.Name, Partition: number},
		env: m.env, seq: m.seq, traffic: &t.traffic,
	}
	p.role.Store(&role{phase: opening, settings: t.settings, leaderID: kafka.NoBroker, leaderEpoch: kafka.NoLeaderEpoch, code: kafka.ErrNotLeaderOrFollower})
	p.wanted.PartitionEpoch, p.wanted.LeaderEpoch = -1, kafka.NoLeaderEpoch
	t.partitions[number] = p
	t.count++
	return p
}

// unhost takes a partition out of the table.
func (m *Manager) unhost(p *Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.topics[p.id.Topic]
	if t == nil || t.id != p.id.ID || t.partitions[p.id.Partition] != p {
		return
	}
	t.partitions[p.id.Partition] = nil
	if t.count--; t.count == 0 {
		delete(m.topics, p.id.Topic)
	}
}

// drop ends a replica and has its folder deleted after a while. It returns the log directory
// whose names the caller has to sync, or nil.
func (m *Manager) drop(p *Partition) (unsynced *Dir) {
	m.unhost(p)
	m.moves.Cancel(movePartition{m: m, p: p})
	m.withdrawals.remove(p)
	d := p.role.Load().dir
	log := p.leave(stopped)
	if d == nil {
		return nil
	}
	if p.isRefused() {
		defer d.Opened() // ends SkipLog
	}
	d.Remove(p.stored())
	m.cleaners.Forget(p.stored())
	p.awaitFlush()
	if log == nil {
		d.StopWaiting(p.stored())
		if p.reopened() != nil {
			m.droppedEarly[p.id.TopicPartition()] = p // the goroutine that opens it retires it
		} else {
			d.retireUnmade(p)
		}
		return nil
	}
	p.mu.Lock()
	log.Abandon()
	p.mu.Unlock()
	if d.retireAsStray(p) {
		return nil
	}
	d.DeleteFolderUnsynced(p.id.TopicPartition(), p.role.Load().settings.topic.FileDeleteDelay)
	return d
}
