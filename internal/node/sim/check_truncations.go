package sim

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/protocol/kafka"
)

// The beginnings of the lines with which a broker reports that it drops acknowledged records. It logs
// the ERROR for those that it took for committed, as after an unclean election.
const (
	acknowledgedDropReport = `level=WARN msg="truncated records that this broker had acknowledged to producers with acks=1`
	committedDropReport    = `level=ERROR msg="truncated a log below its high watermark`
)

var reportedRange = regexp.MustCompile(` partition=` + topicName + `-(\d+) .* first_offset=(\d+) last_offset=(\d+)`)

// dropReport is such a line.
type dropReport struct {
	number       int
	first, last  kafka.Offset
	acknowledged bool // it is the WARN
}

func (r dropReport) covers(b partitionBatch) bool {
	return b.number == r.number && r.first <= b.batch.base && b.batch.next-1 <= r.last
}

// partitionBatch is a batch of one partition.
type partitionBatch struct {
	number int
	batch  entry
}

// noteTruncation takes in the batches that the log of a running broker has lost.
func (p *process) noteTruncation(number int, lost entries) {
	for _, e := range lost {
		if b := (partitionBatch{number: number, batch: e}); p.acknowledged[b] {
			delete(p.acknowledged, b)
			p.dropped = append(p.dropped, b)
		}
	}
}

// noteDropReport takes in a log line that reports a truncation.
func (p *process) noteDropReport(line string) {
	found := reportedRange.FindStringSubmatch(line)
	if found == nil {
		p.w.fail(DropsAreReported, "broker %d names no partition or no offsets: %s", p.id, line)
		return
	}
	parse := func(digits string) int {
		n, err := strconv.Atoi(digits)
		p.w.must(err)
		return n
	}
	p.dropReports = append(p.dropReports, dropReport{
		number: parse(found[1]), first: kafka.Offset(parse(found[2])), last: kafka.Offset(parse(found[3])),
		acknowledged: strings.HasPrefix(line, acknowledgedDropReport),
	})
}

// checkDropReports checks at the end of an event that the broker has reported each acknowledged batch that
// it has dropped. A committed batch is not lost when one replica drops it, for example to copy the log again.
//
// In turn, each WARN must cover such a batch. Its range may include other records, so where a truncation
// takes several rounds, a WARN may also continue the one before.
func (c *recordChecker) checkDropReports(p *process) {
	for _, b := range p.dropped {
		h := c.partitions[b.number]
		if c.isStillCommitted(b) {
			continue
		}
		c.w.counts["acknowledged batch truncated"]++
		if !slices.ContainsFunc(p.dropReports, func(r dropReport) bool { return r.covers(b) }) {
			c.w.fail(DropsAreReported, "%s: broker %d has dropped %v, which it had acknowledged; it reports %+v", h.name, p.id, b.batch, p.dropReports)
		}
	}
	for _, r := range p.dropReports {
		if !r.acknowledged {
			continue
		}
		continues := r.last+1 == p.reportedFrom[r.number]
		if !continues && !slices.ContainsFunc(p.dropped, r.covers) {
			c.w.fail(LossesAreReal, "%s: broker %d reports offsets %d to %d, but has acknowledged none of them", c.partitions[r.number].name, p.id, r.first, r.last)
		}
		p.reportedFrom[r.number] = r.first
	}
	p.dropped = nil
	p.dropReports = nil
}

// isStillCommitted reports whether a batch that one replica has dropped is committed in the partition.
// The checker's own history stops growing at an unclean election. From then on the evidence is that the
// leader has the very same batch in its local log, below its high watermark.
func (c *recordChecker) isStillCommitted(b partitionBatch) bool {
	if h := c.partitions[b.number]; !h.forked {
		return h.committed.contains(b.batch)
	}
	leader := c.w.leaderMirror(b.number)
	committed := leader.entries.contains(b.batch) && b.batch.next <= leader.highWatermark
	if committed {
		c.w.counts[caseCopiedAgainAfterFork]++
	}
	return committed
}
