package logmanager

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/clock"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// Options describe a log directory and what it needs from its owner. The owner holds
// the directory's lock, and the directory is formatted.
type Options struct {
	Path string
	ID   kafka.UUID
	Logs *commitlog.Env // the file system, with the directory's own gate
	// Failed says that the directory cannot be used, as was logged: it is offline from
	// the start.
	Failed bool

	Config func() *config.Broker
	Now    func() time.Time
	Steps  *clock.Steps      // of Now; nil trusts it
	NewID  func() kafka.UUID // a random id, for the names of retired directories
	Log    *slog.Logger
	// TimedFlush says whether any topic has flush.ms.
	TimedFlush func() bool
	// EverySecond is the owner's chore. An error is one of the disk.
	EverySecond func(now time.Time) error
	// Covered returns the offset up to which remote segments of the replica's own history hold the
	// records of a snapshot, from its local start on. It does no I/O. It is nil without tiered storage.
	Covered func(Replica, *commitlog.Snapshot) kafka.Offset
	// GiveUpTail empties a log at its high watermark, if the partition does not depend on that replica.
	// It is called without locks, and may be nil. See Dir.giveUpTail.
	GiveUpTail func(Replica, *commitlog.Snapshot) (done bool)
	// Go runs a write of checkpoints off the caller's goroutine.
	Go func(func())
	// Sequential makes Close work on the caller's goroutine, for simulations.
	Sequential bool
	// Stop is closed when the node stops.
	Stop <-chan struct{}
	// OnFailure is called once, after the replicas have been abandoned.
	OnFailure func(error)
}

// Dir is one log directory.
type Dir struct {
	path   string
	id     kafka.UUID
	fs     vfs.FS
	config func() *config.Broker
	now    func() time.Time
	log    *slog.Logger
	opts   Options
	clean  logdir.CleanShutdown // how the last node left it
	found  []logdir.Folder      // at the start
	chores []chore              // owned by the caller of RunChores
	begun  time.Time            // of the first RunChores; owned by its caller

	stopReserve int64 // the most that stopReserveFile holds; owned by the callers of Read, RunChores and Close in turn

	// What retention has done since the start, when it looks next, and when the
	// next segment is due by its age (timestamps; 0: never).
	deletedSegments, deletedBytes atomic.Int64
	nextCheck, nextDue            atomic.Int64

	retained atomic.Bool // retention has run, so log.initial.task.delay.ms is over

	fullLogged  atomic.Int64 // when a lack of space was last logged, in ms
	lastRefusal atomic.Int64 // when a write last found no space, in ms
	short       atomic.Bool  // see ShortOfSpace

	failed atomic.Bool
	unkept atomic.Bool // a stop could not write all for lack of space

	mu     sync.Mutex
	agenda agenda                   // the replicas; guarded by mu
	states map[Replica]replicaState // those that are not zero; guarded by mu
	// swept has the checkpoints that are known to have no entries of replicas that have left.
	// Guarded by mu.
	swept     map[logdir.Checkpoint]bool
	unopened  int        // logs of the start that are not open yet; guarded by mu
	deletions []deletion // guarded by mu
	renamed   []deletion // they wait for SyncNames; guarded by mu
	// startWaits are told when the log starts have been written; one task does
	// that as long as keepingStarts. Guarded by mu.
	startWaits    []func(error)
	keepingStarts bool
	// waiting are replicas that have no log for lack of space; atWork is the one of
	// them that is being tried, until workDone closes. Guarded by mu.
	waiting  []waiting
	atWork   Replica
	workDone chan struct{}

	cleaned      offsetMap // the first dirty offsets; guarded by mu
	cleanedMoved bool      // cleaned is not what its file says; guarded by mu

	// checkpointMu keeps two from collecting offsets for a checkpoint. It is held across
	// the write, and only background goroutines take it.
	checkpointMu sync.Mutex
	// logsClosed says that logs are being closed, which then write the last
	// checkpoint of log starts; guarded by checkpointMu.
	logsClosed bool

	files     checkpointFiles
	committed committedBatches
	summaries summaries
	kept      keptFiles
	strays    strays

	joinWarnings joinWarnings
}

// replicaState is what a directory keeps for each of its replicas.
type replicaState struct {
	// truncations invalidates work that was planned on a longer log.
	truncations uint64
	// startDue is the log start of a removal whose names are not durable yet, 0 for none.
	startDue         kafka.Offset
	retentionFailure *failure
	// refetchedFrom is 1 more than the offset at which the replica last gave up its tail, or 0.
	refetchedFrom kafka.Offset
	// moving says that a Future copies the log; truncatedTo is the lowest log end of the
	// truncations that it has not seen yet.
	moving      bool
	truncatedTo kafka.Offset
}

// New returns a directory that has not been read yet.
func New(o Options) *Dir {
	d := &Dir{
		path: o.Path, id: o.ID, fs: o.Logs.FS, config: o.Config, now: o.Now, log: o.Log, opts: o,
		agenda: newAgenda(), states: map[Replica]replicaState{}, swept: map[logdir.Checkpoint]bool{}, cleaned: offsetMap{},
		clean: logdir.CleanShutdown{BrokerEpoch: kafka.NoBrokerEpoch},
	}
	d.files = checkpointFiles{fs: d.fs, path: d.path, written: map[logdir.Checkpoint]logdir.Entries{}, sizes: map[logdir.Checkpoint]int64{}}
	d.failed.Store(o.Failed)
	return d
}

// deletion is a folder, or files of a log, to be removed.
type deletion struct {
	folder string // "" if it is files
	files  commitlog.Garbage
	at     time.Time
}

// Path is where the directory lies.
func (d *Dir) Path() string { return d.path }

// ID is the directory's id in the metadata.
func (d *Dir) ID() kafka.UUID { return d.id }

// Online says whether the directory works.
func (d *Dir) Online() bool { return !d.failed.Load() }

// FS is the directory's file system.
func (d *Dir) FS() vfs.FS { return d.fs }

// CleanShutdown says how the last node left the directory.
func (d *Dir) CleanShutdown() logdir.CleanShutdown { return d.clean }

// Folder is the path of a replica's directory.
func (d *Dir) Folder(tp kafka.TopicPartition) string { return filepath.Join(d.path, logdir.Name(tp)) }

// Cordoned says whether the directory takes no new replicas by its own choice.
func (d *Dir) Cordoned() bool {
	return slices.ContainsFunc(d.config().Node.CordonedLogDirs, func(c string) bool { return c == "*" || filepath.Clean(c) == filepath.Clean(d.path) })
}

func (d *Dir) stopping() bool {
	return chans.IsClosed(d.opts.Stop)
}

// FailUnread takes a directory offline that Read could not read. It does not call
// OnFailure: the node has not registered the directory yet.
func (d *Dir) FailUnread(err error) {
	d.failed.Store(true)
	d.tellFailed("read it", kafka.TopicPartition{}, err)
	d.found = nil
	d.clean = logdir.CleanShutdown{BrokerEpoch: kafka.NoBrokerEpoch}
}

// Found lists the replica directories that Read found, until BeginOpening.
func (d *Dir) Found() []logdir.Folder { return d.found }

// Read reads what the last node left: folders, checkpoints and the mark of a
// clean shutdown, which is removed.
func (d *Dir) Read() (err error) {
	if err := logdir.CreateCheckpoints(d.fs, d.path); err != nil && !vfs.IsFull(err) {
		return err
	}
	if d.found, err = logdir.Scan(d.fs, d.path); err != nil {
		return err
	}
	d.findStrays()
	if err := d.findKept(); err != nil {
		return err
	}
	if err := d.takeBackStopReserve(); err != nil {
		return err
	}
	for _, c := range logdir.Checkpoints() {
		offsets, err := d.readCheckpoint(c)
		if err != nil {
			return err
		}
		d.files.written[c] = logdir.SortedEntries(offsets)
	}
	summaries, err := d.readCommitted()
	if err != nil {
		return err
	}
	d.cleaned = d.files.written[logdir.CleanerOffsets].Map()
	d.clean, err = logdir.TakeCleanShutdown(d.fs, d.path)
	d.adoptSummaries(summaries)
	if err != nil || d.clean.Clean || len(d.found) == 0 {
		return err
	}
	// A process that was killed may have made directories whose names are not durable yet.
	return d.fs.SyncDir(d.path)
}

// readCheckpoint gives no offsets where the file makes no sense: recovery then
// scans more, and a leader's high watermark comes back by itself.
func (d *Dir) readCheckpoint(c logdir.Checkpoint) (map[kafka.TopicPartition]kafka.Offset, error) {
	offsets, err := logdir.ReadCheckpoint(d.fs, d.path, c)
	if errors.As(err, new(*logdir.CheckpointError)) {
		d.log.Warn("a checkpoint file is invalid and is treated as empty", "dir", d.path, "file", string(c), "error", err)
		return nil, nil
	}
	return offsets, err
}

// Add makes the directory maintain a replica.
func (d *Dir) Add(p Replica) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.agenda.add(p)
	delete(d.states, p)
}

// Remove ends that, and drops the replica's cleaner offset, so that another one of its
// name begins anew.
func (d *Dir) Remove(p Replica) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.agenda.remove(p)
	delete(d.states, p)
	clear(d.swept)
	if _, ok := d.cleaned[p.TopicPartition()]; ok {
		delete(d.cleaned, p.TopicPartition())
		d.cleanedMoved = true
	}
}

// List returns all replicas, in order. Periodic work uses Due instead.
func (d *Dir) List() []Replica {
	d.mu.Lock()
	all := slices.Clone(d.agenda.replicas)
	d.mu.Unlock()
	all = slices.DeleteFunc(all, func(p Replica) bool { return p == nil })
	sorting.SortFunc(all, byPartition)
	return all
}

func (d *Dir) state(p Replica) replicaState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.states[p]
}

// update changes the state of a replica that is still in the directory.
func (d *Dir) update(p Replica, change func(*replicaState)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.agenda.has(p) {
		return
	}
	s := d.states[p]
	change(&s)
	if s == (replicaState{}) {
		delete(d.states, p)
	} else {
		d.states[p] = s
	}
}

// Count is the number of replicas.
func (d *Dir) Count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.agenda.replicas) - len(d.agenda.free)
}

// Fail takes the directory out of service after an error of the disk: whatever
// was on its way there can no longer be trusted to arrive. It is called without
// locks; the first call counts.
func (d *Dir) Fail(doing string, tp kafka.TopicPartition, err error) {
	if d.failed.Swap(true) {
		return
	}
	d.tellFailed(doing, tp, err)
	for _, p := range d.List() {
		p.Abandon()
	}
	d.opts.OnFailure(err)
}

func (d *Dir) tellFailed(doing string, tp kafka.TopicPartition, err error) {
	about := []any{"dir", d.path, "while", doing, "error", err}
	if tp.Topic != "" {
		about = append(about, "partition", tp.String())
	}
	d.log.Error("a log directory has failed and is offline until the next start", about...)
}

// Retire renames a replica's folder, which is to be deleted or kept as a stray,
// and gives its new name.
func (d *Dir) Retire(tp kafka.TopicPartition, kind logdir.Kind) (name string, err error) {
	return d.retireNamed(tp, logdir.Name(tp), kind)
}

func (d *Dir) retireNamed(tp kafka.TopicPartition, folder string, kind logdir.Kind) (name string, err error) {
	name = logdir.Mark(tp, kind, d.opts.NewID())
	if err := d.fs.Rename(filepath.Join(d.path, folder), filepath.Join(d.path, name)); err != nil {
		return "", err
	}
	if kind == logdir.Stray {
		d.addStray(name)
	}
	return name, d.fs.SyncDir(d.path)
}

// DeleteFolder renames a replica's folder and has it removed after a delay. Where there is no
// space for the new name it is removed at once.
func (d *Dir) DeleteFolder(tp kafka.TopicPartition, delay time.Duration) {
	if err := d.deleteNamed(tp, logdir.Name(tp), delay); err != nil {
		d.Fail("delete", tp, err)
	}
}

// DeleteFolderUnsynced is DeleteFolder for one of many replicas. The new name becomes durable
// with the next SyncNames, and nothing is removed before that.
func (d *Dir) DeleteFolderUnsynced(tp kafka.TopicPartition, delay time.Duration) {
	name := logdir.Mark(tp, logdir.Deleted, d.opts.NewID())
	switch err := d.fs.Rename(d.Folder(tp), filepath.Join(d.path, name)); {
	case vfs.IsFull(err):
		d.DeleteFolder(tp, delay)
	case err != nil:
		d.Fail("delete", tp, err)
	default:
		d.mu.Lock()
		defer d.mu.Unlock()
		d.renamed = append(d.renamed, deletion{folder: name, at: d.now().Add(delay)})
	}
}

// SyncNames makes the names of the replicas' directories durable.
func (d *Dir) SyncNames() {
	d.mu.Lock()
	renamed := d.renamed
	d.renamed = nil
	d.mu.Unlock()
	if !d.Online() {
		return
	}
	if err := d.fs.SyncDir(d.path); err != nil {
		d.Fail("sync the directory", kafka.TopicPartition{}, err)
		return
	}
	d.deleteLater(renamed...)
}

func (d *Dir) deleteNamed(tp kafka.TopicPartition, folder string, delay time.Duration) error {
	name, err := d.retireNamed(tp, folder, logdir.Deleted)
	if vfs.IsFull(err) {
		if err := d.removeNow(deletion{folder: folder}); err != nil {
			return err
		}
		return d.fs.SyncDir(d.path)
	}
	if err != nil {
		return err
	}
	d.DeleteRetired(name, delay)
	d.log.Debug("a replica is to be deleted", "partition", tp.String(), "folder", name, "in", delay)
	return nil
}

// DeleteRetired removes a directory that already has its -delete name after a delay.
func (d *Dir) DeleteRetired(name string, delay time.Duration) {
	d.deleteLater(deletion{folder: name, at: d.now().Add(delay)})
}

// DeleteFiles removes the files of segments that have left a log after a delay.
func (d *Dir) DeleteFiles(g commitlog.Garbage, delay time.Duration) {
	if len(g.Files) > 0 {
		d.deleteLater(deletion{files: g, at: d.now().Add(delay)})
	}
}

// deleteLater lets something be removed when its time has come.
func (d *Dir) deleteLater(x ...deletion) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deletions = append(d.deletions, x...)
}

// removeDue removes the folders and files whose time has come, and all if space is short.
func (d *Dir) removeDue(now time.Time) error {
	d.mu.Lock()
	var due []deletion
	rest := d.deletions[:0]
	for _, x := range d.deletions {
		if x.at.After(now) && !d.ShortOfSpace() {
			rest = append(rest, x)
		} else {
			due = append(due, x)
		}
	}
	clear(d.deletions[len(rest):])
	d.deletions = rest
	d.mu.Unlock()
	for i, x := range due {
		if err := d.removeNow(x); err != nil {
			d.deleteLater(due[i:]...)
			return err
		}
	}
	return nil
}

func (d *Dir) removeNow(x deletion) error {
	if x.folder == "" {
		if err := x.files.Remove(d.fs); err != nil {
			return fmt.Errorf("remove files of deleted segments: %w", err)
		}
		return nil
	}
	if err := logdir.RemoveReplica(d.fs, filepath.Join(d.path, x.folder)); err != nil {
		return fmt.Errorf("remove %s: %w", x.folder, err)
	}
	d.log.Info("deleted a replica's directory", "dir", d.path, "folder", x.folder)
	return nil
}
