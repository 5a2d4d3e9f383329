package runner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/history"
	"barnabas/test/chaos/workload"
)

// The pauses keep a run at a fraction of one core.
const (
	inputPause       = 100 * time.Millisecond
	transactionPause = 400 * time.Millisecond
	observerPause    = time.Second
	tablePause       = 150 * time.Millisecond
	ledgerPause      = 50 * time.Millisecond
	rereadPause      = time.Second
	expiringPause    = 200 * time.Millisecond
	churnPause       = 3 * time.Second
)

// load is all clients of a run.
type load struct {
	address   string
	report    *Report
	pipelines []*workload.Pipeline // one for each group protocol
	probes    *workload.Pipeline   // has only inputs
	probed    int
	table     *workload.Table
	churn     *workload.Churn
	ledger    *workload.Ledger // nil without Modes.Unclean
	queue     *workload.Queue  // nil without share groups
	replicas  int16
	speedup   int // divides the pauses of the pipelines

	// These are nil without Modes.Tiered.
	rereaders []*workload.Rereader
	expiring  *workload.Ledger

	stop    context.CancelCauseFunc
	clients sync.WaitGroup
}

func newLoad(address string, modes Modes, report *Report) *load {
	logf := func(format string, args ...any) { report.logf("  "+format, args...) }
	l := &load{address: address, report: report, probes: workload.NewPipeline(address, "probe-", logf),
		table: &workload.Table{Address: address, Topic: "table"}, churn: &workload.Churn{Address: address}}
	l.replicas = int16(modes.replicas())
	l.speedup = 1
	if modes.Unclean {
		l.ledger = &workload.Ledger{Address: address, Topic: ledgerTopic}
	}
	l.pipelines = []*workload.Pipeline{workload.NewPipeline(address, "classic-", logf), workload.NewPipeline(address, "consumer-", logf)}
	l.pipelines[1].Options = []kgo.Opt{kgo.ServerSideBalancer()}
	for _, p := range l.pipelines {
		p.ConfirmCoordinator = true
	}
	if modes.Tiered {
		l.expiring = &workload.Ledger{Address: address, Topic: expiringTopic}
		l.churn.Configs = tieredConfigs(2 * time.Second)
		for _, p := range l.pipelines {
			l.rereaders = append(l.rereaders, &workload.Rereader{Pipeline: p})
		}
	}
	return l
}

// topics returns the topics that last for the whole run.
func (l *load) topics() []string {
	topics := []string{l.table.Topic, l.probes.Inputs, l.probes.Outputs}
	for _, p := range l.pipelines {
		topics = append(topics, p.Inputs, p.Outputs)
	}
	if l.ledger != nil {
		topics = append(topics, l.ledger.Topic)
	}
	if l.queue != nil {
		topics = append(topics, l.queue.Topic)
	}
	if l.isTiered() {
		topics = append(topics, l.expiring.Topic)
	}
	return topics
}

func (l *load) isTiered() bool { return l.expiring != nil }

// configs returns the configuration of a lasting topic.
func (l *load) configs(topic string) map[string]*string {
	configs := map[string]*string{}
	switch {
	case topic == l.table.Topic:
		configs["cleanup.policy"] = new("compact")
		configs["segment.ms"] = new("5000")
	case l.isTiered() && topic == ledgerTopic: // it is read after each round, so it has fewer segments
		configs = tieredConfigs(30 * time.Second)
	case l.isTiered():
		configs = tieredConfigs(10 * time.Second)
	}
	switch topic {
	case ledgerTopic:
		configs["unclean.leader.election.enable"] = new("true")
	case expiringTopic:
		configs["retention.ms"] = new(fmt.Sprint(expiringRetention.Milliseconds()))
	}
	return configs
}

// withClient calls do with a new client.
func (l *load) withClient(do func(*kgo.Client) error) error {
	cl, err := workload.NewClient(l.address)
	if err != nil {
		return err
	}
	defer cl.Close()
	return do(cl)
}

func (l *load) createTopics(ctx context.Context) error {
	return l.withClient(func(cl *kgo.Client) error {
		for _, topic := range l.topics() {
			partitions := int32(workload.Partitions)
			if topic == ledgerTopic {
				partitions = ledgerPartitions
			}
			if _, err := kadm.NewClient(cl).CreateTopic(ctx, partitions, l.replicas, l.configs(topic), topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
		}
		return nil
	})
}

func (l *load) start() {
	ctx, stop := context.WithCancelCause(context.Background())
	l.stop = stop
	client := func(name string, work func() error) {
		l.clients.Go(func() {
			if err := work(); err != nil {
				l.report.find("%s: %v", name, err)
			}
		})
	}
	shorten := func(pause time.Duration) time.Duration { return pause / time.Duration(l.speedup) }
	for _, p := range l.pipelines {
		client("the producer of "+p.Inputs, func() error { return p.Feed(ctx, 2000, shorten(inputPause)) })
		client("the reader of "+p.Outputs, func() error { return p.Follow(ctx) })
		client("the observer of "+p.Group, func() error { return p.Observe(ctx, observerPause) })
		client("the committer of "+p.Group, func() error { return p.Count(ctx, shorten(observerPause)) })
		for i := range 2 {
			id := fmt.Sprint(p.Group, "-", i)
			client(id, func() error { return p.Transform(ctx, id, shorten(transactionPause)) })
		}
	}
	client("the producer of "+l.table.Topic, func() error { return l.table.Write(ctx, tablePause) })
	if l.ledger != nil {
		client("the producer of "+l.ledger.Topic, func() error { return l.ledger.Write(ctx, ledgerPause) })
	}
	for i, reader := range l.rereaders {
		rng := rand.New(rand.NewPCG(uint64(i), 0))
		client("the reader of old records of "+reader.Group, func() error { return reader.Run(ctx, rng, rereadPause) })
	}
	if l.isTiered() {
		client("the producer of "+expiringTopic, func() error { return l.expiring.Write(ctx, expiringPause) })
	}
	l.startQueue(ctx, client)
	client("topic churn", func() error { return l.churn.Run(ctx, churnPause) })
}

// end stops the clients. With the cause workload.ErrAbandoned they do not flush.
func (l *load) end(cause error) {
	l.stop(cause)
	l.clients.Wait()
}

func (l *load) probe(ctx context.Context) error { return l.probes.Probe(ctx, l.nextProbe()) }

func (l *load) nextProbe() string {
	l.probed++
	return fmt.Sprint("probe-", l.probed)
}

// progress returns a check that each pipeline has written an input, committed a transaction,
// read an output and committed an offset since this call, and that the queue has moved.
func (l *load) progress() func(context.Context) error {
	counts := func(p *workload.Pipeline) [4]int64 {
		return [4]int64{p.Sent.Load(), p.Committed.Load(), p.Read.Load(), p.Counted.Load()}
	}
	var before [][4]int64
	for _, p := range l.pipelines {
		before = append(before, counts(p))
	}
	queueProgress := l.queueProgress()
	return func(context.Context) error {
		for i, p := range l.pipelines {
			if now, was := counts(p), before[i]; now[0] == was[0] || now[1] == was[1] || now[2] == was[2] || now[3] == was[3] {
				return fmt.Errorf("%s has %d new inputs, %d new transactions, %d new outputs and %d new offsets",
					p.Group, now[0]-was[0], now[1]-was[1], now[2]-was[2], now[3]-was[3])
			}
		}
		return queueProgress()
	}
}

// auditRetries is how long an audit is repeated, since leaders and replicas may still move.
const auditRetries = 15 * time.Second

// audit reads everything and checks it against what the clients were promised. It writes
// each history that has anomalies to dir.
func (l *load) audit(ctx context.Context, dir string) {
	for _, p := range append(l.pipelines, l.probes) {
		if err := l.auditPipeline(ctx, p, dir); err != nil {
			l.report.find("audit of %s: %v", p.Inputs, err)
		}
	}
	if err := l.auditQueue(ctx, dir); err != nil {
		l.report.find("audit of the share group: %v", err)
	}
	err := poll(ctx, auditRetries, func(context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		return l.withClient(func(cl *kgo.Client) error {
			keys, err := l.table.Audit(ctx, kadm.NewClient(cl))
			err = errors.Join(err, l.churn.Audit(ctx, cl))
			if err == nil {
				l.report.checked("%d keys of a compacted topic; %d short-lived topics", keys, l.churn.Created)
			}
			return err
		})
	})
	if err != nil {
		l.report.find("%v", err)
	}
}

// shownAnomalies is how many anomalies of one name and history become findings.
const shownAnomalies = 2

func (l *load) auditPipeline(ctx context.Context, p *workload.Pipeline, dir string) error {
	limit := time.Minute
	if l.isTiered() {
		limit = bucketLimit
	}
	err := poll(ctx, auditRetries, func(context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return p.Audit(ctx)
	})
	if err != nil {
		return err
	}
	events := p.History.Events()
	anomalies := history.Check(events)
	l.report.checked("%s: %d events, %d acknowledged inputs, %d committed offsets, %d transactions committed, %d aborted, %d unknown: %d anomalies",
		p.Inputs, len(events), p.Sent.Load(), p.Counted.Load(), p.Committed.Load(), p.Aborted.Load(), p.Unknown.Load(), len(anomalies))
	if len(anomalies) == 0 {
		return nil
	}
	l.reportAnomalies(anomalies)
	f, err := os.Create(filepath.Join(dir, p.Inputs+".history.json"))
	if err != nil {
		return err
	}
	return errors.Join(p.History.WriteJSON(f), f.Close())
}
