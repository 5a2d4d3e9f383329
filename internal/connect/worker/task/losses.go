package task

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"barnabas/internal/base/phrase"
)

// lossKind is a way in which a record is not delivered as it was.
type lossKind int

const (
	skipped lossKind = iota
	dropped
	altered
	// gap counts times at which a table may have had changes without events, and no records.
	gap
	lossKinds
)

// The lines of a trace that count such records since the task started begin with these.
const (
	SkippedPrefix = "skipped: "
	DroppedPrefix = "dropped: "
	AlteredPrefix = "altered: "
	GapPrefix     = "gap: "
)

// losses counts a task's skipped, dropped and altered records for its status.
type losses struct {
	mu    sync.Mutex
	kinds [lossKinds]loss // guarded by mu
}

type loss struct {
	count int64
	last  string
	// line is the text for the first shown records, as of shownAt.
	line           string
	shown          int64
	first, shownAt time.Time
}

// add returns the new count. The description has no secret, and only a target's own error in it can quote a record.
func (l *losses) add(kind lossKind, description string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := &l.kinds[kind]
	k.count++
	if k.last != description {
		k.last = strings.Clone(description)
	}
	return k.count
}

// text returns a line for each kind that has occurred. Each new text is a write to the status topic, so a line
// changes only when its count has doubled or after stallRefresh.
func (l *losses) text(now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []string
	for kind, prefix := range [lossKinds]string{skipped: SkippedPrefix, dropped: DroppedPrefix, altered: AlteredPrefix, gap: GapPrefix} {
		k := &l.kinds[kind]
		if k.count == 0 {
			continue
		}
		if k.shown == 0 {
			k.first = now
		}
		if k.count >= 2*k.shown || (k.count > k.shown && now.Sub(k.shownAt) >= stallRefresh) {
			k.shown = k.count
			k.shownAt = now
			unit := "record"
			if lossKind(kind) == gap {
				unit = "time"
			}
			k.line = fmt.Sprintf("%s%s since %s; last: %s", prefix, phrase.Counted(k.count, unit), timestamp(k.first), phrase.Shorten(k.last, maxCause))
		}
		lines = append(lines, k.line)
	}
	return strings.Join(lines, "\n")
}
