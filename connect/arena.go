package connect

import "barnabas/internal/base/bounded"

// Sizes of an Arena's slabs, in bytes and in values. Each is 16 KiB or a little less.
const (
	byteSlab  = 16 << 10
	valueSlab = 680
)

// Arena hands out parts of larger allocations, so that a record costs none of its own. It
// never reuses memory: the garbage collector frees a slab when none of its parts is held. The
// zero Arena is ready for use by one goroutine.
type Arena struct {
	values []Value
	bytes  []byte
}

// Values returns n nulls.
func (a *Arena) Values(n int) []Value { return cut(&a.values, n, valueSlab) }

// Bytes returns n zero bytes.
func (a *Arena) Bytes(n int) []byte { return cut(&a.bytes, n, byteSlab) }

// Copy returns a copy of b, which is never nil.
func (a *Arena) Copy(b []byte) []byte {
	out := a.Bytes(len(b))
	copy(out, b)
	return out
}

func cut[T any](slab *[]T, n, size int) []T {
	if n > len(*slab) || *slab == nil {
		if n > size/4 {
			return make([]T, n)
		}
		*slab = make([]T, size)
	}
	part := (*slab)[:n:n]
	*slab = (*slab)[n:]
	return part
}

// maxCachedSchemas bounds a SchemaCache, as schemas.cache.size does by default in Apache Kafka.
const maxCachedSchemas = 1000

// SchemaCache holds what a plugin has derived from each schema. It forgets an arbitrary entry
// when it has 1000. The zero SchemaCache is ready for use by one goroutine.
type SchemaCache[T any] struct {
	last      *Schema
	lastValue T
	values    bounded.Map[*Schema, T]
}

// Get returns the entry of s, and calls build if there is none. It does not keep errors.
func (c *SchemaCache[T]) Get(s *Schema, build func(*Schema) (T, error)) (T, error) {
	if s == c.last && bounded.Len(&c.values) > 0 {
		return c.lastValue, nil
	}
	value, found := bounded.Get(&c.values, s)
	if !found {
		var err error
		value, err = build(s)
		if err != nil {
			return value, err
		}
		bounded.Put(&c.values, s, value, maxCachedSchemas)
	}
	c.last = s
	c.lastValue = value
	return value, nil
}
