package state

import "encoding/binary"

// tagSequence is the local key of a store's last sequence number.
const tagSequence = 0xff

// sequenceMask keeps a sequence number within Java's non-negative int.
const sequenceMask = 1<<31 - 1

// sequence follows the numbers in the last four bytes of the changelog keys that are put, also by
// restoration, so that Next does not repeat one after a restart.
type sequence struct {
	w           Writer
	undo        *Undo
	last, saved int64 // -1 before the first Put
}

func openSequence(w Writer, undo *Undo) (*sequence, error) {
	s := &sequence{w: w, undo: undo, last: -1}
	b, err := w.Get([]byte{tagSequence})
	if len(b) == 4 {
		s.last = int64(binary.BigEndian.Uint32(b))
	}
	s.saved = s.last
	return s, err
}

// Next returns the sequence number for the next Put. The first is 1.
func (s *sequence) Next() uint32 { return uint32(max(s.last, 0)+1) & sequenceMask }

// follow notes the number of a key of at least four bytes.
func (s *sequence) follow(key []byte) {
	// The numbers wrap around, and Kafka Streams begins again at 1 when it restarts. So a number
	// is new if it is less than half the range ahead.
	number := int64(binary.BigEndian.Uint32(key[len(key)-4:]) & sequenceMask)
	if before := s.last; before < 0 || (number-before)&sequenceMask < sequenceMask/2 {
		if s.undo != nil {
			s.undo.Add(func() { s.last = before })
		}
		s.last = number
	}
}

func (s *sequence) save() error {
	if s.last == s.saved {
		return nil
	}
	s.saved = s.last
	return s.w.Put([]byte{tagSequence}, binary.BigEndian.AppendUint32(nil, uint32(s.last)))
}
