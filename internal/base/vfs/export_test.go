package vfs

// Busy is the number of calls inside, for gauges.
func (g *Gate) Busy() int {
	if g == nil {
		return 0
	}
	return len(g.slots)
}

// Evictions counts the files that were closed to make room.
func (c *Cache) Evictions() int64 { return c.evictions.Load() }
