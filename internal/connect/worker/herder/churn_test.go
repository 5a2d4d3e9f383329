package herder

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/internal/base/testwait"
)

// Requests follow each other without a pause, so they overlap the rebalances that they cause.
func TestGroupConvergesAfterRandomChanges(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newCluster(t)
			r := rand.New(rand.NewPCG(seed, 0))
			c.group.ExactlyOnce = []string{"disabled", "enabled"}[seed%2]
			c.add(3)
			tasks := map[string]int{}
			states := map[string]State{}
			send := func(request func(Herder) error) {
				t.Helper()
				testwait.NoError(c.t, "the request to succeed", func() error { return c.call(request) }) // The leader may have left.
			}
			for step := range 80 {
				name := fmt.Sprint("c", r.IntN(4))
				switch choice := r.IntN(12); {
				case states[name] == "" || choice < 4:
					tasks[name] = r.IntN(5)
					if states[name] == "" {
						states[name] = Running
					}
					send(func(h Herder) error {
						_, _, err := h.Put(c.ctx, name, configOf(name, tasks[name], "step", fmt.Sprint(step)))
						return err
					})
				case choice < 8:
					states[name] = []State{Running, Running, Paused, Stopped}[choice-4]
					send(func(h Herder) error { return h.SetState(c.ctx, name, states[name]) })
				case choice == 8:
					delete(states, name)
					send(func(h Herder) error { return h.Delete(c.ctx, name) })
				case choice == 9:
					send(func(h Herder) error {
						_, err := h.Restart(c.ctx, name, RestartOptions{IncludeTasks: true})
						return err
					})
				case choice == 10 && len(c.nodes) < 4:
					c.launch()
				case len(c.nodes) > 1:
					c.remove(c.nodes[r.IntN(len(c.nodes))])
				}
			}
			total := 0
			for name := range states {
				send(func(h Herder) error { return h.SetState(c.ctx, name, Running) })
				total += tasks[name]
			}
			for name := range states {
				c.awaitStates(name, Running, slices.Repeat([]State{Running}, tasks[name])...)
			}
			testwait.Equal(c.t, "the number of running tasks", fmt.Sprint(total), func() (running string) {
				c.locked(func() { running = fmt.Sprint(len(c.tasks)) })
				return running
			})
		})
	}
}
