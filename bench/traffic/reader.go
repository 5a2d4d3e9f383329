package traffic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reader is the only consumer of a group.
type reader struct {
	client  *kgo.Client
	running sync.WaitGroup

	mu  sync.Mutex
	got tally // guarded by mu
}

// startReader reads each partition from an offset on.
func startReader(brokers []string, topic, group string, from int64, epoch time.Time) (*reader, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group),
		kgo.ConsumeResetOffset(kgo.NewOffset().At(from)), kgo.FetchMaxWait(500*time.Millisecond), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	r := &reader{client: client}
	r.running.Go(func() {
		for {
			fetches := client.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			r.take(fetches, time.Since(epoch))
		}
	})
	return r, nil
}

func (r *reader) take(fetches kgo.Fetches, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := fetches.Err(); err != nil {
		r.got.err = err
	}
	fetches.EachRecord(func(record *kgo.Record) {
		if len(record.Value) != RecordBytes {
			r.got.err = fmt.Errorf("offset %d has a value of %d bytes", record.Offset, len(record.Value))
			return
		}
		r.got.add(record.Value, now)
	})
}

// await returns the tally once it has so many records or an error, and starts a new one.
func (r *reader) await(records int) tally {
	for deadline := time.Now().Add(serverTimeout); ; time.Sleep(5 * time.Millisecond) {
		r.mu.Lock()
		got := r.got
		if time.Now().After(deadline) {
			got.err = errors.New("gave up waiting for the server")
		}
		done := got.count >= records || got.err != nil
		if done {
			r.got = tally{}
		}
		r.mu.Unlock()
		if done {
			return got
		}
	}
}

func (r *reader) close() {
	r.client.Close()
	r.running.Wait()
}
