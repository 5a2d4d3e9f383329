package cut

import (
	"maps"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// choice is the state of Choose.
type choice struct {
	logs map[kafka.TopicPartition]*Log
	idle Idle
	// lastReading is the number of the last reading of the ends before the positions were read.
	lastReading int
	// epochs has the epoch of each producer's last transaction of version 2 in the cut.
	epochs map[kafka.ProducerID]kafka.ProducerEpoch
	// written has the last offset that a transaction of the cut has written to each log. consumed has the highest
	// position that such a transaction has committed for each log.
	written, consumed map[*Log]kafka.Offset
}

// Choose decides which transactions belong to a cut, and returns where it could not decide. Each log must
// have been followed to its end in the same round. Afterward the logs have only the transactions that are
// open or left out.
func Choose(logs map[kafka.TopicPartition]*Log, idle Idle) state.Undecided {
	c := choice{logs: logs, idle: idle, epochs: map[kafka.ProducerID]kafka.ProducerEpoch{}, written: map[*Log]kafka.Offset{}, consumed: map[*Log]kafka.Offset{}}
	for _, l := range logs {
		c.lastReading = max(c.lastReading, len(l.LaterEnds))
	}
	producers := version1ProducersOf(logs)
	// Each included transaction can make the cut depend on others, of either version, so the rules are applied until
	// they add nothing.
	for grown := true; grown; {
		for c.findVersion2() {
			c.includeVersion2()
		}
		grown = false
		for _, v1 := range producers {
			grown = c.includeVersion1(v1) || grown
		}
	}
	undecided := c.describeUndecided(producers)
	for _, l := range logs {
		l.finishCut()
	}
	return undecided
}

// dependsOn reports whether the cut needs a committed part, because a transaction of the cut may have read it
// (invariant 2). That is so if the part's marker precedes a record of such a transaction in the same partition, or if
// such a transaction has committed a position past the part's first record. These are rules 2 and 3 under
// "Transactions" in docs/design/backup.md, which are numbered apart from the invariants.
func (c *choice) dependsOn(l *Log, p *part) bool {
	return p.Marker < c.written[l] || p.First < c.consumed[l]
}

// findVersion2 looks for transactions of version 2 that belong to the cut, because a marker is below a first end (rule
// 1 of the design page) or the cut depends on a part. It records their epochs, and reports whether it has found a new
// one.
//
// Such a transaction had committed before the last first end was read. The ends are read later, so all its records
// have been followed, even in a partition where its marker has not.
func (c *choice) findVersion2() (found bool) {
	for _, l := range c.logs {
		for p := range l.all {
			epoch, ok := c.epochs[p.Producer]
			alreadyFound := ok && epoch >= p.Epoch
			if !p.Version2 || alreadyFound {
				continue
			}
			if p.Marker < l.FirstEnd || c.dependsOn(l, p) {
				c.epochs[p.Producer] = p.Epoch
				found = true
			}
		}
	}
	return found
}

// includeVersion2 includes all parts of the transactions that were found, also those that still look open. It includes
// the earlier committed transactions of the same producers too (rule 4 of the design page).
func (c *choice) includeVersion2() {
	for _, l := range c.logs {
		for p := range l.all {
			epoch, ok := c.epochs[p.Producer]
			if !ok || p.Included {
				continue
			}
			sameTransaction := p.Epoch == epoch
			committedEarlier := p.Epoch < epoch && p.Committed
			if sameTransaction || committedEarlier {
				c.include(l, p)
			}
		}
	}
}

func (c *choice) include(l *Log, p *part) {
	p.Included = true
	c.written[l] = max(c.written[l], p.Last)
	for _, commit := range p.commits {
		input := c.logs[kafka.TopicPartition{Topic: commit.Topic, Partition: commit.Partition}]
		// Suppose that the input topic was deleted after this commit, and created again. The position is then about
		// the old topic, and must not pull transactions of the new one into the cut. The coordinator writes a
		// tombstone for the positions of a deleted topic, so a commit that a tombstone follows is ignored here.
		deleted := l.commits.hasLater(commit) && l.commits[commit.CommitKey].Deleted
		if input != nil && !deleted {
			c.consumed[input] = max(c.consumed[input], commit.Offset)
		}
	}
}

// finishCut moves the commits of the included parts to the log, for TakeCommits, and drops what no later cut needs. An
// included part that is still open stays until its marker arrives.
func (l *Log) finishCut() {
	for p := range l.all {
		if p.Included {
			l.commits.addAll(p.commits)
			p.commits = nil
		}
	}
	l.drop(func(p *part) bool { return p.Included && p.Committed })
	for p := range l.all {
		maps.DeleteFunc(p.commits, func(_ state.CommitKey, commit state.Commit) bool { return l.commits.hasLater(commit) })
	}
}
