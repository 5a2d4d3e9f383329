package replica

import (
	"path/filepath"
	"slices"

	"barnabas/internal/broker/replica/move"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
	"barnabas/internal/storage/logmanager"
)

// maxFolderName is the longest name of a directory that file systems accept.
const maxFolderName = 255

// openMoves connects package move to this broker. m.cleaners must exist.
func (m *Manager) openMoves() {
	m.moves = move.New(move.Options{
		Config: m.config, Dirs: len(m.dirs), Now: m.env.now, Log: m.env.log, Stop: m.stop, ForgetCleaning: m.cleaners.Forget,
		Hosted: func(tp kafka.TopicPartition) (move.Partition, kafka.ErrorCode) {
			p, code := m.hosted(tp.Topic, tp.Partition)
			if p == nil {
				return nil, code
			}
			return movePartition{m: m, p: p}, code
		},
	})
}

// AlterReplicaLogDir starts or cancels the move of a replica to the log directory at path. See
// move.Mover.Alter.
func (m *Manager) AlterReplicaLogDir(tp kafka.TopicPartition, path string) kafka.ErrorCode {
	if len(tp.Topic) > maxFolderName || len(logdir.Mark(tp, logdir.Future, kafka.UUID{})) > maxFolderName {
		return kafka.ErrInvalidTopicException
	}
	i := slices.IndexFunc(m.dirs, func(d *Dir) bool {
		return path == d.Path() || path == filepath.Clean(d.Path()) || path == d.absolutePath()
	})
	switch {
	case i < 0:
		return kafka.ErrLogDirNotFound
	case !m.dirs[i].Online():
		return kafka.ErrKafkaStorageError
	case m.dirs[i].Cordoned():
		return kafka.ErrInvalidReplicaAssignment
	}
	return m.moves.Alter(tp, m.dirs[i].Dir)
}

// movePartition implements move.Partition.
type movePartition struct {
	m *Manager
	p *Partition
}

func (x movePartition) ID() kafka.TopicIDPartition { return x.p.id }
func (x movePartition) Role() move.Role            { return x.p.role.Load().forMove(x.p.id.Partition) }
func (x movePartition) ReportDirectory()           { x.m.reportDirectory(x.p) }
func (x movePartition) Restore()                   { x.m.restore(x.p) }

func (x movePartition) AssignedTo(d *logmanager.Dir) bool { return x.m.assignedTo(x.p, x.m.dirs.of(d)) }

func (x movePartition) StoredIn(d *logmanager.Dir) logmanager.Replica {
	return x.p.storedIn(x.m.dirs.of(d))
}

func (x movePartition) Swap(target *logmanager.Dir, promote func(move.Role) (*commitlog.Log, error), commit func(move.Role)) (bool, error) {
	p := x.p
	p.mu.Lock()
	r := p.role.Load()
	log, err := promote(r.forMove(p.id.Partition))
	if log == nil || err != nil {
		p.mu.Unlock()
		return false, err
	}
	next := *r
	next.log = log
	next.dir = x.m.dirs.of(target)
	p.role.Store(&next)
	target.Watch(p.stored(), log)
	r.log.Abandon() // its readers find it stale and come back to the new role
	commit(r.forMove(p.id.Partition))
	p.announceLocked()
	// The new log is synced to its end. A flush finds that out and completes what waits for it.
	var e effects
	p.appended = true
	p.wantFlushLocked(log.LogEnd(), &e)
	p.mu.Unlock()
	p.settleNow(e)
	return true, nil
}

func (r *role) forMove(partition int32) move.Role {
	return move.Role{
		Opening: r.phase == opening, Online: r.phase == online, Offline: r.phase == offline,
		Log: r.log, Dir: r.dir.storage(), Config: r.settings.logOf(partition), DeleteDelay: r.settings.topic.FileDeleteDelay,
	}
}
