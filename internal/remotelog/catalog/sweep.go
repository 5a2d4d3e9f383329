package catalog

import (
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// SweepOptions is what a sweep knows besides the catalog.
type SweepOptions struct {
	Now kafka.TimestampMs
	// Exists reports whether the cluster has a partition with that topic id.
	Exists func(kafka.TopicIDPartition) bool
	// UploadTimeout is the age at which an unfinished upload is abandoned. It must be far longer than
	// an uploader may take to record the end of its upload: a replica may rely on that record at once.
	// Zero is a day.
	UploadTimeout time.Duration
}

// Sweep is what the leader of a partition of the metadata topic cleans up.
type Sweep struct {
	// Delete has abandoned uploads, unfinished deletions and the segments of deleted partitions.
	Delete []remotelog.Segment
	// Finished are the deleted partitions that have no segment left and are not yet recorded as
	// PartitionDeleteFinished.
	Finished []kafka.TopicIDPartition
	// Unknown are the partitions with segments that neither exist nor were recorded as deleted, as
	// after a recovery of the quorum. They are only reported.
	Unknown []kafka.TopicIDPartition
	// Deadline is the time at which the sweep changes if nothing else happens, or Never.
	Deadline kafka.TimestampMs
}

// Sweep decides for all partitions. The catalog must have been read to its end. A partition that
// exists is treated as live even if its deletion was recorded. Segments with broker id -1 are spared
// for a day, because a restore writes them before it creates their topic.
func (c *Catalog) Sweep(options SweepOptions) Sweep {
	if options.UploadTimeout <= 0 {
		options.UploadTimeout = 24 * time.Hour
	}
	s := sweeper{options: options, sweep: Sweep{Deadline: Never}}
	for _, id := range c.Partitions() {
		p := c.partition(id)
		switch {
		case c.Doubt(id) != nil:
		case options.Exists(id):
			s.sweepLive(p)
		case p.deletion != PartitionLive:
			s.sweepDeleted(p)
		default:
			s.reportUnknown(p)
		}
	}
	return s.sweep
}

// sweeper builds one sweep.
type sweeper struct {
	options SweepOptions
	sweep   Sweep
}

func (s *sweeper) sweepLive(p *partition) {
	for _, e := range p.sortedPending() {
		if !s.isSpared(e) && s.hasAge(e, s.options.UploadTimeout) {
			s.delete(p, e)
		}
	}
}

func (s *sweeper) sweepDeleted(p *partition) {
	if len(p.byID) == 0 && p.deletion != PartitionDeleteFinished {
		s.sweep.Finished = append(s.sweep.Finished, p.id)
	}
	for _, entries := range [][]*entry{p.sortedPending(), p.finished} {
		for _, e := range entries {
			if len(s.sweep.Delete) == MaxDeletions {
				return
			}
			if !s.isSpared(e) {
				s.delete(p, e)
			}
		}
	}
}

func (s *sweeper) reportUnknown(p *partition) {
	for _, entries := range [][]*entry{p.finished, p.sortedPending()} {
		for _, e := range entries {
			if !s.isSpared(e) {
				s.sweep.Unknown = append(s.sweep.Unknown, p.id)
				return
			}
		}
	}
}

func (s *sweeper) delete(p *partition, e *entry) {
	if len(s.sweep.Delete) < MaxDeletions {
		s.sweep.Delete = append(s.sweep.Delete, e.segment(p.id))
	}
}

func (s *sweeper) isSpared(e *entry) bool {
	return e.broker == kafka.NoBroker && !s.hasAge(e, restoreGrace)
}

// hasAge reports whether the last event of a segment is old enough. If not, the time at which it
// will be becomes a deadline of the sweep.
func (s *sweeper) hasAge(e *entry, age time.Duration) bool {
	at := later(e.eventTime, age)
	if at > s.options.Now {
		s.sweep.Deadline = min(s.sweep.Deadline, at)
	}
	return at <= s.options.Now
}
