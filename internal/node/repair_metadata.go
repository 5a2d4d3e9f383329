package node

import (
	"errors"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/broker/replica"
	"barnabas/internal/node/metrics"
)

const (
	// firstMetadataScrub is how long after the start the first pass begins.
	firstMetadataScrub = 5 * time.Second
	// metadataScrubPause is the shortest time between regular passes. They read at most a
	// hundredth of the time, so a large log is read less often.
	metadataScrubPause = 15 * time.Second
	// metadataRepairPause is the shortest time between passes that the quorum asks for.
	metadataRepairPause = 250 * time.Millisecond
)

func (n *shared) collectRepairMetrics(s *metrics.Scrape) {
	status := n.quorum.Status()
	s.Set(metrics.MetadataDamagedFiles, float64(status.DamagedFiles))
	s.Set(metrics.QuorumRecovering, oneIf(status.Recovering))
	n.dirs.CollectMetrics(s)
}

var errScrubStopped = errors.New("the node is stopping")

// scrubMetadata checks the files of the metadata log and of the log directories until the node
// stops. With the scrub disabled it only repairs what a read has found.
func (n *Node) scrubMetadata() {
	interval := n.config.Logs.ScrubInterval
	for pause := firstMetadataScrub; ; {
		due, cancel := n.after(min(pause, interval))
		if !n.config.Logs.ScrubEnable {
			due = nil
		}
		select {
		case <-due:
			n.scrubDirectories()
		case <-n.quorum.ScrubWanted():
		case <-n.stop:
			cancel()
			return
		}
		cancel()
		reading, err := n.scrubQuorum()
		if !n.sleep(metadataRepairPause) {
			return
		}
		if err != nil {
			n.log.Warn("the scrub cannot read the metadata log", "error", err)
		}
		pause = max(metadataScrubPause, 100*reading)
	}
}

// scrubQuorum makes one pass over the metadata log and returns how long the rate limit made it.
func (n *Node) scrubQuorum() (reading time.Duration, err error) {
	var owed time.Duration
	err = n.quorum.Scrub(func(bytes int) error {
		owed += time.Duration(int64(bytes) * int64(time.Second) / n.config.Logs.ScrubBytesPerSecond)
		if owed >= 20*time.Millisecond {
			n.sleep(owed)
			reading = reading + owed
			owed = 0
		}
		if chans.IsClosed(n.stop) {
			return errScrubStopped
		}
		return nil
	})
	return reading + owed, err
}

// sleep waits for d and reports false if the node stops first.
func (n *shared) sleep(d time.Duration) bool {
	over, cancel := n.after(d)
	defer cancel()
	select {
	case <-over:
		return true
	case <-n.stop:
		return false
	}
}

// scrubDirectories rewrites meta.properties and the checkpoints from memory where they differ.
func (n *Node) scrubDirectories() {
	var used []*replica.Dir
	if n.broker != nil && chans.IsClosed(n.serving) {
		used = n.broker.replicas.Dirs()
	}
	n.dirs.Scrub(used, func(path string, err error) {
		if !n.stopping.Load() {
			n.log.Warn("the scrub cannot check the files of a log directory", "dir", path, "error", err)
		}
	})
}
