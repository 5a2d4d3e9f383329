package replica

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/vfs"
	"barnabas/internal/base/workers"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
	"barnabas/internal/storage/logmanager"
)

// progress counts what the start has to open.
type progress struct {
	logs, logsOpen         atomic.Int64
	bytes, bytesScanned    atomic.Int64
	segments, segmentsDone atomic.Int64
}

// Progress is how far the logs of the start are open. Bytes and segments are
// those that recovery has met so far.
type Progress struct {
	Logs, LogsOpen         int64
	Segments, SegmentsDone int64
	Bytes, BytesDone       int64
}

// Progress says how far the start has come.
func (m *Manager) Progress() Progress {
	p := &m.progress
	return Progress{
		Logs: p.logs.Load(), LogsOpen: p.logsOpen.Load(),
		Segments: p.segments.Load(), SegmentsDone: p.segmentsDone.Load(),
		Bytes: p.bytes.Load(), BytesDone: p.bytesScanned.Load(),
	}
}

// Recovered closes when every log that was there at the start is open, or when
// the node stops before.
func (m *Manager) Recovered() <-chan struct{} { return m.recovered }

// openFound gives each folder that was there at the start its meaning, and begins
// to open the logs.
func (m *Manager) openFound(img *image.Image) {
	m.findRestored(img)
	work := make([][]*Partition, len(m.dirs))
	for i, d := range m.dirs {
		work[i] = d.sort(img)
	}
	for i, d := range m.dirs {
		work[i] = append(work[i], d.claimFutures(img)...)
		m.startCheck.await(work[i], img)
		m.progress.logs.Add(int64(len(work[i])))
		d.BeginOpening(len(work[i]))
	}
	if m.env.scheduler != nil {
		m.scheduleOpening(work)
		return
	}
	var opened sync.WaitGroup
	for i, d := range m.dirs {
		d.openAll(work[i], &opened)
		m.loops.Go(d.Background)
	}
	m.loops.Go(m.cleaners.Run)
	begun := m.env.now()
	m.loops.Go(func() {
		opened.Wait()
		close(m.recovered)
		if p := m.Progress(); p.Logs > 0 && !m.stopping() {
			m.env.log.Info("opened the logs found at startup", "logs", p.Logs, "bytes_scanned", p.BytesDone, "took", m.env.now().Sub(begun))
		}
	})
}

// smallLog is the size up to which the recovery of a log is mostly waiting for small reads.
const smallLog = 256 << 10

// openAll begins to open logs: atOnce of those that need no long scan, and of the others as
// many as num.recovery.threads.per.data.dir says.
func (d *Dir) openAll(work []*Partition, opened *sync.WaitGroup) {
	if d.CleanShutdown().Clean {
		opened.Go(func() { d.m.inParallel(len(work), func(i int) { d.openStarted(work[i]) }) })
		return
	}
	scans := make(chan *Partition, len(work))
	opened.Go(func() {
		defer close(scans)
		if len(work) <= atOnce {
			for _, p := range work {
				scans <- p
			}
			return
		}
		d.m.inParallel(len(work), func(i int) {
			if d.m.stopping() {
				return
			}
			// An error is met again, and handled, when the log is opened.
			if small, _ := d.SegmentsWithin(d.Folder(work[i].id.TopicPartition()), smallLog); small {
				d.openStarted(work[i])
			} else {
				scans <- work[i]
			}
		})
	})
	for range min(len(work), max(1, d.m.config().Logs.RecoveryThreadsPerDataDir)) {
		opened.Go(func() {
			for p := range scans {
				d.openStarted(p)
			}
		})
	}
}

// foundTopicID is the outcome of readTopicID.
type foundTopicID struct {
	id    kafka.UUID
	found bool
	err   error
}

// sort finds the partition of each folder. Folders that belong to none are
// renamed or left alone, as Apache does.
func (d *Dir) sort(img *image.Image) (work []*Partition) {
	// After a reboot each file is a read from the disk, so many are read at once.
	folders := d.Found()
	ids := make([]foundTopicID, len(folders))
	d.m.inParallel(len(folders), func(i int) {
		if read := &ids[i]; folders[i].Kind == logdir.Live {
			read.id, read.found, read.err = d.readTopicID(folders[i].TopicPartition, img)
		}
	})
	for i, f := range folders {
		switch f.Kind {
		case logdir.Deleted:
			d.DeleteRetired(f.Name, d.m.newSettings(d.m.config(), "", nil).topic.FileDeleteDelay)
		case logdir.Live:
			p, err := d.claim(f.TopicPartition, ids[i], img)
			if err != nil {
				d.fail("scan directories", f.TopicPartition, err)
				return nil
			}
			if p != nil {
				work = append(work, p)
			}
		}
	}
	return work
}

// claim finds out whose the folder of a live replica is.
func (d *Dir) claim(tp kafka.TopicPartition, read foundTopicID, img *image.Image) (*Partition, error) {
	folder := d.Folder(tp)
	id, ok := read.id, read.found
	if read.err != nil {
		return nil, read.err
	}
	p := d.m.Partition(tp.Topic, tp.Partition)
	if !ok && p != nil {
		// A crash between making the folder and naming its topic leaves an empty
		// one, which is as good as none. The replica is created in it again.
		if empty, err := d.SegmentsWithin(folder, 0); err != nil || empty {
			d.m.moves.Prefer(tp, d.Dir)
			return nil, err
		}
	}
	if ok && (p == nil || p.id.ID != id) {
		if other := img.Topics.Partition(id, tp.Partition); other != nil && slices.Contains(other.Replicas, d.m.env.self) {
			d.m.env.log.Warn("skipped a directory whose topic id belongs to a topic with another name", "dir", d.Path(), "folder", logdir.Name(tp), "topic_id", id.String())
			return nil, nil
		}
	}
	if !ok || p == nil || p.id.ID != id {
		// A partition that the metadata knows was reassigned, not lost with the end of its log.
		if cuts := d.m.opts.MetadataCuts; cuts != "" && img.Topics.Partition(id, tp.Partition) == nil {
			d.m.opts.Fatal(fmt.Errorf("%s holds a replica that the metadata log does not have, and bytes were cut off the end of that log, %s: records of it are lost. "+
				"Put back __cluster_metadata-0 from a copy; or, to go on without the topics that are lost, remove its files *%s and start again", folder, cuts, commitlog.CutSuffix))
			return nil, nil
		}
		name, err := d.Retire(tp, logdir.Stray)
		if err == nil {
			d.m.env.log.Warn("marked a replica as stray: the metadata does not assign it to this node", "dir", d.Path(), "folder", name)
		}
		return nil, err
	}
	if other := d.assignedCopy(p, img); other != nil {
		name, err := d.Retire(tp, logdir.Stray)
		if err == nil {
			d.m.env.log.Warn("marked a second copy of a replica as stray: the copy in the assigned log directory continues it", "dir", d.Path(), "folder", name, "replica_in", other.Path())
		}
		return nil, err
	}
	if r := p.role.Load(); r.dir != nil {
		// Which one is right only an operator can say.
		d.m.opts.Fatal(fmt.Errorf("replica %s is in two log directories, %s and %s", tp, r.dir.Path(), d.Path()))
		return nil, nil
	}
	d.adopt(p)
	if p.isRefused() {
		d.SkipLog()
		return nil, nil
	}
	return p, nil
}

// assignedCopy returns the other log directory that the metadata names for a replica, if the
// replica is there too. checkDuplicates has found that the copy there continues this one.
func (d *Dir) assignedCopy(p *Partition, img *image.Image) *Dir {
	assigned := d.m.assignedDirectory(img.Topics.Partition(p.id.ID, p.id.Partition))
	for _, other := range d.m.dirs {
		if other == d || other.ID() != assigned || !other.Online() {
			continue
		}
		id, ok, err := other.readTopicID(p.id.TopicPartition(), img)
		if err != nil {
			other.fail("scan directories", p.id.TopicPartition(), err)
		} else if ok && id == p.id.ID {
			return other
		}
	}
	return nil
}

// adopt makes d the directory of a partition that has none.
func (d *Dir) adopt(p *Partition) {
	p.mu.Lock()
	r := *p.role.Load()
	r.dir = d
	p.role.Store(&r)
	p.mu.Unlock()
	d.Add(p.stored())
}

// openStarted opens a log of the start, and lets its partition serve. Where there is
// no space for that the partition waits.
func (d *Dir) openStarted(p *Partition) {
	if chans.IsClosed(d.m.stop) {
		return
	}
	defer d.m.startCheck.opened(p)
	if d.Online() && p.beginReopening() {
		err := d.open(p, d.Reopen)
		p.endReopening()
		if err != nil {
			if d.m.startCheck.awaits(p) && d.CleanShutdown().Clean {
				d.m.replicaIncomplete(p, "there is no space to open and check it")
			}
			d.Await(p.stored(), "open", err, func() bool { d.openStarted(p); return false })
			d.m.withdraw(p.id.TopicPartition())
			return
		}
	}
	d.m.progress.logsOpen.Add(1)
	d.Opened()
}

// beginReopening returns false if the replica has been dropped. Its directory name may
// belong to a new replica by now.
func (p *Partition) beginReopening() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.role.Load().phase == stopped || p.isRefused() {
		return false
	}
	p.reopening = make(chan struct{})
	return true
}

func (p *Partition) endReopening() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.reopening)
	p.reopening = nil
}

// reopened returns a channel that is closed when the opening in progress ends, or nil.
func (p *Partition) reopened() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reopening
}

// open opens a partition's log and gives it to the partition. The error is a lack of
// space; any other ends the directory.
func (d *Dir) open(p *Partition, how func(logmanager.LogOptions) (*commitlog.Log, error)) error {
	var last commitlog.Progress
	o := logmanager.LogOptions{Partition: p.id, Config: p.role.Load().settings.log}
	if reg := d.m.image.Load().Topics.Partition(p.id.ID, p.id.Partition); reg != nil {
		o.Replicated, o.Compacted = len(reg.Replicas) > 1, p.role.Load().settings.topic.Compact
	}
	o.WasTiered = p.role.Load().settings.topic.RemoteLogDeleteOnDisable || p.role.Load().settings.topic.RemoteStorageEnable
	o.Incomplete = func(reason string) { d.m.replicaIncomplete(p, reason) }
	o.Restored = d.m.startCheck.isRestored(d)
	o.Opened = func(log *commitlog.Log, r *commitlog.OpenReport) {
		if d.MayBeOldCopy(p.id.TopicPartition(), log.Snapshot()) {
			d.m.startCheck.doubt(p)
		}
		d.m.logOpened(p, log, r)
	}
	o.Progress = func(now commitlog.Progress) {
		c := &d.m.progress
		c.segments.Add(int64(now.Segments - last.Segments))
		c.segmentsDone.Add(int64(now.SegmentsDone - last.SegmentsDone))
		c.bytes.Add(now.Bytes - last.Bytes)
		c.bytesScanned.Add(now.BytesDone - last.BytesDone)
		last = now
	}
	log, err := how(o)
	if vfs.IsFull(err) {
		return err
	}
	if err != nil {
		d.fail("open", p.id.TopicPartition(), err)
		return nil
	}
	if !p.opened(log) {
		log.Abandon()
		if p.role.Load().phase == stopped && !d.m.stopping() {
			d.m.retireFolder(p, d)
		}
	}
	p.endTieringIfOff()
	return nil
}

func (m *Manager) anyOnline() bool { return slices.ContainsFunc(m.dirs, (*Dir).Online) }

func (m *Manager) anyOffline() bool {
	return slices.ContainsFunc(m.dirs, func(d *Dir) bool { return !d.Online() })
}

// newReplica is a replica that has no log yet. If it may have one in a directory
// that is offline, it gets none.
type newReplica struct {
	part     *Partition
	reg      *image.Partition
	mayExist bool
}

// createAll makes the logs of new replicas. They serve when it returns.
func (m *Manager) createAll(replicas []newReplica, img *image.Image) {
	if len(replicas) == 0 {
		return
	}
	lost := 0
	var first string
	for i := range replicas {
		m.awaitPredecessor(replicas[i].part.id.TopicPartition())
		if r := &replicas[i]; !m.choose(r) {
			if lost++; lost == 1 {
				first = r.part.id.TopicPartition().String()
			}
		}
	}
	if lost > 0 {
		m.env.log.Warn("replicas are offline because they may be in an offline log directory", "replicas", lost, "first", first)
	}
	for _, d := range m.dirs {
		d.forgetEarlier(replicas)
	}
	// A few replicas share their syncs. Many would keep the metadata waiting for the disk.
	many := len(replicas) > atOnce
	if many {
		m.onWorkers(busyWorkers(), len(replicas), func(i int) { m.create(replicas[i].part, (*Dir).createDeferred) })
	} else {
		m.inParallel(len(replicas), func(i int) { m.create(replicas[i].part, (*Dir).Create) })
	}
	for _, d := range m.dirs {
		d.SyncNames()
	}
	for _, r := range replicas {
		m.tellDirectory(r.part, r.reg, img)
	}
	if many {
		for _, d := range m.dirs {
			d.writeTopicIDsLater(replicas)
		}
	}
}

// writeTopicIDsLater completes createDeferred for the new replicas of d.
func (d *Dir) writeTopicIDsLater(replicas []newReplica) {
	here := make([]logmanager.Replica, 0, len(replicas))
	for _, r := range replicas {
		if r.part.role.Load().dir == d {
			here = append(here, r.part.storedIn(d))
		}
	}
	d.topicIDs.submit(workers.Func(func() { d.WriteTopicIDs(here...) }))
}

// createDeferred creates a log without a sync. Its partition.metadata follows in the
// background, and in any case before the first append, as in Apache Kafka.
func (d *Dir) createDeferred(o logmanager.LogOptions) (*commitlog.Log, error) {
	o.DeferTopicID = true
	return d.Create(o)
}

// forgetEarlier drops what the checkpoints say of earlier replicas with the names of the new
// ones, with one write for all of them.
func (d *Dir) forgetEarlier(replicas []newReplica) {
	names := make([]kafka.TopicPartition, 0, len(replicas))
	for _, r := range replicas {
		if r.part.role.Load().dir == d {
			names = append(names, r.part.id.TopicPartition())
		}
	}
	if err := d.Forget(names...); err != nil {
		d.fail("checkpoint", kafka.TopicPartition{}, err)
	}
}

// choose chooses the directory of a new replica. It is false if there is none, because
// the replica may lie in one that is offline.
func (m *Manager) choose(n *newReplica) bool {
	// Controllers refuse such names. A log that has one all the same must not lead
	// out of the log directory ("../…").
	if err := kafka.CheckTopicName(n.part.id.Topic); err != nil {
		n.part.leave(offline)
		m.env.log.Error("a replica is offline: its topic's name is not a valid directory name", "partition", n.part.id.TopicPartition().String(), "error", err)
		return true
	}
	d := m.place(m.assignedDirectory(n.reg), m.moves.TakePreferred(n.part.id.TopicPartition()))
	if n.mayExist || d == nil {
		n.part.leave(offline)
		return false
	}
	d.adopt(n.part)
	return true
}

// create makes the folder and the log of a replica that has its directory. Where
// there is no space the partition waits for it.
func (m *Manager) create(p *Partition, how func(*Dir, logmanager.LogOptions) (*commitlog.Log, error)) {
	d := p.role.Load().dir
	if d == nil || p.isRefused() {
		return
	}
	if err := d.open(p, func(o logmanager.LogOptions) (*commitlog.Log, error) { return how(d, o) }); err != nil {
		d.Await(p.stored(), "create", err, func() bool { m.create(p, (*Dir).Create); return true })
		m.withdraw(p.id.TopicPartition())
	}
}

// place chooses the directory of a new replica: the one that the metadata names, or the
// preferred one (nil: none), or else the one with the fewest replicas, if possible one that is not cordoned.
func (m *Manager) place(assigned kafka.UUID, preferred *logmanager.Dir) *Dir {
	var best *Dir
	var least [2]int
	for _, d := range m.dirs {
		if !d.Online() {
			continue
		}
		if d.ID() == assigned {
			return d
		}
		rank := [2]int{0, d.Count()}
		if d.Cordoned() {
			rank[0] = 1
		} else if d.Dir == preferred {
			rank[0] = -1
		}
		if best == nil || slices.Compare(rank[:], least[:]) < 0 {
			best, least = d, rank
		}
	}
	return best
}
