package runtime

import (
	"maps"
	"sync"

	"barnabas/client"
)

// holdGauges show why results are held back.
type holdGauges struct {
	mu   sync.Mutex
	held map[int]int64                               // tasks, by thread
	lags map[*survey]map[client.TopicPartition]int64 // of the surveys in progress
}

func (g *holdGauges) setHeld(thread int, tasks int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held == nil {
		g.held = map[int]int64{}
	}
	g.held[thread] = tasks
}

// setLags replaces the lags of a survey. nil removes them.
func (g *holdGauges) setLags(s *survey, lags map[client.TopicPartition]int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lags == nil {
		g.lags = map[*survey]map[client.TopicPartition]int64{}
	}
	g.lags[s] = lags
	if lags == nil {
		delete(g.lags, s)
	}
}

// read returns the number of held tasks, and the offsets that upstream tasks have to process before they go on.
func (g *holdGauges) read() (held, lag int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tasks := range g.held {
		held += tasks
	}
	all := map[client.TopicPartition]int64{} // several surveys can follow one partition
	for _, lags := range g.lags {
		maps.Copy(all, lags)
	}
	for _, n := range all {
		lag += n
	}
	return held, lag
}
