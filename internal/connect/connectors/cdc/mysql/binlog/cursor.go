package binlog

import (
	"errors"
	"math/bits"
	"slices"
)

// ErrMalformed reports an event that is shorter than its content or contradicts itself.
var ErrMalformed = errors.New("malformed binlog event")

// cursor reads from a slice. A read past the end returns zeros and sets failed.
type cursor struct {
	data   []byte
	failed bool
}

func (c *cursor) take(n uint64) []byte {
	if n > uint64(len(c.data)) {
		c.data = nil
		c.failed = true
		return nil
	}
	part := c.data[:n]
	c.data = c.data[n:]
	return part
}

// fixed reads a little-endian number of n bytes.
func (c *cursor) fixed(n uint64) uint64 { return LittleEndian(c.take(n)) }

// packed reads a length-encoded integer of the client protocol.
func (c *cursor) packed() uint64 {
	switch first := c.fixed(1); first {
	case 0xfc:
		return c.fixed(2)
	case 0xfd:
		return c.fixed(3)
	case 0xfe:
		return c.fixed(8)
	default:
		return first
	}
}

// varying reads an integer of MySQL's serialization library. The trailing ones of its first byte
// count the bytes that follow.
func (c *cursor) varying() uint64 {
	first := c.fixed(1)
	more := uint64(bits.TrailingZeros8(^uint8(first)))
	if more == 8 {
		return c.fixed(8)
	}
	return (first | c.fixed(more)<<8) >> (more + 1)
}

func (c *cursor) err() error {
	if c.failed {
		return ErrMalformed
	}
	return nil
}

// LittleEndian returns the unsigned number in up to 8 bytes.
func LittleEndian(b []byte) (n uint64) {
	for _, v := range slices.Backward(b) {
		n = n<<8 | uint64(v)
	}
	return n
}

// BigEndian returns the unsigned number in up to 8 bytes.
func BigEndian(b []byte) (n uint64) {
	for _, x := range b {
		n = n<<8 | uint64(x)
	}
	return n
}
