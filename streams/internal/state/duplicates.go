package state

// Duplicates is the Layout of a window store that keeps several values for one key and time. The
// last four bytes of a changelog key are a sequence number.
type Duplicates struct {
	*Segmented
	*sequence
}

// OpenDuplicates returns the OpenLayout of a Duplicates store.
func OpenDuplicates(retentionMs int64) OpenLayout {
	return func(w Writer, undo *Undo) (Layout, error) {
		segmented, err := OpenSegmented(WindowSuffix, retentionMs)(w, undo)
		if err != nil {
			return nil, err
		}
		numbers, err := openSequence(w, undo)
		return &Duplicates{Segmented: segmented.(*Segmented), sequence: numbers}, err
	}
}

// Put adds an entry. As in Kafka Streams, a nil value only uses up its sequence number.
func (d *Duplicates) Put(key, value []byte) error {
	if len(key) < WindowSuffix {
		return d.Segmented.Put(key, value) // which refuses it
	}
	d.follow(key)
	if value == nil {
		return nil
	}
	return d.Segmented.Put(key, value)
}

// Expire also saves the sequence number.
func (d *Duplicates) Expire() error {
	if err := d.Segmented.Expire(); err != nil {
		return err
	}
	return d.save()
}
