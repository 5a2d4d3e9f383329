package config

// Memory divides memory.budget.bytes. All but Disk are per thread.
type Memory struct {
	// Disk is for Pebble's block cache and memtables.
	Disk int64
	// Cache is for decoded values.
	Cache int64
	// Coalesce is false if statestore.cache.max.bytes is 0.
	Coalesce bool
	// Pending is for uncommitted writes to stores. When it is used up the thread commits.
	Pending int64
	// Input is for fetched records, and Output for records that are not yet acknowledged.
	Input, Output int64
}

const (
	defaultBudget = 64 << 20
	// minBudget is the least budget per thread.
	minBudget = 8 << 20
)

func readMemory(r *reader, threads int) Memory {
	n := int64(threads)
	budget := r.number("memory.budget.bytes", max(defaultBudget, n*minBudget), n*minBudget, maxNumber)
	cache := r.number("cache.max.bytes.buffering", budget/4, 0, maxNumber)
	cache = r.number("statestore.cache.max.bytes", cache, 0, maxNumber)
	if cache > budget/2 {
		r.invalid("statestore.cache.max.bytes", cache, "it must be at most half of memory.budget.bytes")
	}
	m := Memory{Coalesce: cache > 0}
	if !m.Coalesce {
		cache = budget / 4 // still used for reads
	}
	rest := budget - min(cache, budget/2)
	m.Cache, m.Disk, m.Pending, m.Input, m.Output = cache/n, rest/2, rest/6/n, rest/6/n, rest/6/n
	return m
}
