package produce

import (
	"slices"

	"barnabas/internal/base/phrase"
	"barnabas/internal/clientkit/partitioner"
)

const (
	// maxLineKeys is how many keys are kept to tell the partitioner of the lines. It is also how many lines a
	// warning waits for them.
	maxLineKeys = 64
	// maxLineKeyBytes is the size of the largest key that is kept.
	maxLineKeyBytes = 4 << 10
	// minTellingKeys is the number of keys below which no partitioner is named. Fewer often match one by chance.
	minTellingKeys = 4
	// maxSourcePartitions is the size of the largest topic that the lines are taken to come from.
	maxSourcePartitions = 4096
)

// linePartitions warns once if the partitions that lines name do not suit the topic. The right advice depends on the
// partitioner that placed their keys, which one line does not reveal. So the warning waits for more lines, or for
// the end of the input.
type linePartitions struct {
	warn       func(format string, args ...any)
	partitions int
	// expected are the partitioners that the user has chosen or that placed the topic's recent keys. It is empty
	// if neither is known, and Java's is then assumed.
	expected []partitioner.Name
	// rekeyed is set for -p auto, with which the keys decide.
	rekeyed bool

	keys    placedKeys
	highest int32 // the highest partition that a line has named
	lacking bool  // a line has named a partition that the topic lacks
	waited  int   // the lines since the first that did not suit, including it
	done    bool
}

// add is for each line that names a partition.
func (l *linePartitions) add(key []byte, named int32) {
	if l.done {
		return
	}
	exists := named >= 0 && int(named) < l.partitions
	suits := exists && (len(key) == 0 || l.isExpected(key, named))
	l.lacking = l.lacking || !exists
	l.highest = max(l.highest, named)
	isFirstMisfit := !suits && l.waited == 0
	if (len(l.keys) < maxLineKeys || isFirstMisfit) && len(key) <= maxLineKeyBytes {
		l.keys = l.keys.with(key, named)
	}
	if !suits || l.waited > 0 {
		l.waited++
	}
	if l.waited >= maxLineKeys {
		l.finish()
	}
}

func (l *linePartitions) isExpected(key []byte, named int32) bool {
	if len(l.expected) == 0 {
		return partitioner.Java.Partition(key, l.partitions) == named
	}
	return slices.ContainsFunc(l.expected, func(by partitioner.Name) bool { return by.Partition(key, l.partitions) == named })
}

// finish gives the warning, if one is due.
func (l *linePartitions) finish() {
	if l.done || l.waited == 0 {
		return
	}
	l.done = true
	source, size := l.source()
	isForeign := source != "" && source != partitioner.Java && len(l.expected) == 0
	switch {
	case l.rekeyed && isForeign:
		l.warn("The keys of the lines are where the %[1]s partitioner puts them, but -p auto places them by java. If their producers use %[1]s for this topic too, add --partitioner %[1]s.", source)
	case l.rekeyed:
	case isForeign && size == l.partitions:
		l.warn("The keys of the lines are where the %[1]s partitioner puts them, and keep their partitions. To write more records of these keys, add --partitioner %[1]s.", source)
	default:
		l.warn("The partitions in the lines do not match their keys in this topic of %s. A record keeps its partition if that exists; %s.",
			phrase.Counted(int64(l.partitions), "partition"), l.advice(source))
	}
}

// advice names the options that put the keys where the topic's producers will look for them.
func (l *linePartitions) advice(source partitioner.Name) string {
	by := source
	if len(l.expected) > 0 {
		by = l.expected[0]
	}
	switch {
	case by == partitioner.Java, by == "" && len(l.keys) == 0:
		return "-p auto lets all keys decide"
	case by == "":
		return "-p auto lets all keys decide, which suits only producers with Java's partitioner; see --partitioner"
	}
	return "-p auto --partitioner " + string(by) + " lets all keys decide"
}

// source returns the partitioner that placed the keys of the lines and the size of their topic, or nothing. That
// topic may have had partitions that no line names.
func (l *linePartitions) source() (by partitioner.Name, size int) {
	if len(l.keys) < minTellingKeys {
		return "", 0
	}
	if placers := l.keys.placers(l.partitions); len(placers) > 0 && !l.lacking {
		return placers[0], l.partitions
	}
	least := min(int(l.highest), maxSourcePartitions) + 1
	for size := least; size <= min(2*least, maxSourcePartitions); size++ {
		if placers := l.keys.placers(size); len(placers) > 0 {
			return placers[0], size
		}
	}
	return "", 0
}
