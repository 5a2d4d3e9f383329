package reader

import (
	"strings"
	"testing"

	"barnabas/internal/remotelog/bucket"
)

func TestAnUnreadableSegmentIsReportedUntilItIsReadOrAnHourHasPassed(t *testing.T) {
	for _, suffix := range []bucket.Suffix{bucket.LogSuffix, bucket.IndexesSuffix, bucket.ManifestSuffix} {
		w := newWorld(t)
		s, own := w.shaped(0, shape{start: 10, batches: 100, size: 1000})
		expect := func(when string, n int) {
			t.Helper()
			if got, counted := w.reader.Unreadable(s.history()), w.reader.Stats().Unreadable; len(got) != n || counted != n {
				t.Fatalf("%s, %s: %+v, and %d are counted", suffix, when, got, counted)
			}
		}
		key, undo := w.change(own, suffix, func([]byte) []byte { return nil })
		w.mustRefuse(s, 10, key)
		w.settle()
		w.clock.Advance(2 * idleTime)
		expect("after the consumer has stopped", 1)
		if d := w.reader.Unreadable(s.history())[0]; d.Start != 10 || d.Last != 209 || !strings.Contains(d.Err.Error(), key) {
			t.Errorf("%s: %+v", suffix, d)
		}
		trimmed := s.history()
		trimmed.LogStart = 210
		if n := len(w.reader.Unreadable(trimmed)) + len(w.reader.Unreadable(w.source(1).history())); n > 0 {
			t.Errorf("%s: reported below the log start or for another partition", suffix)
		}
		w.clock.Advance(unreadableTime)
		expect("after an hour", 0)
		w.mustRefuse(s, 10, key)
		expect("after another read", 1)
		undo()
		w.awaitRepair(s, 10)
		expect("after the repair", 0)
	}
}
