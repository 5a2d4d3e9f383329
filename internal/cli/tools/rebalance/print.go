package rebalance

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/balance/plan"
)

// listedMoves is the number of partitions that are named without --verbose.
const listedMoves = 20

func change(before, after any) string {
	if before == after {
		return fmt.Sprint(before)
	}
	return fmt.Sprintf("%v -> %v", before, after)
}

func (c *command) printTable(rows []string) {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, strings.Join(rows, "\n")) // a Builder does not fail
	_ = w.Flush()
	c.o.Printf("%s\n", text.String())
}

// printPlan prints a plan, and reports whether there is nothing to do.
func (c *command) printPlan(s *balance.State, p *plan.Plan) (idle bool) {
	rows := []string{"BROKER\tRACK\tSTATE\tREPLICAS\tLEADERS\tSIZE"}
	for _, b := range p.Brokers {
		state := map[plan.Role]string{plan.Active: "active", plan.Kept: "excluded", plan.Drained: "draining"}[b.Role]
		if !s.IsLive(b.ID) {
			state += ", down"
		}
		rows = append(rows, fmt.Sprintf("%d\t%s\t%s\t%s\t%s\t%s", b.ID, cmp.Or(tool.Printable(b.Rack), "-"), state, change(b.Before.Replicas, b.After.Replicas),
			change(b.Before.Leaders, b.After.Leaders), change(balance.FormatBytes(b.Before.Bytes), balance.FormatBytes(b.After.Bytes))))
	}
	c.printTable(rows)
	c.printMoves(p)
	running := 0
	offline := 0
	elections := 0
	for i := range s.Partitions {
		switch p := &s.Partitions[i]; {
		case p.Moving():
			running++
		case p.Leader < 0:
			offline++
		case p.NeedsElection() && c.elects(p):
			elections++
		}
	}
	for _, note := range []struct {
		n    int
		text string
	}{
		{len(p.RackRepairs), "Partitions that move to span more racks"},
		{running, "Reassignments that are running already, and are awaited"},
		{offline, "Partitions that cannot move because they have no leader"},
		{elections, "Partitions that are not led by their preferred replica now"},
	} {
		if note.n > 0 {
			c.o.Printf("%s: %d.\n", note.text, note.n)
		}
	}
	idle = len(p.Moves)+running+elections == 0
	if idle {
		c.o.Printf("There is nothing to move.\n")
	}
	return idle
}

func (c *command) printMoves(p *plan.Plan) {
	if len(p.Moves) == 0 {
		return
	}
	rows := []string{"PARTITION\tREPLICAS\tCOPIES"}
	reorders := 0
	busiest := int64(0)
	received := map[int32]int64{}
	for i, m := range p.Moves {
		added := m.Added()
		copies := "-"
		for _, id := range added {
			received[id] += m.Copied()
			busiest = max(busiest, received[id])
			copies = balance.FormatBytes(m.Copied() * int64(len(added)))
		}
		if len(added) == 0 {
			reorders++
		}
		if i < listedMoves || c.set.Has("verbose") {
			rows = append(rows, fmt.Sprintf("%s\t%s -> %s\t%s", tool.Printable(m.String()), tool.JoinIDs(m.Replicas), tool.JoinIDs(m.Target), copies))
		}
	}
	if more := len(p.Moves) + 1 - len(rows); more > 0 {
		rows = append(rows, fmt.Sprintf("(%d more; --verbose lists all)", more))
	}
	c.printTable(rows)
	if p.Copies > 0 {
		c.o.Printf("The plan copies %s (%s). At %s/s per broker that takes about %s or more.\n", phrase.Counted(p.Copies, "replica"),
			balance.FormatBytes(p.Bytes), balance.FormatBytes(c.runner.Rate), time.Duration(min(busiest/c.runner.Rate+1, 1<<32))*time.Second)
	}
	if reorders > 0 {
		c.o.Printf("Partitions that only change their preferred leader: %d.\n", reorders)
	}
}

// printJSON prints a plan in a form that reassign-partitions --execute also accepts.
func (c *command) printJSON(p *plan.Plan) error {
	type move struct {
		tool.TopicPartition
		Replicas []int32 `json:"replicas"`
		Current  []int32 `json:"currentReplicas"`
		Size     int64   `json:"size"`
	}
	type broker struct {
		ID     int32     `json:"id"`
		Rack   string    `json:"rack,omitempty"`
		Before plan.Load `json:"before"`
		After  plan.Load `json:"after"`
	}
	out := struct {
		Version    int      `json:"version"`
		Copies     int      `json:"copies"`
		Bytes      int64    `json:"bytes"`
		Brokers    []broker `json:"brokers"`
		Partitions []move   `json:"partitions"`
	}{Version: 1, Copies: p.Copies, Bytes: p.Bytes, Partitions: []move{}}
	for _, b := range p.Brokers {
		out.Brokers = append(out.Brokers, broker{ID: b.ID, Rack: b.Rack, Before: b.Before, After: b.After})
	}
	for _, m := range p.Moves {
		out.Partitions = append(out.Partitions, move{
			Topic: m.Topic, Partition: m.Number,
			Replicas: m.Target,
			Current:  m.Replicas,
			Size:     m.Size,
		})
	}
	return tool.PrintJSON(c.o, out)
}

func (c *command) printProgress(p balance.Progress) {
	c.o.Printf("%d of %s done, %d moving, %s of %s copied\n", p.Done, phrase.Counted(p.Total, "partition"), p.Running,
		balance.FormatBytes(p.CopiedBytes), balance.FormatBytes(p.TotalBytes))
}
