package backup

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/standby"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/remotelog/bucket"
	"barnabas/kafkatest"
)

// writerProcess is the connections of a standby's writer, through which a test pauses or cancels it.
type writerProcess struct {
	t       *testing.T
	cluster *inspect.Cluster
	bucket  *bucket.Bucket
	store   *pausedStore

	mu sync.Mutex
	// crash, unless nil, is called when requestsLeft more requests have been sent to the standby.
	crash        context.CancelFunc // guarded by mu
	requestsLeft int                // guarded by mu
}

func newWriterProcess(t *testing.T, node *kafkatest.Node, store *memstore.Store) *writerProcess {
	p := &writerProcess{t: t, store: &pausedStore{Store: store}}
	p.bucket = bucket.New(p.store, bucket.Layout{})
	counted := client.Option(func(s *clientopt.Settings) { s.BeforeWrite = p.countRequest })
	var conn *adminconn.Conn
	keepConn := client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })
	properties := client.Properties{"bootstrap.servers": node.Addr()}
	admin := must(client.NewAdmin(properties, keepConn, counted))
	t.Cleanup(func() { check(t, admin.Close()) })
	p.cluster = inspect.NewCluster(admin, conn, properties)
	newAdmin := p.cluster.NewAdmin
	p.cluster.NewAdmin = func(own client.Properties, more ...client.Option) (*client.Admin, error) {
		return newAdmin(own, append(more, counted)...)
	}
	newConsumer := p.cluster.NewConsumer
	newProducer := p.cluster.NewProducer
	p.cluster.NewConsumer = func(own client.Properties, more ...client.Option) (*client.Consumer, error) {
		return newConsumer(own, append(more, counted)...)
	}
	p.cluster.NewProducer = func(own client.Properties, more ...client.Option) (*client.Producer, error) {
		return newProducer(own, append(more, counted)...)
	}
	return p
}

func (p *writerProcess) countRequest() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requestsLeft--
	if p.crash != nil && p.requestsLeft < 0 {
		p.crash()
	}
	return nil
}

func (p *writerProcess) setCrash(crash context.CancelFunc, requests int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.crash = crash
	p.requestsLeft = requests
}

// crashAt cancels a function after some requests, unless it ends before.
func (p *writerProcess) crashAt(requests int, run func(context.Context) error) error {
	ctx, crash := context.WithCancel(testwait.Context(p.t))
	defer crash()
	p.setCrash(crash, requests)
	defer p.setCrash(nil, 0)
	return causeOf(ctx, run(ctx))
}

// crashAfterStep cancels a promotion some requests after it has first reported a step with a prefix.
func (p *writerProcess) crashAfterStep(prefix string, requests int, o standby.PromotionOptions) error {
	ctx, crash := context.WithCancel(testwait.Context(p.t))
	defer crash()
	defer p.setCrash(nil, 0)
	var once sync.Once
	o.Progress = func(format string, _ ...any) {
		if strings.HasPrefix(format, prefix) {
			once.Do(func() { p.setCrash(crash, requests) })
		}
	}
	_, err := standby.Promote(ctx, o)
	return causeOf(ctx, err)
}

// causeOf replaces the error of a crashed process, which nobody would see.
func causeOf(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// pausedStore blocks listings while it is paused. A follower lists the entries to find a new point.
type pausedStore struct {
	*memstore.Store
	mu sync.Mutex
	// resumed is nil unless the store is paused.
	resumed chan struct{} // guarded by mu
}

func (s *pausedStore) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resumed = make(chan struct{})
}

func (s *pausedStore) resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.resumed)
	s.resumed = nil
}

// List holds the lock while it lists, so that it sees nothing that is written after pause has returned.
func (s *pausedStore) List(ctx context.Context, prefix, token string) (objectstore.Page, error) {
	for {
		s.mu.Lock()
		resumed := s.resumed
		if resumed == nil {
			defer s.mu.Unlock()
			return s.Store.List(ctx, prefix, token)
		}
		s.mu.Unlock()
		select {
		case <-resumed:
		case <-ctx.Done():
			return objectstore.Page{}, ctx.Err()
		}
	}
}

// runningFollower is a follower in Run, which sees new points only during apply.
type runningFollower struct {
	*standby.Follower
	store *pausedStore
	stop  func()
}

func (p *writerProcess) keepFollowing(f *standby.Follower) *runningFollower {
	p.store.pause()
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() { result <- f.Run(ctx) }()
	return &runningFollower{Follower: f, store: p.store, stop: func() {
		cancel()
		check(p.t, <-result)
		p.store.resume()
	}}
}

// apply waits until the follower has applied a point, has failed, or knows that the cluster is promoted.
func (f *runningFollower) apply(t *testing.T, point int64) (status standby.Status, err error) {
	before := f.Status().Err
	f.store.resume()
	defer f.store.pause()
	testwait.NoError(t, "the follower", func() error {
		status = f.Status()
		hasApplied := status.Applied.Number == point && status.Err == nil
		if status.Err != before { //nolint:errorlint // Each failure is a value of its own.
			err = status.Err
		}
		if hasApplied || err != nil || status.Phase == standby.Promoted {
			return nil
		}
		return fmt.Errorf("it has %+v, want point %d", status, point)
	})
	return status, err
}
