package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const epochFileName = "leader-epoch-checkpoint"

// epochStart is one entry of a leader epoch file.
type epochStart struct {
	epoch  int32
	offset int64
}

// parseEpochFile reads a leader epoch file. It reports false unless the file is exactly as a broker would
// write it, and both its epochs and its offsets go up.
func parseEpochFile(content string) (history []epochStart, valid bool) {
	lines := strings.Split(content, "\n")
	if len(lines) < 3 {
		return nil, false
	}
	entries := lines[2 : len(lines)-1]
	var canonical strings.Builder
	fmt.Fprintf(&canonical, "0\n%d\n", len(entries))
	previous := epochStart{epoch: -1, offset: -1}
	for _, line := range entries {
		var e epochStart
		if _, err := fmt.Sscanf(line, "%d %d", &e.epoch, &e.offset); err != nil {
			return nil, false
		}
		if e.epoch <= previous.epoch || e.offset <= previous.offset {
			return nil, false
		}
		fmt.Fprintf(&canonical, "%d %d\n", e.epoch, e.offset)
		history = append(history, e)
		previous = e
	}
	return history, content == canonical.String()
}

// describesCompactedLog reports whether a log has gaps, and an epoch file has the right epoch for each of
// its batches.
//
// Suppose that epoch 43 ends with the batch at 2530, and that the next batch, at 2539, has epoch 44. Then
// nothing in the log says at which offset from 2531 to 2539 epoch 44 began. The replicas differ in that
// anyway, and each value leads to the same batches in a truncation.
func describesCompactedLog(epochFile string, log storedLog) bool {
	history, valid := parseEpochFile(epochFile)
	if !valid {
		return false
	}
	epochAt := func(offset int64) int32 {
		epoch := int32(-1)
		for _, e := range history {
			if e.offset <= offset {
				epoch = e.epoch
			}
		}
		return epoch
	}
	hasGap := false
	for i, b := range log {
		if epochAt(b.first()) != b.epoch() || epochAt(b.end()-1) != b.epoch() {
			return false
		}
		hasGap = hasGap || (i > 0 && log[i-1].end() < b.first())
	}
	return hasGap
}

// repairedAfterStop is repaired for a bit that was flipped while the node was down. The node then has no
// leader epoch history in memory to compare the file with, so it can only find what the batches contradict.
func (d *damage) repairedAfterStop() error {
	unrepaired := d.repaired()
	if unrepaired == nil || filepath.Base(d.file) != epochFileName {
		return unrepaired
	}
	content, err := os.ReadFile(d.file)
	if err != nil {
		return err
	}
	log, err := readSegments(segmentsIn(filepath.Dir(d.file)))
	if err != nil {
		return err
	}
	if describesCompactedLog(string(content), log) {
		return nil
	}
	return unrepaired
}
