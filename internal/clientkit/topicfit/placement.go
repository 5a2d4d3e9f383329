package topicfit

import (
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/clientkit/partitioner"
)

// maxEarlierPartitions bounds the search for the size that a topic had before partitions were added.
const maxEarlierPartitions = 512

// Placement finds the partition that the topic's other producers give a key. It is safe for concurrent use.
type Placement struct {
	partitions int
	recent     Keys
	found      map[string][]int32 // the partitions of each recent key
	// fitting are the partitioners that explain the recent keys best. It is empty if none explains them.
	fitting []partitioner.Name
	// earlier is the number of partitions before some were added, or 0 if the recent keys do not show that.
	earlier int
}

// NewPlacement detects the partitioner of a sample. partitions is the size of the topic, and at least 1.
func NewPlacement(recent []client.Record, partitions int) *Placement {
	p := &Placement{partitions: partitions, found: map[string][]int32{}}
	for _, r := range recent {
		key := string(r.Key)
		if key != "" && !slices.Contains(p.found[key], r.Partition) {
			p.found[key] = append(p.found[key], r.Partition)
			p.recent = append(p.recent, placedKey{key: key, partition: r.Partition})
		}
	}
	p.fitting = p.bestBy(func(by partitioner.Name) int { return len(p.recent.misplaced(by, partitions)) })
	if len(p.fitting) == 0 {
		p.fitting = p.bestBy(func(by partitioner.Name) int {
			_, _, strays := p.growth(by)
			return strays
		})
	}
	if len(p.fitting) > 0 {
		if size, explained, strays := p.growth(p.fitting[0]); explained >= MinKeys && explained > 3*strays {
			p.earlier = size
		}
	}
	return p
}

// bestBy returns the partitioners with the fewest strays, which must be under a quarter of the keys: even with two
// partitions, another partitioner disagrees about half of them. Java's is the default, so it wins a tie.
func (p *Placement) bestBy(countStrays func(partitioner.Name) int) (best []partitioner.Name) {
	fewest := max(len(p.recent)-1, 0) / 4
	for _, by := range partitioner.All() {
		switch strays := countStrays(by); {
		case strays < fewest:
			fewest = strays
			best = []partitioner.Name{by}
		case strays == fewest && !slices.Contains(best, partitioner.Java):
			best = append(best, by)
		}
	}
	return best
}

// growth returns the smaller size of the topic that explains most of the keys which a partitioner misplaces now.
func (p *Placement) growth(by partitioner.Name) (size, explained, strays int) {
	misplaced := p.recent.misplaced(by, p.partitions)
	strays = len(misplaced)
	for n := 1; n < min(p.partitions, maxEarlierPartitions) && strays > 0; n++ {
		if left := len(misplaced.misplaced(by, n)); left < strays {
			size = n
			strays = left
		}
	}
	return size, len(misplaced) - strays, strays
}

// Detected returns the partitioner of the recent keys. It returns false if there are none, or if they fit no
// partitioner or several.
func (p *Placement) Detected() (partitioner.Name, bool) {
	if len(p.recent) == 0 || len(p.fitting) != 1 {
		return "", false
	}
	return p.fitting[0], true
}

// IsOrderly reports whether the recent keys show that one partitioner fills the topic at its present size, and this
// partition too. An unfinished copy of a grown topic does not: the partition is empty, or has keys of the former size.
func (p *Placement) IsOrderly(partition int32) bool {
	by, isDetected := p.Detected()
	if !isDetected || len(p.recent) < MinKeys || 4*len(p.recent.misplaced(by, p.partitions)) >= len(p.recent) {
		return false
	}
	own := slices.DeleteFunc(slices.Clone(p.recent), func(k placedKey) bool { return k.partition != partition })
	return 8*len(own.misplaced(by, p.partitions)) < len(own) // growth misplaces at least half of the older keys
}

// Partition returns the partition for a record, or -1 for a null key, which may go anywhere. A nil value is a
// tombstone. It fails if the evidence is contradictory for this key, so that the user must choose.
func (p *Placement) Partition(key, value []byte) (int32, error) {
	if key == nil {
		return -1, nil
	}
	partition, err := p.choose(key)
	if err != nil || value != nil {
		return partition, err
	}
	for _, other := range p.found[string(key)] {
		if other != partition {
			return 0, fmt.Errorf("the tombstone would go to partition %d, but its key has a record in partition %d", partition, other)
		}
	}
	if p.earlier > 0 && len(key) > 0 {
		if before := p.fitting[0].Partition(key, p.earlier); before != partition {
			return 0, fmt.Errorf("the tombstone would go to partition %d, but its key was in partition %d when the topic had %s",
				partition, before, phrase.Counted(int64(p.earlier), "partition"))
		}
	}
	return partition, nil
}

func (p *Placement) choose(key []byte) (int32, error) {
	found := p.found[string(key)]
	switch {
	case len(p.fitting) > 0:
		partition := p.fitting[0].Partition(key, p.partitions)
		for _, other := range p.fitting[1:] {
			if other.Partition(key, p.partitions) != partition {
				return 0, fmt.Errorf("the topic's recent keys fit both the %s and the %s partitioner, which put this key in different partitions", p.fitting[0], other)
			}
		}
		return partition, nil
	case len(found) == 1:
		return found[0], nil
	case len(key) == 0, len(p.found) < MinKeys:
		return partitioner.Java.Partition(key, p.partitions), nil
	}
	return 0, fmt.Errorf("no known partitioner puts the topic's %s where they are, so this record may miss the earlier ones of its key",
		phrase.Counted(int64(len(p.found)), "recent key"))
}
