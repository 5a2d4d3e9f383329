package streams_test

import (
	"testing"
	"time"

	"barnabas/serde"
	"barnabas/streams"
)

// TestDifferentialPatterns has the topologies of testdata/differential/PatternCases.java.
func TestDifferentialPatterns(t *testing.T) {
	t.Parallel()
	const size = 10 * time.Second
	text := serde.String()
	runDifferential(t, "pattern", map[string]differentialCase{
		"merge": {build: func(b *streams.Builder) {
			streams.FromPattern(b, plainTopic(`in-\d`)).Merge(plainStream(b, "in-10").Stream).To(plainTopic("out"))
		}},
		"windows": {build: func(b *streams.Builder) {
			in := streams.FromPattern(b, plainTopic(`in-\d`))
			windows := streams.AggregateWindows("windows", in, streams.Tumbling(size, 5*time.Second), streams.Reduce(text, concatTail))
			windows.Stream().To(streams.NewTopic("out", streams.WindowedSerde(text, size), text))
		}},
	})
}
