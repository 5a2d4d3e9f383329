package produce

import (
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/clientkit/partitioner"
)

// placedKey is a key with the partition that has it. The key is not empty, since some clients place that at random.
type placedKey struct {
	key       string
	partition int32
}

// placedKeys is a set of keys from which their partitioner can be told.
type placedKeys []placedKey

func keysOf(records []client.Record) (keys placedKeys) {
	for _, r := range records {
		keys = keys.with(r.Key, r.Partition)
	}
	return keys
}

func (keys placedKeys) with(key []byte, partition int32) placedKeys {
	k := placedKey{key: string(key), partition: partition}
	if len(key) == 0 || slices.Contains(keys, k) {
		return keys
	}
	return append(keys, k)
}

// misplaced returns the keys that a partitioner would put elsewhere.
func (keys placedKeys) misplaced(by partitioner.Name, partitions int) placedKeys {
	return slices.DeleteFunc(slices.Clone(keys), func(k placedKey) bool { return by.Partition([]byte(k.key), partitions) == k.partition })
}

// placers returns the partitioners that put the keys where they are. One key in ten may be a stray, such as one
// that somebody wrote by hand.
func (keys placedKeys) placers(partitions int) []partitioner.Name {
	return slices.DeleteFunc(partitioner.All(), func(by partitioner.Name) bool { return 10*len(keys.misplaced(by, partitions)) > len(keys) })
}

// keyCheck warns once if keys are about to go to other partitions than the topic's recent keys suggest.
type keyCheck struct {
	warn       func(format string, args ...any)
	partitions int
	own        partitioner.Name
	recent     placedKeys
	// misplaced are the recent keys that own would put elsewhere, and others are the partitioners that explain them.
	misplaced placedKeys
	others    []partitioner.Name
	done      bool
}

func newKeyCheck(t *target, recent placedKeys) *keyCheck {
	c := &keyCheck{warn: t.warn, partitions: t.partitions, own: t.partitioner(), recent: recent}
	c.misplaced = recent.misplaced(c.own, t.partitions)
	c.others = c.misplaced.placers(t.partitions)
	c.done = len(c.misplaced) == 0
	return c
}

// isCommon reports whether the misplaced keys are more than strays. Even with two partitions, another partitioner
// disagrees about half of all keys.
func (c *keyCheck) isCommon() bool { return 4*len(c.misplaced) >= len(c.recent) }

// check is for a key whose partition the partitioner chooses.
func (c *keyCheck) check(key []byte) {
	if c.done || len(key) == 0 || !c.mayMiss(key) {
		return
	}
	c.done = true
	const effect = "A record may miss the earlier ones of its key, and a tombstone then deletes nothing."
	if len(c.others) == 0 || !c.isCommon() {
		c.warn("The %s partitioner would put %d of the topic's %s in another partition; a producer may choose its own, or partitions were added. %s -p N chooses the partition.",
			c.own, len(c.misplaced), phrase.Counted(int64(len(c.recent)), "recent key"), effect)
		return
	}
	c.warn("The topic has keys where the %s partitioner puts them (%d of %s), but these records are placed by %s. %s Add --partitioner %s.",
		joinNames(c.others), len(c.recent)-len(c.recent.misplaced(c.others[0], c.partitions)), phrase.Counted(int64(len(c.recent)), "recent key"), c.own, effect, joinNames(c.others))
}

// mayMiss reports whether earlier records of a key may be in another partition than it gets.
func (c *keyCheck) mayMiss(key []byte) bool {
	isKey := func(k placedKey) bool { return k.key == string(key) }
	switch {
	case slices.ContainsFunc(c.misplaced, isKey):
		return true
	case !c.isCommon() || slices.ContainsFunc(c.recent, isKey):
		return false
	}
	own := c.own.Partition(key, c.partitions)
	return len(c.others) == 0 || slices.ContainsFunc(c.others, func(by partitioner.Name) bool { return by.Partition(key, c.partitions) != own })
}

func joinNames(names []partitioner.Name) string {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = string(name)
	}
	return strings.Join(texts, " or ")
}
