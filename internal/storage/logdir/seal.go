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
//
//	size (4 bytes), CRC-32C (4), the first 16 bytes of SHA-256, the content if it is small
const (
	sealAttribute  = "user.barnabas.seal"
	sealHeaderSize = 24
	maxSealedCopy  = 1024
	// maxDamagedBits separates damage from an edit in place that leaves a file valid.
	maxDamagedBits = 8
)

// Verdict is what Restore found.
type Verdict int8

// The verdicts.
const (
	// Unchanged: the file matches its seal, has none, is missing or was edited.
	Unchanged Verdict = iota
	// Restored: the file was damaged and has its verified content again.
	Restored
	// Damaged: the file does not match its seal, and its content is unknown.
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

// Restore compares a file with its seal and undoes damage, atomically: any damage to a small
// file, and one flipped bit in a large one. Content that is valid and has another size, or
// differs in many bits, counts as an operator's edit. A valid file without a seal gets one.
// Nobody else may write the file meanwhile.
func Restore(fsys vfs.FS, path string, valid func([]byte) bool) (Verdict, error) {
	return restore(fsys, path, valid, func([]byte, []byte) bool { return false })
}

// restore is Restore with a further test for an edit that keeps the size and leaves the file
// valid. original is nil if it is unknown.
func restore(fsys vfs.FS, path string, valid func([]byte) bool, edited func(stored, original []byte) bool) (_ Verdict, err error) {
	stored, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return Unchanged, nil
	}
	if err != nil {
		return Unchanged, err
	}
	f, err := fsys.Open(path, vfs.Read)
	if err != nil {
		return Unchanged, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	fd, ok := f.Fd()
	if !ok {
		return Unchanged, nil
	}
	seal := getAttribute(fd, sealAttribute, sealHeaderSize+maxSealedCopy)
	sealed := len(seal) >= sealHeaderSize
	if sealed && mostlyEqual(seal[:sealHeaderSize], sealHeader(stored)) {
		return Unchanged, nil
	}
	var original []byte
	known := false
	if sealed {
		original, known = sealedContent(seal, stored)
	}
	resized := !sealed || int(binary.BigEndian.Uint32(seal)) != len(stored)
	switch {
	case valid(stored) && (resized || known && differingBits(stored, original) > maxDamagedBits || edited(stored, original)):
		if len(stored) > 0 || sealed {
			setSeal(f, stored)
		}
		return Unchanged, nil
	case known:
		return Restored, WriteSealed(fsys, path, original)
	case sealed:
		return Damaged, nil
	}
	return Unchanged, nil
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

// sealedContent returns the content that a seal was made for, if it can be found. The CRC
// only locates a flipped bit; the hash verifies the result.
func sealedContent(seal, stored []byte) ([]byte, bool) {
	header, content := seal[:sealHeaderSize], seal[sealHeaderSize:]
	if bytes.Equal(header, sealHeader(content)) {
		return content, true
	}
	bit, ok := FlippedBit(stored, binary.BigEndian.Uint32(header[4:]))
	if !ok {
		return nil, false
	}
	content = bytes.Clone(stored)
	content[bit/8] ^= 1 << (bit % 8)
	if !bytes.Equal(header, sealHeader(content)) {
		return nil, false
	}
	return content, true
}

// FlippedBit finds the one bit whose inversion gives data the CRC-32C want. Bit n is bit n%8
// of byte n/8.
func FlippedBit(data []byte, want uint32) (bit int, ok bool) {
	// The CRC is linear, so an error changes it by a value that depends only on the error's
	// distance from the end.
	syndrome, change := crc32c(data)^want, uint32(1)
	for bit = 8*len(data) - 1; bit >= 0; bit-- {
		if change = change>>1 ^ crc32.Castagnoli*(change&1); change == syndrome {
			return bit, true
		}
	}
	return 0, false
}
