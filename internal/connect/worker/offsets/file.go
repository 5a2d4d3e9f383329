package offsets

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
)

// File is the Store of a standalone worker. The file is a HashMap of byte arrays in Java's
// serialization, so that either worker can continue from the other's.
type File struct {
	fsys vfs.FS
	path string
	// state holds the parsed records. Write changes it only after the file is durable.
	state memory

	// mu serializes writes and guards records.
	mu sync.Mutex
	// records is the content of the file. Write replaces the map, so a failed write leaves it unchanged.
	records map[string][]byte
}

// OpenFile reads the file, if there is one.
func OpenFile(path string) (*File, error) { return openFile(vfs.NewOS(nil), path) }

func openFile(fsys vfs.FS, path string) (*File, error) {
	f := &File{fsys: fsys, path: path, records: map[string][]byte{}}
	data, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(data) == 0) {
		// Writing now reports a directory that is missing or read-only at the start.
		return f, f.Write(context.Background(), nil)
	}
	if err != nil {
		return nil, err
	}
	changes, err := decodeFile(data)
	for i := 0; err == nil && i < len(changes); i++ {
		if c := changes[i]; c.Value != nil {
			err = f.state.apply(c)
			f.records[string(c.Key)] = c.Value
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not an offsets file of Kafka Connect, or is damaged: %w", path, err)
	}
	return f, nil
}

// Load implements Store.
func (f *File) Load(_ context.Context, connector string) (Set, error) {
	return f.state.load(connector), nil
}

// Write implements Store. It replaces the file atomically.
func (f *File) Write(_ context.Context, changes []Change) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	records := maps.Clone(f.records)
	for _, c := range changes {
		records[string(c.Key)] = c.Value
		if c.Value == nil {
			delete(records, string(c.Key))
		}
	}
	if err := vfs.WriteFileAtomic(f.fsys, f.path, encodeFile(records)); err != nil {
		return fmt.Errorf("writing offset.storage.file.filename: %w", err)
	}
	f.records = records
	for _, c := range changes {
		if err := f.state.apply(c); err != nil {
			return err
		}
	}
	return nil
}

// Close implements Store.
func (f *File) Close() error { return nil }

// Parts of Java's serialization stream.
const (
	// fileHeader is the stream's magic and version, and the description of HashMap.
	fileHeader = "\xac\xed\x00\x05sr\x00\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\x03\x00\x02F\x00\x0aloadFactorI\x00\x09thresholdxp"
	// firstArray describes byte[], and laterArray refers to that description.
	firstArray = "ur\x00\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\x00\x00xp"
	laterArray = "uq\x00\x7e\x00\x02"
	javaNull   = "p"
	fileEnd    = "x"
)

func encodeFile(records map[string][]byte) []byte {
	capacity := uint32(16)
	for uint32(len(records)) > capacity/4*3 {
		capacity *= 2
	}
	b := append([]byte(fileHeader), "\x3f\x40\x00\x00"...) // a load factor of 0.75
	b = append(binary.BigEndian.AppendUint32(b, capacity/4*3), "w\x08"...)
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, capacity), uint32(len(records)))
	header := firstArray
	for _, key := range sorting.Keys(records) {
		for _, array := range [][]byte{[]byte(key), records[key]} {
			b = append(binary.BigEndian.AppendUint32(append(b, header...), uint32(len(array))), array...)
			header = laterArray
		}
	}
	return append(b, fileEnd...)
}

func decodeFile(b []byte) (changes []Change, err error) {
	take := func(prefix string) (found bool) {
		b, found = bytes.CutPrefix(b, []byte(prefix))
		return found
	}
	const fields = 18 // load factor, threshold, block header, capacity and size
	if !take(fileHeader) || len(b) < fields {
		return nil, errors.New("it does not begin with a Java HashMap")
	}
	count := binary.BigEndian.Uint32(b[fields-4:])
	b = b[fields:]
	for range count {
		var pair [2][]byte
		for i := range pair {
			if take(javaNull) {
				continue
			}
			isArray := take(firstArray) || take(laterArray)
			if !isArray || len(b) < 4 || uint64(len(b)-4) < uint64(binary.BigEndian.Uint32(b)) {
				return nil, fmt.Errorf("entry %d is not a pair of byte arrays", len(changes))
			}
			end := 4 + int(binary.BigEndian.Uint32(b))
			pair[i] = b[4:end]
			b = b[end:]
		}
		changes = append(changes, Change{Key: pair[0], Value: pair[1]})
	}
	if string(b) != fileEnd {
		return nil, errors.New("it does not end after its last entry")
	}
	return changes, nil
}
