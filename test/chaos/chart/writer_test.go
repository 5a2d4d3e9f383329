package chart

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/rig"
)

const topic, partitions = "orders", 8

// connect returns a client that resolves the names of the nodes' pods.
func connect(t *testing.T, options ...kgo.Opt) *kgo.Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		name, _, _ := strings.Cut(address, ".")
		if !slices.Contains(nodePods, name) {
			return nil, fmt.Errorf("%s is no pod", address)
		}
		return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, rig.Address(slices.Index(nodePods, name)+1, 0)+":9092")
	}
	var seeds []string
	for _, name := range nodePods {
		seeds = append(seeds, name+".seed:9092")
	}
	client, err := kgo.NewClient(append(options, kgo.Dialer(dial), kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(100*time.Millisecond))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// writer writes to every partition with acks=all. It does not retry, so it sees each refusal.
type writer struct {
	t    *testing.T
	stop func()
	// belowMinISR counts the writes that were refused for lack of in-sync replicas.
	belowMinISR  atomic.Int64
	acknowledged [partitions][]string // owned by the partition's goroutine until stop returns
}

// startWriter creates a topic with the chart's defaults, and writes to it until stop.
func startWriter(t *testing.T) *writer {
	client := connect(t, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, -1, nil, topic)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	w := &writer{t: t, stop: func() {
		cancel()
		workers.Wait()
	}}
	t.Cleanup(w.stop)
	for partition := range int32(partitions) {
		workers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				value := fmt.Sprint(partition, "/", n)
				switch err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}).FirstErr(); {
				case err == nil:
					w.acknowledged[partition] = append(w.acknowledged[partition], value)
				case errors.Is(err, kerr.NotEnoughReplicas), errors.Is(err, kerr.NotEnoughReplicasAfterAppend):
					w.belowMinISR.Add(1)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	return w
}

// expectRecords reads every acknowledged record. The writer must have stopped.
func (w *writer) expectRecords() {
	missing := map[string]bool{}
	for partition, values := range w.acknowledged {
		if len(values) == 0 {
			w.t.Errorf("partition %d acknowledged nothing", partition)
		}
		for _, value := range values {
			missing[value] = true
		}
	}
	w.t.Logf("%d writes were acknowledged", len(missing))
	client := connect(w.t, kgo.ConsumeTopics(topic))
	ctx := testwait.Context(w.t)
	for len(missing) > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
	if len(missing) > 0 {
		w.t.Errorf("%d acknowledged records are missing", len(missing))
	}
}
