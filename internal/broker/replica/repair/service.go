package repair

import (
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/chans"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
	"barnabas/internal/storage/scrub"
)

// Options are what a Service needs of its broker. All but Simulation are needed.
type Options struct {
	Self   kafka.BrokerID
	Config func() *config.Broker
	Now    func() time.Time
	Random func(n int64) int64 // a number in [0, n)
	Log    *slog.Logger
	Stop   <-chan struct{} // closed when the broker stops

	Cleaners Cleaners
	// SpareBytes is the space that must remain free besides the copy of a segment.
	SpareBytes int64

	// Image returns the metadata that the partitions have applied. Registered reports whether
	// that has this process's registration; until then it may be older than the logs.
	Image      func() *image.Image
	Registered func() bool

	Address     func(kafka.BrokerID) (address string, ok bool)
	Peer        peer.Options
	BrokerEpoch func() kafka.BrokerEpoch

	// Simulation, if set, replaces the system's clock and the connections to other brokers.
	Simulation Simulation
}

// Simulation is all that Run and Scrub block on, provided that Scrub starts after the recovery.
type Simulation interface {
	Clock
	// Exchange sends a request to a broker and blocks until it has a response or an error.
	Exchange(to kafka.BrokerID, request kmsg.Request) (kmsg.Response, error)
}

// Cleaners is the compaction of the broker's logs.
type Cleaners interface {
	// Reserve keeps compaction away from a replica; ok is false while it is being compacted.
	Reserve(logmanager.Replica) (release func(), ok bool)
	// Forget drops what compaction remembers of a replica, such as that it is uncleanable.
	Forget(logmanager.Replica)
}

// Partition is a partition that the broker hosts. Implementations are comparable.
type Partition interface {
	ID() kafka.TopicIDPartition
	// Role takes no lock.
	Role() Role
	// Rolled is called under the append lock after the log was rolled, so that it is checkpointed.
	Rolled()
	Leadership
}

// Leadership lets a damaged leader make way for another replica.
type Leadership interface {
	// CanHandOver reports whether this broker leads and another in-sync replica could.
	CanHandOver() bool
	// Withdraw asks the controller to treat the replica as offline. It may be repeated.
	Withdraw()
	// Restore ends the withdrawal.
	Restore()
}

// Role is what a partition is at one moment. If it is neither Opening nor Online, it has no log
// any more.
type Role struct {
	Opening, Online bool
	LeaderEpoch     kafka.LeaderEpoch
	Log             *commitlog.Log  // nil while opening
	Dir             *logmanager.Dir // may be nil unless Online
	Replica         Replica         // the partition in Dir
}

// Replica is a partition in one log directory. The scrub checks those entries of a directory
// that implement it.
type Replica interface {
	logmanager.Replica
	Partition() Partition
}

// Service checks and repairs the logs of one broker. Its methods are safe for concurrent use.
type Service struct {
	opts  Options
	clock Clock
	queue queue
}

// New starts no goroutine: the caller runs Run, and Scrub for each log directory.
func New(o Options) *Service {
	var clock Clock = systemClock{stop: o.Stop}
	if o.Simulation != nil {
		clock = o.Simulation
	}
	return &Service{opts: o, clock: clock, queue: queue{wake: make(chan struct{}, 1), jobs: map[Partition]*job{}}}
}

// Suspect asks for a check near an offset, or of the whole log (-1). It does not block, and may be
// called under the append lock.
func (s *Service) Suspect(p Partition, near kafka.Offset) {
	s.queue.request(p, func(w *work) { w.suspect(near) })
}

// Opened marks the damage that opening a log has found, asks for its repair, and counts the files
// that the opening has rebuilt. It is called before the log is first read.
func (s *Service) Opened(p Partition, log *commitlog.Log, report *commitlog.OpenReport) {
	if damage := slices.Concat(report.Damages, report.Gaps); len(damage) > 0 {
		log.MarkDamage(damage)
		s.queue.request(p, func(w *work) {
			for _, d := range damage {
				w.suspect(d.Segment)
			}
		})
	}
	s.queue.done[KindProducerSnapshot].Add(int64(len(report.BadSnapshots)))
	if report.BadEpochs != nil {
		s.queue.done[KindLeaderEpochs].Add(1)
	}
}

// ReplaceCompacted runs one step of a repair on the caller's goroutine: it replaces all records of
// an online, compacted log by those of a source. It lets tests control the source.
func (s *Service) ReplaceCompacted(p Partition, from scrub.Source) error {
	return s.newRepair(&job{p: p}, p.Role()).replaceCompacted(from)
}

func (s *Service) stopping() bool {
	return chans.IsClosed(s.opts.Stop)
}
