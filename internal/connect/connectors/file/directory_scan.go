package file

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

const (
	// With copytruncate, logrotate copies app.log to app.log.1 and then empties app.log. Reading the copy
	// as a new file would send all its lines again. So a new file that looks like a copy of another waits,
	// and so does the other, until the copy has not changed for copyQuiet or is copyLimit old. If the
	// other is truncated meanwhile, the copy takes its cursor.
	copyQuiet, copyLimit = 10 * time.Second, 5 * time.Minute
	// copyCandidates is the number of files that a new one is compared with.
	copyCandidates = 8
	// smallFile is the size up to which a changed file is checked in full.
	smallFile = 1 << 20
)

// listedFile is a file as the last scan saw it.
type listedFile struct {
	id       fileID
	name     string
	size     int64
	modified time.Time
	// found and changed are times of this process's clock, which the file system may not share.
	found, changed time.Time
	selected, grew bool
	cursor         *cursor
	layout         *csvLayout // while the file is being read
	progress
}

// progress is what has been done since a file changed.
type progress struct {
	// quiet is set when the file has been unchanged for file.quiet.ms.
	quiet bool
	// inspected is set when signed and signature are known.
	inspected, signed bool
	signature         uint32
	// refused is set if the file is not text in the configured encoding, so that its signature means nothing.
	refused bool
	// verified is set when the cursor has been checked, and drained when there is nothing to read.
	verified, drained bool
	// losses is directorySource.losses as of the last search for a cursor.
	losses int
	// compared is set when original is known: the file of which this one may be a copy.
	compared bool
	original *listedFile
}

// errStale ends the work on a file that has changed since the scan. The next scan resumes it.
var errStale = errors.New("the file has changed")

// withFile calls use with the open file, or returns errStale.
func (s *directorySource) withFile(f *listedFile, use func(*os.File) error) error {
	file, info, err := openRegular(s.access, filepath.Join(s.directory, f.name))
	if errors.Is(err, fs.ErrNotExist) {
		return errStale
	} else if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // nothing was written
	if inodeOf(info) != f.id.inode {
		return errStale
	}
	return use(file)
}

func (s *directorySource) names() ([]string, error) {
	dir, err := s.access.OpenFile(s.directory, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // nothing was written
	names, err := dir.Readdirnames(s.maxFiles + 1)
	switch {
	case len(names) > s.maxFiles:
		return nil, fmt.Errorf("%s has more than max.files (%d) entries; move old files away or raise the limit", s.directory, s.maxFiles)
	case errors.Is(err, io.EOF):
		return nil, nil
	}
	return names, err
}

// list updates the files, and returns the names that are in use.
func (s *directorySource) list(now time.Time) (map[string]bool, error) {
	named := map[string]bool{}
	files := make(map[fileID]*listedFile, len(s.files))
	// The second pass finds a file that was renamed or copied during the first.
	for range 2 {
		names, err := s.names()
		if err != nil {
			return nil, err
		}
		sorting.Sort(names)
		for _, name := range names {
			if named[name] {
				continue
			}
			named[name] = true
			path := filepath.Join(s.directory, name)
			info, err := s.access.Stat(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) && s.selects(name) {
				return nil, err
			}
			if err != nil || !info.Mode().IsRegular() {
				continue
			}
			// Of several links to one file, one that is selected counts.
			id := fileID{inode: inodeOf(info), created: creationTime(s.access.Absolute(path))}
			if first := files[id]; first == nil || !first.selected {
				files[id] = s.update(cmp.Or(first, s.files[id], &listedFile{id: id, found: now}), info, now)
			}
		}
	}
	for id, f := range s.files {
		if files[id] == nil {
			s.detach(f, now)
		}
	}
	s.files = files
	return named, nil
}

func (s *directorySource) update(f *listedFile, info fs.FileInfo, now time.Time) *listedFile {
	if f.size != info.Size() || !f.modified.Equal(info.ModTime()) {
		f.grew = info.Size() > f.size
		f.changed = now
		f.size = info.Size()
		f.modified = info.ModTime()
		f.progress = progress{}
	}
	if f.name != info.Name() {
		f.name = info.Name()
		f.selected = s.selects(info.Name())
		f.losses = 0
	}
	if !f.quiet && s.quiet >= 0 && now.Sub(f.changed) >= s.quiet {
		f.quiet = true
		f.drained = false
		f.inspected = f.signed
	}
	return f
}

func (s *directorySource) detach(f *listedFile, now time.Time) {
	if c := f.cursor; c != nil && c.position > 0 {
		c.lost = now
		s.lost = append(s.lost, c)
		s.losses++
	}
	f.cursor = nil
	f.layout = nil
	f.drained = false
}

// scan gives each file of this task its cursor, and queues those that have unread bytes.
func (s *directorySource) scan(ctx context.Context, batch connect.Batch) error {
	now := s.now()
	named, err := s.list(now)
	if err != nil {
		return err
	}
	files := sorting.SortedFunc(maps.Values(s.files), func(a, b *listedFile) int {
		return cmp.Or(a.modified.Compare(b.modified), cmp.Compare(a.name, b.name))
	})
	// After a restart a file gets its cursor back. If it was rewritten it may have several,
	// and one that fails its check gives way to the others in adopt.
	sorting.SortStableFunc(s.lost, func(a, b *cursor) int { return cmp.Compare(b.position, a.position) })
	s.lost = slices.DeleteFunc(s.lost, func(c *cursor) bool {
		f := s.files[c.id]
		if f == nil || f.cursor != nil || !c.lost.IsZero() {
			c.lost = cmp.Or(c.lost, now)
			return false
		}
		f.cursor = c
		return true
	})
	m := matcher{directorySource: s, now: now, named: named, siblings: map[uint32][]*listedFile{}, held: map[*listedFile]bool{}}
	// A stale file could be the one that a cursor belongs to, so the scan ends without it.
	err = m.match(ctx, files)
	s.queue = nil
	if errors.Is(err, errStale) {
		return nil
	} else if err != nil {
		return err
	}
	for _, f := range files {
		c := f.cursor
		if c == nil {
			continue
		}
		if c.name != f.name || c.id != f.id {
			c.name = f.name
			c.id = f.id
			if err := batch.Mark(c.partition, c.offset()); err != nil {
				return err
			}
		}
		if c.position < f.size && !f.drained && !m.held[f] {
			s.queue = append(s.queue, f)
		}
	}
	return s.forget(batch, now)
}

// forget deletes the offsets of files that have been gone for too long, or are too many.
func (s *directorySource) forget(batch connect.Batch, now time.Time) error {
	sorting.SortStableFunc(s.lost, func(a, b *cursor) int { return b.lost.Compare(a.lost) })
	for n := len(s.lost); n > s.maxFiles || (n > 0 && now.Sub(s.lost[n-1].lost) > s.retention); n-- {
		if err := batch.Mark(s.lost[n-1].partition, nil); err != nil {
			return err
		}
		s.lost = s.lost[:n-1]
	}
	return nil
}

// matcher holds what one scan needs to match files with cursors.
type matcher struct {
	*directorySource
	now   time.Time
	named map[string]bool
	// siblings holds the files that have a cursor, by signature.
	siblings map[uint32][]*listedFile
	held     map[*listedFile]bool
}

func (m *matcher) match(ctx context.Context, files []*listedFile) error {
	for _, f := range files {
		if err := m.verify(ctx, f); err != nil {
			return err
		}
	}
	lost := map[uint32][]*cursor{}
	for _, c := range m.lost {
		lost[c.signature] = append(lost[c.signature], c)
	}
	for _, f := range files {
		if f.cursor != nil || (!f.selected && (len(m.lost) == 0 || f.losses == m.losses)) {
			continue
		}
		if err := m.inspect(f); err != nil && !f.selected {
			continue
		} else if err != nil {
			return err
		}
		if !f.signed || !m.owns(f.signature) {
			continue
		}
		if err := m.adopt(ctx, f, lost[f.signature]); err != nil {
			return err
		}
		// A copy that was listed before its original was truncated may have been incomplete.
		if f.cursor == nil && slices.ContainsFunc(lost[f.signature], func(c *cursor) bool {
			return c.lost.Equal(m.now) && c.position > f.size && c.id != f.id && f.changed.Equal(m.now)
		}) {
			continue
		}
		if err := m.begin(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// inspect finds the signature, if the first lines are complete.
func (m *matcher) inspect(f *listedFile) error {
	if f.inspected || f.size == 0 {
		return nil
	}
	return m.withFile(f, func(file *os.File) error {
		head, err := readAt(file, m.reader.buffer[:min(f.size, signatureSize)], 0)
		encoding, refusal := m.encodingOf(head)
		f.refused = refusal != nil
		f.signature, f.signed = signatureOf(encoding.signed(&m.reader.decoded, head), m.hasHeader)
		f.inspected = err == nil
		f.signed = f.signed || f.quiet || len(head) == signatureSize
		return err
	})
}

// verify takes the cursor from a file that no longer holds what was read (invariant 1).
func (m *matcher) verify(ctx context.Context, f *listedFile) error {
	c := f.cursor
	if c == nil {
		return nil
	}
	if !f.verified {
		// After a restart only the tail is checked, so that a start does not read everything again.
		full := !f.changed.Equal(f.found) && (c.position <= smallFile || !f.grew)
		if err := m.inspect(f); err != nil {
			return err
		}
		same, err := m.holds(ctx, f, c, full)
		if err != nil {
			return err
		}
		f.verified = true
		if !same {
			m.task.Log().Info("the file was truncated or rewritten", "file", f.name, "position", c.position)
			m.detach(f, m.now)
			return nil
		}
	}
	m.siblings[c.signature] = append(m.siblings[c.signature], f)
	return nil
}

func (m *matcher) holds(ctx context.Context, f *listedFile, c *cursor, full bool) (same bool, _ error) {
	// A refused file keeps its cursor, so that it resumes once the key encoding is right.
	if f.size < c.position || (f.signature != c.signature && !f.refused) {
		return false, nil
	}
	err := m.withFile(f, func(file *os.File) (err error) {
		same, err = c.matchesTail(file, m.reader.buffer)
		if same && full {
			same, err = c.matchesAll(ctx, file, m.reader.buffer)
		}
		return err
	})
	return same, err
}

// adopt gives a file the lost cursor that it continues, if any. It is the same file, or has replaced the
// cursor's file, or is a copy that rotation has made of it.
//
// If both the old file and its name are gone, equal content in a new file counts as new. An export that
// deletes monday.csv and writes tuesday.csv may well begin both with the same rows.
func (m *matcher) adopt(ctx context.Context, f *listedFile, candidates []*cursor) error {
	if f.losses == m.losses {
		return nil
	}
	sorting.SortFunc(candidates, func(a, b *cursor) int { return cmp.Compare(b.position, a.position) })
	for _, c := range candidates {
		if c.lost.IsZero() || (m.files[c.id] == nil && !m.named[c.name]) {
			continue
		}
		same, err := m.holds(ctx, f, c, true)
		if err != nil {
			return err
		}
		if same {
			f.cursor = c
			f.verified = true
			c.lost = time.Time{}
			m.siblings[c.signature] = append(m.siblings[c.signature], f)
			m.lost = slices.DeleteFunc(m.lost, func(other *cursor) bool { return other == c })
			return nil
		}
	}
	f.losses = m.losses
	return nil
}

// begin gives a new file a cursor, unless it may be a copy that rotation is making.
func (m *matcher) begin(ctx context.Context, f *listedFile) error {
	if f.cursor != nil || !f.selected {
		return nil
	}
	siblings := m.siblings[f.signature]
	if m.now.Sub(f.changed) < copyQuiet && m.now.Sub(f.found) < copyLimit {
		for i := len(siblings) - 1; i >= max(0, len(siblings)-copyCandidates) && !f.compared && f.original == nil; i-- {
			if same, err := m.sharePrefix(ctx, f, siblings[i]); err != nil {
				return err
			} else if same {
				f.original = siblings[i]
			}
		}
		f.compared = true
		if f.original != nil {
			m.held[f.original] = true
			return nil
		}
	}
	f.cursor = &cursor{partition: connect.Position{"id": rand.Text()}, name: f.name, id: f.id, signature: f.signature}
	f.verified = true
	m.siblings[f.signature] = append(siblings, f)
	return nil
}

// sharePrefix reports whether the shorter of two files seems to be the start of the other.
// The second has a cursor.
func (m *matcher) sharePrefix(ctx context.Context, a, b *listedFile) (bool, error) {
	end := min(a.size, b.size)
	n := min(end, tailSize)
	var tails [2][]byte
	for i, f := range []*listedFile{a, b} {
		if err := m.withFile(f, func(file *os.File) (err error) {
			tails[i], err = readAt(file, make([]byte, n), end-n)
			if err == nil && int64(len(tails[i])) < n {
				return errStale
			}
			return err
		}); err != nil {
			return false, err
		}
	}
	// The comparison is invalid if b has been truncated and written again since it was verified.
	if same, err := m.holds(ctx, b, b.cursor, false); err != nil || !same {
		b.verified = false
		return false, cmp.Or(err, errStale)
	}
	return bytes.Equal(tails[0], tails[1]), nil
}
