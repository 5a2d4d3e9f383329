package pipeout

import (
	"io"
	"time"
)

// startGrace is how long a reader may take to announce itself. The commands of a pipeline start together, and
// NewReader comes before any request to a broker.
const startGrace = 300 * time.Millisecond

// Reader is the input of a command that stores lines. If a Writer feeds it, it leaves the last byte that it has
// returned in the pipe, so that Confirm waits for the next Read. It passes on any other input unchanged. It is not
// safe for concurrent use.
type Reader struct {
	in        io.Reader
	pipe      pipe // nil unless in is one that can carry announcements
	confirmed bool // a Writer has announced itself
	kept      bool // the first byte of the pipe has been returned already
}

// NewReader returns a Reader of in, and announces it to the writer of a pipe.
func NewReader(in io.Reader) *Reader {
	r := &Reader{in: in}
	if p, ok := asPipe(in); ok && announce(p, storingReader) == nil {
		r.pipe = p
	}
	return r
}

// Confirms reports whether the next Read may let the writer commit all that was read. The caller must first store
// that, and must not read again if it cannot.
func (r *Reader) Confirms() bool {
	if !r.kept {
		return false
	}
	count, err := countUnread(r.pipe)
	return err != nil || count <= 1
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if r.pipe == nil || len(p) == 0 {
		return r.in.Read(p)
	}
	if r.kept {
		if _, err := io.ReadFull(r.in, p[:1]); err != nil {
			return 0, err
		}
		r.kept = false
	}
	count, err := awaitBytes(r.pipe)
	if err != nil {
		return 0, err
	}
	r.confirmed = r.confirmed || isAnnounced(r.pipe, committingWriter) // a Writer does that before its first byte
	switch {
	case !r.confirmed, count == 0:
		return r.in.Read(p)
	case count > 1:
		return r.in.Read(p[:min(len(p), count-1)])
	}
	if err := peek(r.pipe, p[:1]); err != nil {
		return 0, err
	}
	r.kept = true
	return 1, nil
}

// MayBeStored reports whether out is a pipe to a Reader, or to a program that this system cannot tell from one. It
// blocks for startGrace if another program reads the pipe.
func MayBeStored(out io.Writer) bool {
	p, ok := asPipe(out)
	if !ok {
		return false
	}
	if announce(p, askingWriter) != nil {
		return true
	}
	for start := time.Now(); !isAnnounced(p, storingReader); time.Sleep(startGrace / 30) {
		if time.Since(start) > startGrace {
			return false
		}
	}
	return true
}
