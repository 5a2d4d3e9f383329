package produce

import (
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/topicfit"
)

// The values of --partition that are no number.
const (
	byKeys  = "auto"
	byLines = "keep"
)

// settlingKeys is the number of keyed lines after which the partitions that lines name are trusted. A later misfit is
// a stray of the source, which a copy keeps, and must not end that copy halfway.
const settlingKeys = 64

// maxChanceFits is how many misfits may wait for a line with the size of its source. consume adds that only once no
// partitioner explains its keys, and the first ones may fit one by chance. More show that the source uses that one.
const maxChanceFits = 12

// placement chooses the partitions of records.
type placement struct {
	partitions int
	mode       string           // byKeys, byLines, or empty
	chosen     partitioner.Name // empty unless the user has named one
	recent     *topicfit.Placement
	// candidates are the partitioners that the topic's producers may use, and that agree with all lines so far. It is
	// empty if the topic's own keys fit none, so that nothing shows a line's partition to be wrong.
	candidates []partitioner.Name
	agreed     int
	source     *lineSource // nil unless the topic leaves open which partitioner -p auto needs
	// explaining are all partitioners that agree with the lines so far, whichever the topic uses.
	explaining []partitioner.Name
	chanceFits int
	// The current line names a source of this topic's size, or comes from consume and names no size yet.
	hasSameSize, awaitsSize bool
}

func newPlacement(c *short.Call, recent []client.Record, partitions int) *placement {
	p := &placement{partitions: partitions, mode: c.Get("partition"), chosen: partitioner.Name(c.Get("partitioner"))}
	p.recent = topicfit.NewPlacement(recent, partitions)
	p.explaining = partitioner.All()
	detected, isDetected := p.recent.Detected()
	switch {
	case p.chosen != "":
		p.candidates = []partitioner.Name{p.chosen}
	case !slices.ContainsFunc(recent, func(r client.Record) bool { return len(r.Key) > 0 }):
		p.candidates = partitioner.All()
		p.source = &lineSource{warn: c.Warnf}
	case isDetected:
		p.candidates = []partitioner.Name{detected}
	}
	return p
}

// place returns the partition of a record, or nil if any will do. The record has the partition that its line names.
func (p *placement) place(r client.ProducerRecord) (*int32, error) {
	if r.Partition == nil || *r.Partition < 0 {
		return p.placeByKey(r)
	}
	named := *r.Partition
	exists := int(named) < p.partitions
	switch {
	case p.mode == byKeys:
		if p.source != nil && p.partitions > 1 {
			p.source.add(r.Key, named)
		}
		return p.placeByKey(r)
	case p.mode == byLines && !exists:
		return nil, tool.WithHint(fmt.Errorf("the topic has no partition %d", named), "-p auto lets the keys choose the partitions.")
	case p.mode == byLines:
		return r.Partition, nil
	case len(r.Key) == 0, p.partitions == 1:
		return new(named % int32(p.partitions)), nil // the records of one partition stay in order
	case !exists && len(p.candidates) == 1 && p.agreed >= topicfit.MinKeys:
		// As from six partitions to three, where the lines of the first three all agree.
		return new(p.candidates[0].Partition(r.Key, p.partitions)), nil
	case !exists:
		return nil, p.misfit(fmt.Errorf("it names partition %d, but the topic has %s", named, phrase.Counted(int64(p.partitions), "partition")))
	case r.Value == nil: // a tombstone belongs where its record was, also if partitions were added since
	case !p.accepts(r.Key, named):
		return nil, p.misfit(fmt.Errorf("it names partition %d, but in this topic of %s the %s partitioner puts its key in partition %d",
			named, phrase.Counted(int64(p.partitions), "partition"), p.candidates[0], p.candidates[0].Partition(r.Key, p.partitions)))
	}
	return r.Partition, nil
}

// noteSource must precede place for a JSON line.
func (p *placement) noteSource(line []byte) {
	if len(p.candidates) > 0 && p.agreed < settlingKeys {
		size := recordline.SourcePartitions(line)
		p.hasSameSize = size == p.partitions
		p.awaitsSize = size == 0 && recordline.IsWritten(line)
	}
}

// accepts reports whether a line may keep the partition that it names. A copy from a topic of this size has the
// placement of its source, whatever has caused that, unless the user or this topic's keys say otherwise.
func (p *placement) accepts(key []byte, named int32) bool {
	if len(p.candidates) == 0 || p.agreed >= settlingKeys {
		return true
	}
	p.explaining = slices.DeleteFunc(p.explaining, func(by partitioner.Name) bool { return by.Partition(key, p.partitions) != named })
	switch {
	case p.agrees(key, named):
		return true
	case p.chosen != "", p.recent.IsOrderly(named):
		return false
	case p.hasSameSize:
		p.agreed = settlingKeys
		p.candidates = nil
		return true
	case p.awaitsSize && len(p.explaining) > 0 && p.chanceFits < maxChanceFits:
		p.chanceFits++
		p.agreed++
		return true
	}
	return false
}

// agrees reports whether the topic's producers may put a key in the partition that its line names.
func (p *placement) agrees(key []byte, named int32) bool {
	left := slices.DeleteFunc(slices.Clone(p.candidates), func(by partitioner.Name) bool { return by.Partition(key, p.partitions) != named })
	if len(left) == 0 {
		return false
	}
	p.candidates = left
	p.agreed++
	return true
}

// isUnsettled reports whether lines have kept their partitions that a further one may show to fit only by chance.
func (p *placement) isUnsettled() bool { return p.agreed > 0 && p.agreed < settlingKeys }

func (p *placement) misfit(err error) error {
	advice := "-p auto lets the keys choose the partitions"
	if p.source != nil {
		advice += ", with --partitioner if the topic's producers do not use Java's"
	}
	const keep = "-p keep writes each record to the partition of its line"
	if p.hasSameSize {
		return tool.WithHint(err, "%s. %s.", keep, advice)
	}
	return tool.WithHint(err, "%s. %s.", advice, keep)
}

func (p *placement) placeByKey(r client.ProducerRecord) (*int32, error) {
	switch {
	case r.Key == nil:
		return nil, nil
	case p.chosen != "":
		return new(p.chosen.Partition(r.Key, p.partitions)), nil
	}
	partition, err := p.recent.Partition(r.Key, r.Value)
	if err != nil {
		return nil, tool.WithHint(err, "-p N chooses the partition, and --partitioner the rule of a client, such as java.")
	}
	return &partition, nil
}

// finish gives a warning that has waited for more lines.
func (p *placement) finish() {
	if p.source != nil {
		p.source.finish()
	}
}
