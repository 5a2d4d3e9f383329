package state

import "encoding/binary"

// tagSequence is the local key of a Duplicates store's last sequence number.
const tagSequence = 0xff

// sequenceMask keeps a sequence number within Java's non-negative int.
const sequenceMask = 1<<31 - 1

// Duplicates is the Layout of a window store that keeps several values for one key and time. The
// last four bytes of a changelog key are a sequence number. The store follows the numbers that are
// put, also by restoration, so that Next does not repeat one after a restart.
type Duplicates struct {
	*Segmented
	w           Writer
	undo        *Undo
	last, saved int64 // -1 before the first Put
}

// OpenDuplicates returns the OpenLayout of a Duplicates store.
func OpenDuplicates(retentionMs int64) OpenLayout {
	return func(w Writer, undo *Undo) (Layout, error) {
		segmented, err := OpenSegmented(WindowSuffix, retentionMs)(w, undo)
		if err != nil {
			return nil, err
		}
		d := &Duplicates{Segmented: segmented.(*Segmented), w: w, undo: undo, last: -1}
		b, err := w.Get([]byte{tagSequence})
		if len(b) == 4 {
			d.last = int64(binary.BigEndian.Uint32(b))
		}
		d.saved = d.last
		return d, err
	}
}

// Next returns the sequence number for the next Put. The first is 1.
func (d *Duplicates) Next() uint32 { return uint32(max(d.last, 0)+1) & sequenceMask }

// Put adds an entry. As in Kafka Streams, a nil value only uses up its sequence number.
func (d *Duplicates) Put(key, value []byte) error {
	if len(key) < WindowSuffix {
		return d.Segmented.Put(key, value) // which refuses it
	}
	// The numbers wrap around, and Kafka Streams begins again at 1 when it restarts. So a number
	// is new if it is less than half the range ahead.
	sequence := int64(binary.BigEndian.Uint32(key[len(key)-4:]) & sequenceMask)
	if before := d.last; before < 0 || (sequence-before)&sequenceMask < sequenceMask/2 {
		if d.undo != nil {
			d.undo.Add(func() { d.last = before })
		}
		d.last = sequence
	}
	if value == nil {
		return nil
	}
	return d.Segmented.Put(key, value)
}

// Expire also saves the sequence number.
func (d *Duplicates) Expire() error {
	if err := d.Segmented.Expire(); err != nil || d.last == d.saved {
		return err
	}
	d.saved = d.last
	return d.w.Put([]byte{tagSequence}, binary.BigEndian.AppendUint32(nil, uint32(d.last)))
}
