package metalog

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// maxTornBytes is how much may follow zeroed sectors that still count as a torn write. A disk can store
// the sectors of one write in any order, so a power cut can leave zeros before intact batches, but only
// near the end of the log. Zeros with 4 KiB after them are cut off as never synced. Zeros with 5 MiB of
// batches after them are damage to records that the node may have acknowledged.
const maxTornBytes = 1 << 20

// salvage is what Open finds in the files before recovery of the log, which would truncate
// at the first bad batch, changes them.
type salvage struct {
	l        *Log
	segments []segmentFile
	emptying bool // a crash may have interrupted the removal of all segments
	extent   extent
	scan     logScan
	voters   history // from whatever is readable

	base         SnapshotID // the latest intact snapshot
	badSnapshots []SnapshotID
	snapshotFlaw error
}

// salvage deals with damage to the log and the snapshots. Damage is dropped where the other of
// the two has the same records. Otherwise a node with peers sets the records aside and fetches
// them again, and a node without peers changes nothing and does not start.
func (l *Log) salvage(election storedElection) error {
	epoch := election.state.Epoch
	s := &salvage{l: l, voters: history{static: l.opts.StaticVoters}}
	if err := errors.Join(s.listSegments(), s.findBase()); err != nil {
		return err
	}
	if s.installInterrupted() {
		return nil // matchSnapshots completes it
	}
	s.scan = logScan{fsys: l.opts.FS, dir: l.dir, visit: func(_ place, b record.Batch) {
		_ = s.voters.learnBatch(b) // learn reports the error
	}}
	for _, seg := range s.segments {
		if err := s.scan.segment(seg); err != nil {
			return err
		}
	}
	entries, valid, err := l.readEpochFile()
	if err != nil {
		return err
	}
	if len(s.scan.flaws) == 0 {
		s.scan.checkLoneEpochs(entries, epoch)
	}
	s.checkEnd(max(epoch, election.sealedEpoch))
	if err := s.checkSealedEpoch(election.sealedEpoch); err != nil {
		return err
	}
	if len(s.scan.flaws) == 0 && (!valid || !s.scan.agrees(entries)) {
		if err := l.rebuildEpochFile(&s.scan); err != nil {
			return err
		}
	}
	if len(s.segments) == 0 && (epoch >= 0 || election.invalid != nil) && !l.voter.recovery.Restricted() && !l.opts.BrokerOnly {
		if err := s.judgeMissingSegments(); err != nil {
			return err
		}
	}
	return s.resolve(epoch)
}

// judgeMissingSegments handles a controller that has run before and has no segments. Recovery of
// the log removes deleted segments and creates an empty one, so the loss is recorded durably first.
func (s *salvage) judgeMissingSegments() error {
	l := s.l
	switch {
	case s.emptying:
		return vfs.WriteFileAtomic(l.opts.FS, segmentPath(l.dir, s.base.EndOffset, ".log"), nil)
	case !s.hasPeers():
		// The lost records may also have added other voters.
		return errors.New("its segments are missing, and no other node is known to have a copy, so nothing was changed; restore the directory from a backup, " +
			"or name the other voters in controller.quorum.bootstrap.servers, or give up all metadata after the latest snapshot: remove " + electionFileName + ". " + changeACopy)
	}
	l.voter.forgetState("the metadata log is missing")
	return l.voter.writeRecovery()
}

func (s *salvage) listSegments() error {
	entries, err := s.l.opts.FS.ReadDir(s.l.dir)
	if err != nil {
		return err
	}
	s.extent = findExtent(entries)
	for _, e := range entries {
		s.emptying = s.emptying || strings.HasSuffix(e.Name, ".log.deleted")
	}
	s.segments, err = findSegments(s.l.opts.FS, s.l.dir, entries)
	return err
}

// findBase reads snapshots, the latest first, until one is intact. Of the one that formatting
// wrote only the voters count.
func (s *salvage) findBase() error {
	for _, id := range slices.Backward(s.l.snapshots.ids) {
		err := s.l.snapshots.withSnapshot(id, func(r *SnapshotReader) error {
			if len(s.voters.voters) == 0 {
				_ = s.voters.learnSnapshot(r) // learn reports the error
			}
			return r.skim(nil)
		})
		switch {
		case err != nil && !errors.Is(err, ErrBadSnapshot):
			return err
		case err == nil:
			s.base = id
			return nil
		case id == bootstrapID():
			s.l.opts.Logger.Warn("the snapshot that formatting wrote is damaged; only an empty metadata log needs it", "error", err)
			return nil
		}
		s.badSnapshots = append(s.badSnapshots, id)
		s.snapshotFlaw = err
	}
	return nil
}

// peers are the addresses of the other voters.
func (s *salvage) peers() (addresses []string) {
	set, _ := s.voters.voterSet()
	for _, v := range set.Without(s.l.opts.NodeID) {
		if e, ok := raft.FindEndpoint(v.Endpoints, s.l.opts.ListenerName); ok {
			addresses = append(addresses, e.Address())
		}
	}
	return addresses
}

func (s *salvage) hasPeers() bool {
	return s.l.opts.BrokerOnly || len(s.peers()) > 0 || (s.l.opts.Clustered != nil && s.l.opts.Clustered())
}

// covered reports whether the intact snapshot has all records of a flaw.
func (s *salvage) covered(f flaw) bool {
	if f.resume.offset != kafka.NoOffset {
		return f.resume.offset <= s.base.EndOffset
	}
	// The flaw reaches the end of the log. A snapshot never ends inside a batch, so it is
	// enough that there is only one.
	last := s.segments[len(s.segments)-1]
	if f.offset >= s.base.EndOffset || f.segment != last.base || s.extent.end > s.base.EndOffset {
		return false
	}
	head, _, err := readFileRange(s.l.opts.FS, segmentPath(s.l.dir, last.base, ".log"), f.pos, record.HeaderSize)
	h, invalid := record.ParseHeader(head)
	return err == nil && invalid == nil && f.pos+int64(h.Size) == last.size
}

// lostDurable reports whether a flaw may have taken records that were synced, rather than
// the end of a write that a power cut interrupted.
func (s *salvage) lostDurable(f flaw) bool {
	if f.kind != torn || f.offset < max(s.base.EndOffset, s.extent.end) {
		return true
	}
	following := -f.pos
	for _, seg := range s.segments {
		if seg.base >= f.segment {
			following += seg.size
		}
	}
	return f.resume.offset != kafka.NoOffset && following > maxTornBytes
}

func (s *salvage) resolve(epoch kafka.LeaderEpoch) error {
	flaws := s.scan.flaws
	n := 0
	for n < len(flaws) && s.covered(flaws[n]) {
		n++
	}
	var lost *flaw
	for i := n; i < len(flaws) && lost == nil; i++ {
		if s.lostDurable(flaws[i]) {
			lost = &flaws[i]
		} else if flaws[i].kind == torn {
			break // recovery of the log ends it here
		}
	}
	start := s.base.EndOffset
	if len(s.segments) > 0 {
		start = s.segments[0].base
	}
	switch {
	case len(s.badSnapshots) > 0 && (start > s.base.EndOffset || lost != nil || s.scan.end.Offset < s.badSnapshots[0].EndOffset):
		return s.refetch(s.snapshotFlaw, lost, epoch)
	case start > s.base.EndOffset:
		return s.refetch(fmt.Errorf("it starts at offset %d, but no snapshot reaches that far: the earlier records are lost", start), nil, epoch)
	case lost != nil:
		cause := fmt.Errorf("%s is damaged at position %d, offset %d: %s", segmentPath(s.l.dir, lost.segment, ".log"), lost.pos, lost.offset, lost.reason)
		if lost.kind == hole {
			cause = errors.New(lost.reason)
		}
		if err := s.refetch(cause, lost, epoch); err != nil || len(s.segments) == 0 {
			return err
		}
	}
	for _, id := range s.badSnapshots {
		if err := s.l.opts.FS.Remove(s.l.snapshots.path(id)); err != nil {
			return err
		}
		s.l.opts.repaired(KindSnapshot, s.l.snapshots.path(id), "removed; the log has its records")
	}
	s.l.snapshots.ids = s.l.snapshots.ids[:len(s.l.snapshots.ids)-len(s.badSnapshots)]
	if n == 0 {
		return nil
	}
	return s.dropCovered(flaws[0], flaws[n-1])
}

// refetch sets aside what cannot be used, so that replication brings it again. It first makes
// the node remember where its log ended (R9 of package raft).
func (s *salvage) refetch(cause error, lost *flaw, epoch kafka.LeaderEpoch) error {
	l := s.l
	if !s.hasPeers() {
		return s.refuse(cause, lost)
	}
	l.voter.recovery.Floor = s.floor(epoch)
	l.voter.recovery.Cause = cause.Error()
	l.voter.recovery.Peers = slices.Compact(append(l.voter.recovery.Peers, s.peers()...))
	if err := l.voter.writeRecovery(); err != nil {
		return err
	}
	if err := removeIfThere(l.opts.FS, l.epochFilePath()); err != nil {
		return err
	}
	keep := 0
	if lost != nil && lost.offset > s.base.EndOffset && s.segments[0].base <= s.base.EndOffset && len(s.badSnapshots) == 0 {
		keep = 1 + slices.IndexFunc(s.segments, func(seg segmentFile) bool { return seg.base == lost.segment })
		if lost.segment > lost.offset {
			keep-- // the segment follows a hole
		}
	}
	for _, seg := range slices.Backward(s.segments[keep:]) {
		if err := s.setAside(segmentPath(l.dir, seg.base, ".log")); err != nil {
			return err
		}
	}
	for _, id := range s.badSnapshots {
		if err := s.setAside(l.snapshots.path(id)); err != nil {
			return err
		}
	}
	l.snapshots.ids = l.snapshots.ids[:len(l.snapshots.ids)-len(s.badSnapshots)]
	s.segments = s.segments[:keep]
	s.badSnapshots = nil
	if err := l.opts.FS.SyncDir(l.dir); err != nil || keep == 0 {
		return err
	}
	if last := &s.segments[keep-1]; last.base == lost.segment && last.size > lost.pos {
		return s.setTailAside(last, lost.pos)
	}
	return nil
}

// floor is where the log may have ended before the damage. If that is unknown, it is above every
// log of the epoch.
func (s *salvage) floor(epoch kafka.LeaderEpoch) raft.Position {
	ends := []raft.Position{s.scan.end, s.l.voter.recovery.Floor, s.base.position(), {Offset: 1}}
	for _, id := range s.badSnapshots {
		ends = append(ends, id.position())
	}
	floor := slices.MaxFunc(ends, raft.Position.Compare)
	if floor.Offset < s.extent.end || (s.scan.openEnded() && s.lostDurable(s.scan.flaws[len(s.scan.flaws)-1])) {
		return raft.Position{Offset: math.MaxInt64, Epoch: max(epoch, floor.Epoch)}
	}
	return floor
}

// restoreAdvice is what an operator can always do about a damaged only copy.
const restoreAdvice = "No other node has a copy, so nothing was changed; put back the missing or damaged files, or empty the directory and restore it from a backup"

// changeACopy ends each advice to change files of the log, so that a mistake can be undone.
const changeACopy = "Change only a copy of " + DirName + ", and install that with 'barnabas storage put-back', which keeps the original"

// refuse explains the choices of an operator whose only copy is damaged.
func (s *salvage) refuse(cause error, lost *flaw) error {
	switch {
	case lost == nil || len(s.badSnapshots) > 0:
		return fmt.Errorf("%w. %s. %s", cause, restoreAdvice, changeACopy)
	case lost.offset < s.base.EndOffset:
		return fmt.Errorf("%w. %s, or give up all metadata after snapshot %s: remove the *.log files and %s. %s", cause, restoreAdvice, s.base, electionFileName, changeACopy)
	}
	var steps []string
	if lost.kind != hole || lost.resume.pos > 0 {
		steps = append(steps, fmt.Sprintf("truncate %020d.log to %d bytes", lost.segment, lost.pos))
	}
	if slices.Contains(s.extent.missingSegments, lost.offset) {
		steps = append(steps, fmt.Sprintf("remove %020d.*", lost.offset))
	}
	steps = append(steps, fmt.Sprintf("remove the files whose names begin with an offset above %d", lost.offset))
	return fmt.Errorf("%w. %s, or give up all metadata from offset %d on: %s. %s", cause, restoreAdvice, lost.offset, strings.Join(steps, " and "), changeACopy)
}

func (s *salvage) setAside(path string) error {
	to, err := commitlog.CutPath(s.l.opts.FS, path, nil)
	if err != nil {
		return err
	}
	return s.l.opts.FS.Rename(path, to)
}

// setTailAside moves the bytes of a segment from pos on to a file of their own.
func (s *salvage) setTailAside(seg *segmentFile, pos int64) (err error) {
	path := segmentPath(s.l.dir, seg.base, ".log")
	to, err := commitlog.CutPath(s.l.opts.FS, fmt.Sprintf("%s.%d", path, pos), nil)
	if err != nil {
		return err
	}
	if err := s.copyTail(*seg, pos, to); err != nil {
		return err
	}
	f, err := s.l.opts.FS.Open(path, vfs.ReadWrite)
	if err != nil {
		return err
	}
	seg.size = pos
	return errors.Join(f.Truncate(pos), f.Sync(), f.Close())
}

// copyTail creates the file to, atomically, with the bytes of a segment from pos on.
func (s *salvage) copyTail(seg segmentFile, pos int64, to string) (err error) {
	fsys := s.l.opts.FS
	tmp := filepath.Join(s.l.dir, "segment.tmp")
	source, err := fsys.Open(segmentPath(s.l.dir, seg.base, ".log"), vfs.Read)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	f, err := fsys.Open(tmp, vfs.CreateEmpty)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(f, 0), io.NewSectionReader(source, pos, seg.size-pos))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := fsys.Rename(tmp, to); err != nil {
		return err
	}
	return fsys.SyncDir(s.l.dir)
}

// dropCovered makes the log start after flaws whose records the snapshot has. The intact rest of
// the last flaw's segment becomes a new segment before any file is removed.
func (s *salvage) dropCovered(first, last flaw) error {
	l := s.l
	from := last.resume
	if from.offset == kafka.NoOffset {
		from = place{segment: last.segment, pos: s.segments[len(s.segments)-1].size, offset: s.base.EndOffset}
	}
	at := slices.IndexFunc(s.segments, func(seg segmentFile) bool { return seg.base == from.segment })
	exists := slices.ContainsFunc(s.segments, func(seg segmentFile) bool { return seg.base == from.offset })
	if !exists {
		if err := s.copyTail(s.segments[at], from.pos, segmentPath(l.dir, from.offset, ".log")); err != nil {
			return err
		}
	}
	if err := removeIfThere(l.opts.FS, l.epochFilePath()); err != nil {
		return err
	}
	// The oldest go first, so that a crash leaves no hole.
	for _, seg := range s.segments {
		if seg.base < from.offset {
			if err := l.opts.FS.Remove(segmentPath(l.dir, seg.base, ".log")); err != nil {
				return err
			}
		}
	}
	l.opts.repaired(KindLog, segmentPath(l.dir, first.segment, ".log"), fmt.Sprintf("%s; the log below offset %d was removed, and snapshot %s has its records", first.reason, from.offset, s.base))
	return l.opts.FS.SyncDir(l.dir)
}
