package logdir

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"math/bits"
	"path/filepath"

	"barnabas/internal/base/vfs"
)

// Kafka's text files have no checksum. A seal is one that is kept in an extended attribute,
// so the file's bytes stay Apache Kafka's. It is written and replaced together with the file,
// and is gone when another program replaces the file by a rename, as Apache Kafka does.
// It stays when the file is overwritten in place, as by cp. So a mismatch is damage, an edit or
// an older copy, and the seal cannot tell which.
//
//	size (4 bytes), CRC-32C (4), the first 16 bytes of SHA-256, the content if it is small
const (
	sealAttribute  = "user.barnabas.seal"
	sealHeaderSize = 24
	maxSealedCopy  = 1024
)

// SealStatus says how a file compared with its seal in Restore or RestoreCheckpoint.
type SealStatus int8

// These are the values of SealStatus.
const (
	// Unchanged: the file is missing or is to be used as it is.
	Unchanged SealStatus = iota
	// Restored: the file had a flipped bit and was rewritten.
	Restored
	// Damaged: the file does not match its seal and must not be used as it is.
	Damaged
)

func crc32c(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

func sealHeader(data []byte) []byte {
	sum := sha256.Sum256(data)
	b := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
	return append(binary.BigEndian.AppendUint32(b, crc32c(data)), sum[:16]...)
}

func setSeal(f vfs.File, data []byte) {
	fd, ok := f.Fd()
	if !ok {
		return
	}
	seal := sealHeader(data)
	if len(data) <= maxSealedCopy {
		seal = append(seal, data...)
	}
	setAttribute(fd, sealAttribute, seal)
}

// WriteSealed is vfs.WriteFileAtomic with a seal, where the file system has extended attributes.
func WriteSealed(fsys vfs.FS, path string, data []byte) error {
	tmp := path + ".tmp"
	if err := writeSealedFile(fsys, tmp, data); err != nil {
		if vfs.IsFull(err) {
			_ = fsys.Remove(tmp) // at worst it stays until the next write
		}
		return err
	}
	if err := fsys.Rename(tmp, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

func writeSealedFile(fsys vfs.FS, path string, data []byte) (err error) {
	f, err := fsys.Open(path, vfs.CreateEmpty)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	setSeal(f, data)
	return f.Sync()
}

// sealedFile is a file as it compares with its seal.
type sealedFile struct {
	exists bool
	stored []byte
	sealed bool
	// changed says that the file has a seal and does not match it.
	changed bool
	// original is what the seal of a changed file was made for, or nil if that is unknown.
	original []byte
}

// oneBitOff reports whether the file differs from its original in exactly one bit.
func (f sealedFile) oneBitOff() bool {
	return f.original != nil && len(f.original) == len(f.stored) && differingBits(f.original, f.stored) == 1
}

// withDescriptor calls use with the descriptor of a file, if the file system has descriptors.
func withDescriptor(fsys vfs.FS, path string, use func(f vfs.File, fd int)) error {
	f, err := fsys.Open(path, vfs.Read)
	if err != nil {
		return err
	}
	if fd, ok := f.Fd(); ok {
		use(f, fd)
	}
	return f.Close()
}

// readSealed reads a file and compares it with its seal. It changes nothing.
func readSealed(fsys vfs.FS, path string) (sealedFile, error) {
	stored, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return sealedFile{}, nil
	}
	if err != nil {
		return sealedFile{}, err
	}
	var seal []byte
	err = withDescriptor(fsys, path, func(_ vfs.File, fd int) { seal = getAttribute(fd, sealAttribute, sealHeaderSize+maxSealedCopy) })
	f := sealedFile{exists: true, stored: stored, sealed: len(seal) >= sealHeaderSize}
	if f.sealed && !mostlyEqual(seal[:sealHeaderSize], sealHeader(stored)) {
		f.changed = true
		f.original = sealedContent(seal, stored)
	}
	return f, err
}

// accept seals a file as it is, unless it matches its seal, or has none and is empty.
func (f sealedFile) accept(fsys vfs.FS, path string) error {
	if !f.changed && (f.sealed || len(f.stored) == 0) {
		return nil
	}
	return withDescriptor(fsys, path, func(file vfs.File, _ int) { setSeal(file, f.stored) })
}

// Restore compares a file that must never go back in time with its seal. It undoes one flipped
// bit if that leaves the file invalid or its value the same, which no older copy does. After any
// other mismatch the status is Damaged, file and seal stay as they are, and sealed is the value
// in the seal, if that is known. A valid file without a seal gets one. Nobody else may write the
// file meanwhile.
func Restore[T comparable](fsys vfs.FS, path string, parse func([]byte) (T, error)) (_ SealStatus, sealed *T, err error) {
	f, err := readSealed(fsys, path)
	if err != nil || !f.exists {
		return Unchanged, nil, err
	}
	stored, invalid := parse(f.stored)
	if !f.changed {
		if invalid == nil {
			err = f.accept(fsys, path)
		}
		return Unchanged, nil, err
	}
	original, unknown := parse(f.original)
	switch {
	case unknown != nil:
		return Damaged, nil, nil
	case f.oneBitOff() && (invalid != nil || stored == original):
		return Restored, nil, WriteSealed(fsys, path, f.original)
	}
	return Damaged, &original, nil
}

// mostlyEqual tolerates a flipped bit in the seal itself. Other content changes half of the
// bits of the hash.
func mostlyEqual(a, b []byte) bool { return differingBits(a, b) <= 1 }

// differingBits compares slices of the same length.
func differingBits(a, b []byte) (n int) {
	for i := range a {
		n += bits.OnesCount8(a[i] ^ b[i])
	}
	return n
}

// sealedContent returns the content that a seal was made for, or nil. The CRC
// only locates a flipped bit; the hash verifies the result.
func sealedContent(seal, stored []byte) []byte {
	header := seal[:sealHeaderSize]
	content := seal[sealHeaderSize:]
	if bytes.Equal(header, sealHeader(content)) {
		return content
	}
	bit, ok := FlippedBit(stored, binary.BigEndian.Uint32(header[4:]))
	if !ok {
		return nil
	}
	content = bytes.Clone(stored)
	content[bit/8] ^= 1 << (bit % 8)
	if !bytes.Equal(header, sealHeader(content)) {
		return nil
	}
	return content
}

// FlippedBit finds the one bit whose inversion gives data the CRC-32C want. Bit n is bit n%8
// of byte n/8.
func FlippedBit(data []byte, want uint32) (bit int, ok bool) {
	// The CRC is linear, so an error changes it by a value that depends only on the error's
	// distance from the end.
	syndrome := crc32c(data) ^ want
	change := uint32(1)
	for bit = 8*len(data) - 1; bit >= 0; bit-- {
		change = change>>1 ^ crc32.Castagnoli*(change&1)
		if change == syndrome {
			return bit, true
		}
	}
	return 0, false
}
