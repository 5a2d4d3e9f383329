package reader

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func TestAThousandReadersShareOneBudgetWithoutThrashing(t *testing.T) {
	const readers, stretch, budget = 1000, 16, 8 << 20
	w := newWorld(t, withMemory(budget))
	s := w.source(0)
	for range 10 {
		s.write(readers/10*stretch, 4000)
		s.seal()
	}
	type consumer struct {
		waker
		next, end kafka.Offset
		waiting   bool
	}
	consumers := make([]consumer, readers)
	for i := range consumers {
		consumers[i] = consumer{next: kafka.Offset(i * 2 * stretch), end: kafka.Offset((i + 1) * 2 * stretch)}
	}
	size := mustHeader(s.all).Size
	for left := readers; left > 0; {
		progress := w.step()
		for i := range consumers {
			c := &consumers[i]
			if c.next >= c.end || (c.waiting && c.woken == 0) {
				continue
			}
			progress = true
			c.woken = 0
			q := request(c.next, 20000)
			q.UpTo = c.end
			records, err := w.reader.Read(s.history(), q, remotelog.Waiter{Waker: &c.waker, Until: w.clock.Now().Add(time.Hour)})
			c.waiting = errors.Is(err, remotelog.ErrPending)
			if c.waiting {
				continue
			}
			if err != nil || !bytes.HasPrefix(s.all[int(c.next)/2*size:], bytesOf(records)) {
				t.Fatalf("wrong records at %d: %v", c.next, err)
			}
			c.next = release(records).Next
			if c.next >= c.end {
				left--
			}
		}
		if stats := w.reader.Stats(); stats.MemoryBytes > budget || stats.Running > 10 || w.reader.downloads.pending() > 100 {
			t.Fatalf("%+v", stats)
		}
		if !progress {
			w.clock.Advance(time.Second)
		}
	}
	ratio := float64(w.store.Counts().Downloaded) / float64(len(s.all))
	t.Logf("%.2f bytes downloaded for each byte, after %v", ratio, w.clock.Now().Sub(time.Unix(1e9, 0)))
	if ratio > 1.3 {
		t.Errorf("%.2f bytes downloaded for each byte", ratio)
	}
}

// Apache Kafka cancels a download with its fetch, and so delivers nothing from a slow bucket.
func TestADownloadOutlivesItsFetch(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(100, 5000)
	s.seal()
	for fetches := 1; fetches < 100; fetches++ {
		records, err := w.reader.Read(s.history(), request(50, minBlock), remotelog.Waiter{Waker: new(waker), Until: w.clock.Now().Add(time.Second / 2)})
		if err == nil {
			if n := w.gets(); n != 3 || release(records).Length == 0 {
				t.Errorf("%d requests", n)
			}
			return
		}
		w.clock.Advance(time.Second)
		if fetches%10 == 0 {
			w.step()
		}
	}
	t.Error("no records")
}

func TestUnreadBlocksAreSafeForALeaseAndNoLonger(t *testing.T) {
	w := newWorld(t, withMemory(minBlock*3/2))
	var sources [2]*source
	var wakers [2]waker
	for i := range sources {
		sources[i] = w.source(int32(i))
		sources[i].write(12, 5000)
		sources[i].seal()
		if _, err := w.reader.Read(sources[i].history(), request(0, 1), w.waiter(&wakers[i])); !errors.Is(err, remotelog.ErrPending) {
			t.Fatal(err)
		}
	}
	w.settle()
	w.clock.Advance(lease - time.Second)
	w.settle()
	if wakers != [2]waker{{woken: 1}, {}} {
		t.Fatalf("within the lease: %v", wakers)
	}
	w.clock.Advance(2 * time.Second)
	w.settle()
	if wakers[1].woken != 1 {
		t.Fatal("a block that nobody reads keeps another reader waiting")
	}
}

func TestALoanKeepsItsBytesAndIsRecalledOnlyIfOthersWait(t *testing.T) {
	w := newWorld(t, withMemory(minBlock*3/2))
	s := w.source(0)
	for range 2 {
		s.write(12, 5000)
		s.seal()
	}
	var held remotelog.Records
	err := w.await(func(waiter remotelog.Waiter) (err error) {
		held, err = w.reader.Read(s.history(), request(0, minBlock), waiter)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	recalls := 0
	held.File.File.(vfs.Loan).OnRecall(func() { recalls++ })
	w.clock.Advance(10 * idleTime)
	if recalls != 0 {
		t.Fatal("recalled although nobody waits")
	}
	k := new(waker)
	if _, err := w.reader.Read(s.history(), request(held.Next, minBlock), w.waiter(k)); !errors.Is(err, remotelog.ErrPending) {
		t.Fatal(err)
	}
	w.clock.Advance(3 * cleanupInterval)
	w.settle()
	if recalls != 1 || k.woken != 0 || !bytes.HasPrefix(s.all, bytesOf(held)) {
		t.Fatalf("%d recalls, %d wake-ups", recalls, k.woken)
	}
	release(held)
	w.settle()
	if k.woken != 1 {
		t.Fatal("the released memory was not used")
	}
}

func TestTheIndexCacheKeepsItsLimitAndItsTTL(t *testing.T) {
	const limit = 4000
	w := newWorld(t, func(o *Options) { o.Limits = Limits{Threads: 1, IndexBytes: limit, IndexTTL: 5 * time.Minute} })
	s := w.source(0)
	for range 20 {
		s.write(20, 5000)
		from := s.seal().Start
		if _, _, err := w.read(s.history(), request(from, 1)); err != nil {
			t.Fatal(err)
		}
		if n := w.reader.Stats().IndexBytes; n == 0 || n > limit {
			t.Fatalf("%d bytes", n)
		}
	}
	w.clock.Advance(7 * time.Minute)
	if n := w.reader.Stats().IndexBytes; n != 0 {
		t.Errorf("%d bytes after the TTL", n)
	}
}

type channelWaker chan struct{}

func (c channelWaker) Wake() {
	select {
	case c <- struct{}{}:
	default:
	}
}

func onGoroutines(o *Options) {
	o.Go = nil
	o.Clock = nil
}

// consume reads a partition as a client on its own goroutine would.
func consume(r *Reader, s *source, maxBytes int) error {
	woken := make(channelWaker, 1)
	for from, rest := kafka.Offset(0), s.all; len(rest) > 0; {
		records, err := r.Read(s.history(), request(from, maxBytes), remotelog.Waiter{Waker: woken, Until: time.Now().Add(time.Hour)})
		if errors.Is(err, remotelog.ErrPending) {
			<-woken
			continue
		}
		if err != nil {
			return err
		}
		if records.Length == 0 || !bytes.HasPrefix(rest, bytesOf(records)) {
			return errors.New("wrong records")
		}
		rest = rest[records.Length:]
		from = release(records).Next
	}
	return nil
}

func TestConcurrentReadersAndClose(t *testing.T) {
	w := newWorld(t, onGoroutines, withMemory(4<<20))
	s := w.source(0)
	for range 4 {
		s.write(200, 3000)
		s.seal()
	}
	var group sync.WaitGroup
	for i := range 8 {
		group.Go(func() {
			if err := consume(w.reader, s, 4000<<i); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()

	other := w.source(1)
	other.write(1, 100)
	other.seal()
	hanging := make(channelWaker, 1)
	w.store.Inject(func(ctx context.Context, _ memstore.Request) memstore.Fault {
		hanging.Wake()
		<-ctx.Done()
		return memstore.Fault{Err: ctx.Err()}
	})
	group.Go(func() {
		if err := consume(w.reader, other, 1); !errors.Is(err, remotelog.ErrClosed) {
			t.Errorf("a read during Close: %v", err)
		}
	})
	<-hanging
	w.reader.Close()
	group.Wait()
	if n := w.reader.Stats().MemoryBytes; n != 0 {
		t.Errorf("%d bytes after Close", n)
	}
}
