package produce

import (
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/topicfit"
)

const (
	// maxLineKeys is how many lines are examined to tell their partitioner.
	maxLineKeys = 64
	// maxLineKeyBytes is the size of the largest key that is kept.
	maxLineKeyBytes = 4 << 10
	// maxSourcePartitions is the size of the largest topic that the lines are taken to come from.
	maxSourcePartitions = 4096
)

// lineSource warns if -p auto places keys by Java's partitioner although another one placed them in the topic
// that the lines come from. That is no reason to refuse: the producers of the new topic are not known.
type lineSource struct {
	warn    func(format string, args ...any)
	keys    topicfit.Keys
	highest int32 // the highest partition that a line has named
}

func (l *lineSource) add(key []byte, named int32) {
	l.highest = max(l.highest, named)
	if len(l.keys) < maxLineKeys && len(key) <= maxLineKeyBytes {
		l.keys = l.keys.With(key, named)
	}
}

// finish gives the warning, if one is due. The source may have had partitions that no line names.
func (l *lineSource) finish() {
	least := min(int(l.highest), maxSourcePartitions) + 1
	for size := least; size <= min(2*least, maxSourcePartitions) && len(l.keys) >= topicfit.MinKeys; size++ {
		fitting := l.keys.Partitioners(size)
		if len(fitting) == 0 {
			continue
		}
		if fitting[0] != partitioner.Java {
			l.warn("The keys of the lines are where the %[1]s partitioner puts them, but -p auto places them by java. If their producers use %[1]s for this topic too, add --partitioner %[1]s.", fitting[0])
		}
		return
	}
}
