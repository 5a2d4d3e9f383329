package restore

import (
	"context"
	"testing"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// newOrdersPlan returns a plan that imports the offsets 10 to 99 of the only partition of the topic orders.
func newOrdersPlan() (*Plan, *Topic) {
	p := &Plan{Generation: 5, point: restoretest.OrdersPoint(), existing: map[string]inspect.Topic{}, earlier: map[string]earlierRun{}}
	p.options.Progress = func(string, ...any) {}
	orders := p.newTopic("orders", restoretest.OrdersID, nil)
	orders.issued[0] = 100
	orders.extents = []progress.Extent{{LogStart: 10, RecordsEnd: 100, End: 100, Diverged: kafka.NoOffset}}
	p.Topics = []*Topic{orders}
	return p, orders
}

// planCase changes the plan of newOrdersPlan, and lists what it then reports, as wantReport takes it.
type planCase struct {
	change func(*Plan, *Topic)
	want   []string
}

func unchanged(*Plan, *Topic) {}

func onlyOrders(p *Plan, _ *Topic) { p.options.Topics = []string{"orders"} }

func produced(_ *Plan, orders *Topic) { orders.method = byProducer }

func finished(_ *Plan, orders *Topic) { orders.Phase = progress.Done }

func renamed(_ *Plan, orders *Topic) { orders.Name = "copy" }

func inGeneration(p *Plan, _ *Topic) { p.point.Index = &generation.Index{} }

func both(first, second func(*Plan, *Topic)) func(*Plan, *Topic) {
	return func(p *Plan, orders *Topic) {
		first(p, orders)
		second(p, orders)
	}
}

func testReports(t *testing.T, step func(*testing.T, *Plan, *Topic), cases map[string]planCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			c.change(p, orders)
			step(t, p, orders)
			p.Add(orders.Findings)
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
		})
	}
}

// stored is a backup, or a fixture that has one.
type stored interface{ Bucket() *bucket.Bucket }

func optionsOf(b stored, o Options) Options {
	o.Source = b.Bucket()
	o.Parallelism = 1
	o.Progress = func(string, ...any) {}
	return o
}

// newPlan returns a plan for an empty target. It has no connection to a cluster.
func newPlan(b stored, o Options) *Plan {
	return &Plan{options: optionsOf(b, o), existing: map[string]inspect.Topic{}, earlier: map[string]earlierRun{}}
}

// choose runs the steps of a plan that choose the point, the topics and their offsets.
func choose(t *testing.T, p *Plan) *Plan {
	t.Helper()
	for _, step := range []func(context.Context) error{p.choosePoint, p.selectTopics, p.findIssued} {
		check(t, step(t.Context()))
	}
	for _, topic := range p.Topics {
		p.planExtents(topic)
	}
	return p
}

// rulesOf returns the rules of a promotion, or for nil those of another restore.
func rulesOf(p *Promotion) Rules {
	if p == nil {
		return Rules{}
	}
	return p.Rules()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
