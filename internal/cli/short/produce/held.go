package produce

import (
	"time"

	"barnabas/client"
)

// The first records of a copy wait until their partitions have proved to suit the topic. If they do not, nothing has
// been written, and the command can be run again with an option. The wait ends early at these limits.
const (
	maxHeldBytes   = 8 << 20
	maxHeldRecords = 1000
	// maxInputPause is how long the input may have nothing, as that of consume --follow does.
	maxInputPause = 100 * time.Millisecond
)

// heldRecords are the records that wait, in the order of their lines.
type heldRecords struct {
	lines []heldLine
	bytes int
	ended bool // no further record waits
}

type heldLine struct {
	number int64
	record client.ProducerRecord
}

// sendOrHold sends a record, unless it is to wait.
func (s *sender) sendOrHold(number int64, record client.ProducerRecord) {
	h := &s.held
	if h.ended || !s.parser.target.isUnsettled() {
		s.sendHeld()
		s.sendRecord(number, record)
		return
	}
	h.lines = append(h.lines, heldLine{number: number, record: record})
	h.bytes += outlineOf(record).size
	if h.bytes >= maxHeldBytes || len(h.lines) >= maxHeldRecords {
		s.sendHeld()
	}
}

// sendHeld ends the wait, if any record waits.
func (s *sender) sendHeld() {
	if len(s.held.lines) == 0 {
		return
	}
	for _, line := range s.held.lines {
		s.sendRecord(line.number, line.record)
	}
	s.held = heldRecords{ended: true}
}
