package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	readingsTopic = "readings"
	// slowPause is much longer than the silence after which a source looks idle.
	slowPause = 15 * time.Second
)

// slowProducer writes a record every slowPause.
type slowProducer struct {
	source *site
	client *kgo.Client
	stop   func()

	mu           sync.Mutex
	acknowledged []record // guarded by mu
}

func (s *site) startSlowProducer() *slowProducer {
	check(s.t, s.cluster.CreateTopic(readingsTopic, 1, int16(s.nodes)))
	s.allow(meterUser, kadm.NewACLs().Topics(readingsTopic).Operations(kadm.OpWrite))
	p := &slowProducer{source: s}
	// A broker may not have the ACL yet, and a producer that was refused its id does not ask again.
	s.await("the first record of the slow producer", func() error {
		p.client = s.logIn(meterUser)
		return p.write(p.client)
	})
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for sleep(ctx, slowPause) {
			if err := p.write(p.client); err != nil && !isDenial(err) && ctx.Err() == nil {
				s.t.Errorf("the slow producer: %v", err)
			}
		}
	})
	p.stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(p.stop)
	return p
}

func isDenial(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

func (p *slowProducer) write(client *kgo.Client) error {
	written, err := client.ProduceSync(p.source.t.Context(), &kgo.Record{Topic: readingsTopic, Value: fmt.Append(nil, len(p.records()))}).First()
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acknowledged = append(p.acknowledged, recordOf(written))
	return nil
}

func (p *slowProducer) records() []record {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.acknowledged)
}

// awaitRecords waits until the source has acknowledged some more records.
func (p *slowProducer) awaitRecords(count int) {
	want := len(p.records()) + count
	check(p.source.t, p.source.cluster.Await("the slow producer", func() error {
		if written := len(p.records()); written < want {
			return fmt.Errorf("it has written %d of %d records", written, want)
		}
		return nil
	}))
}

// continueIn writes the producer's next record to the source, which must refuse it, and then to the promoted cluster.
func (p *slowProducer) continueIn(target *site) {
	p.stop()
	if err := p.write(p.client); !isDenial(err) {
		target.t.Errorf("after the promotion, the source does not deny the slow producer's write: %v", err)
	}
	check(target.t, p.write(target.logIn(meterUser)))
	target.checkAcknowledged(readingsTopic, p.records())
}
