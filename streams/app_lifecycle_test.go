package streams_test

import (
	"fmt"
	"regexp"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/streams"
)

func TestTheListenerSeesAnApplicationFromItsStartToItsEnd(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	run := func(end func(*running), want string) {
		t.Helper()
		var states []streams.AppState // read after Run has returned
		ran := make(chan struct{}, 1)
		b, _ := wordCount()
		app := start(t, addr, b, nil, streams.OnStateChange(func(s streams.AppState) {
			states = append(states, s)
			if s == streams.AppRunning && len(ran) == 0 {
				ran <- struct{}{}
			}
		}))
		if end != nil {
			testwait.Until(t, "the listener has seen the application run", func() bool { return len(ran) > 0 })
			end(app)
		}
		err := app.wait()
		if got := fmt.Sprint(states); !regexp.MustCompile(`^\[` + want + `\]$`).MatchString(got) {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
	const ran = "(rebalancing running )+(rebalancing )?"
	run(func(app *running) { app.stop(t) }, ran+"stopping stopped")
	run(func(*running) { produce(t, addr, client.ProducerRecord{Topic: "lines", Value: []byte("panic")}) }, ran+"stopping failed")
	check(t, newAdmin(t, addr).CreatePartitions(t.Context(), client.NewPartitions{Topic: "lines", Total: 5}))
	testwait.Until(t, "the topic has grown", func() bool {
		described, err := newAdmin(t, addr).DescribeTopics(t.Context(), "lines")
		return err == nil && len(described["lines"].Partitions) == 5
	})
	run(nil, "rebalancing stopping failed")
}
