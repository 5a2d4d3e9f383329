package compat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// gapsOutput is what one reader has printed. All but the reader is guarded by mu.
type gapsOutput struct {
	gapsReader
	mu sync.Mutex
	// records has the lines of each partition, up to maxGapsLines.
	records map[string][]string
	atEnd   bool
	exited  bool
	err     error
}

// maxGapsLines limits the memory that a reader in a loop takes.
const maxGapsLines = 20_000

func (o *gapsOutput) print(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	partition, _, _ := strings.Cut(line, " ")
	if line == "end" {
		o.atEnd = true
	} else if len(o.records[partition]) < maxGapsLines {
		o.records[partition] = append(o.records[partition], line)
	}
}

func (o *gapsOutput) run(ctx context.Context, job gapsJob) {
	job.print = o.print
	err := o.read(ctx, job)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.exited = true
	o.err = err
}

// errUnfinished is wrapped by the difference of a reader that may still catch up.
var errUnfinished = errors.New("it has not finished")

// compare returns how the output differs from the records that are due.
func (o *gapsOutput) compare(partitions []gapsPartition) (difference error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return o.err
	}
	for number, p := range partitions {
		got := o.records[strconv.Itoa(number)]
		want := p.lines(number, o.fromStart)
		for i, line := range got {
			if i >= len(want) || line != want[i] {
				return fmt.Errorf("%s: record %d is %q, and %d are due", p.name, i, line, len(want))
			}
		}
		if len(got) < len(want) {
			difference = fmt.Errorf("%w: %s: it lacks %q", errUnfinished, p.name, want[len(got)])
		}
	}
	if difference == nil && ((o.reportsEnd && !o.atEnd) || (o.exits && !o.exited)) {
		return fmt.Errorf("%w: it has all records, but has not reached the end", errUnfinished)
	}
	return difference
}

// awaitRecords waits until each reader has exactly the records that are due, or has failed.
func awaitRecords(t *testing.T, outputs []*gapsOutput, partitions []gapsPartition) {
	t.Helper()
	ctx := testwait.Context(t)
	for _, o := range outputs {
		_ = testwait.Poll(ctx, func() error { // The comparison below reports the result.
			if err := o.compare(partitions); errors.Is(err, errUnfinished) {
				return err
			}
			return nil
		})
		if err := o.compare(partitions); err != nil {
			t.Errorf("%s: %v", o.name, err)
		}
	}
}

// startReaders starts readers at the start offsets of the partitions. stop returns when all have ended.
func (s *gapsSite) startReaders(topic string, partitions []gapsPartition, readers []gapsReader) (outputs []*gapsOutput, stop func()) {
	job := gapsJob{bootstrap: s.node.Address(), topic: topic}
	for _, p := range partitions {
		job.starts = append(job.starts, p.start)
	}
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(s.t.Context())
	for _, r := range readers {
		o := &gapsOutput{gapsReader: r, records: map[string][]string{}}
		outputs = append(outputs, o)
		running.Go(func() { o.run(ctx, job) })
	}
	return outputs, func() {
		cancel()
		running.Wait()
	}
}

// checkReaders lets the readers read a topic to its end and wait there, and then writes to each partition.
func (s *gapsSite) checkReaders(topic string, partitions []gapsPartition, readers []gapsReader) {
	s.checkLoaders(topic, partitions)
	outputs, stop := s.startReaders(topic, partitions, readers)
	defer stop()
	awaitRecords(s.t, outputs, partitions)
	outputs = slices.DeleteFunc(outputs, func(o *gapsOutput) bool { return o.exits })
	if s.t.Failed() || len(outputs) == 0 {
		return
	}
	if s.node.Is(s.binary) {
		// kafka-go has a fetch for each partition.
		s.checkIdle(len(readers) + 2*len(partitions))
	}
	s.addRecords(topic, partitions)
	awaitRecords(s.t, outputs, partitions)
}

// checkIdle fails if the clients, which have some fetches in flight, repeat one without waiting.
func (s *gapsSite) checkIdle(inFlight int) {
	const rounds = 4
	firstRequests, firstExpired := countFetches(s.t, s.node)
	var requests, expired int
	testwait.Until(s.t, "the fetches of idle readers", func() bool {
		requests, expired = countFetches(s.t, s.node)
		return requests-firstRequests >= 2*rounds*inFlight || expired-firstExpired >= rounds*inFlight
	})
	if early := (requests - firstRequests) - (expired - firstExpired); early > 2*inFlight {
		s.t.Errorf("at the end of the log, %d of %d fetches have not waited", early, requests-firstRequests)
	}
}

// countFetches returns how many Fetch requests a node has got, and how many of them have waited in vain.
func countFetches(t *testing.T, node *kit.Node) (requests, expired int) {
	response, err := http.Get("http://" + node.Admin + "/metrics")
	noError(t, err)
	page, err := io.ReadAll(response.Body)
	noError(t, errors.Join(err, response.Body.Close()))
	for line := range strings.Lines(string(page)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		value, err := strconv.ParseFloat(text, 64)
		switch {
		case err != nil: // a comment
		case name == `kafka_network_requestmetrics_requests_total{request="Fetch"}`:
			requests = int(value)
		case strings.HasPrefix(name, "kafka_server_delayedfetchmetrics_expires_total"):
			expired += int(value)
		}
	}
	if requests == 0 {
		t.Fatal("the metrics count no Fetch request")
	}
	return requests, expired
}
