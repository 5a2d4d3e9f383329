package serde

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Int16 stores a number in 2 big-endian bytes, as Java's ShortSerializer does.
func Int16() Serde[int16] { return int16Serde{} }

type int16Serde struct{}

func (int16Serde) Append(_ *Site, dst []byte, v int16) ([]byte, error) {
	return binary.BigEndian.AppendUint16(dst, uint16(v)), nil
}

func (int16Serde) Decode(_ *Site, b []byte) (int16, error) {
	if len(b) != 2 {
		return 0, wrongSize("int16", 2, b)
	}
	return int16(binary.BigEndian.Uint16(b)), nil
}

// Int32 stores a number in 4 big-endian bytes, as Java's IntegerSerializer does.
func Int32() Serde[int32] { return int32Serde{} }

type int32Serde struct{}

func (int32Serde) Append(_ *Site, dst []byte, v int32) ([]byte, error) {
	return binary.BigEndian.AppendUint32(dst, uint32(v)), nil
}

func (int32Serde) Decode(_ *Site, b []byte) (int32, error) {
	if len(b) != 4 {
		return 0, wrongSize("int32", 4, b)
	}
	return int32(binary.BigEndian.Uint32(b)), nil
}

// Int64 stores a number in 8 big-endian bytes, as Java's LongSerializer does.
func Int64() Serde[int64] { return int64Serde{} }

type int64Serde struct{}

func (int64Serde) Append(_ *Site, dst []byte, v int64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(dst, uint64(v)), nil
}

func (int64Serde) Decode(_ *Site, b []byte) (int64, error) {
	if len(b) != 8 {
		return 0, wrongSize("int64", 8, b)
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// Float32 stores a number in 4 big-endian bytes, as Java's FloatSerializer does.
func Float32() Serde[float32] { return float32Serde{} }

type float32Serde struct{}

func (float32Serde) Append(_ *Site, dst []byte, v float32) ([]byte, error) {
	return binary.BigEndian.AppendUint32(dst, math.Float32bits(v)), nil
}

func (float32Serde) Decode(_ *Site, b []byte) (float32, error) {
	if len(b) != 4 {
		return 0, wrongSize("float32", 4, b)
	}
	return math.Float32frombits(binary.BigEndian.Uint32(b)), nil
}

// Float64 stores a number in 8 big-endian bytes, as Java's DoubleSerializer does.
func Float64() Serde[float64] { return float64Serde{} }

type float64Serde struct{}

func (float64Serde) Append(_ *Site, dst []byte, v float64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(v)), nil
}

func (float64Serde) Decode(_ *Site, b []byte) (float64, error) {
	if len(b) != 8 {
		return 0, wrongSize("float64", 8, b)
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b)), nil
}

func wrongSize(kind string, want int, b []byte) error {
	return fmt.Errorf("decode %s: expected %d bytes, got %d", kind, want, len(b))
}
