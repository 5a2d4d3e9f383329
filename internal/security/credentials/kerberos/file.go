package kerberos

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
)

// maxFileSize bounds a keytab or a ticket cache.
const maxFileSize = 16 << 20

// statFile refuses what could block a read or never end.
func statFile(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil && (!info.Mode().IsRegular() || info.Size() > maxFileSize) {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MiB", path, maxFileSize>>20)
	}
	return info, err
}

func readFile(path string) ([]byte, error) {
	if _, err := statFile(path); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// fields reads big-endian fields. Past the end of the data it sets short and returns zeros.
type fields struct {
	data  []byte
	short bool
}

func (f *fields) bytes(n uint32) []byte {
	if uint64(n) > uint64(len(f.data)) {
		f.data = nil
		f.short = true
		return nil
	}
	b := f.data[:n:n]
	f.data = f.data[n:]
	return b
}

// number reads an unsigned number of up to four bytes.
func (f *fields) number(size uint32) uint32 {
	var b [4]byte
	copy(b[4-size:], f.bytes(size))
	return binary.BigEndian.Uint32(b[:])
}

// counted reads bytes that follow their length, which has the given size.
func (f *fields) counted(size uint32) []byte { return f.bytes(f.number(size)) }

// principal reads a count of components, the realm and the components. Counts and lengths have the given size.
func (f *fields) principal(size uint32) Principal {
	count := f.number(size)
	p := Principal{Realm: string(f.counted(size))}
	for ; count > 0 && !f.short; count-- {
		p.Components = append(p.Components, string(f.counted(size)))
	}
	return p
}
