package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"barnabas/bench/proc"
)

// cold counts round trips by the time that a read takes when a proxy delays every request.
func (t *trial) cold() error {
	const roundTrip = 300 * time.Millisecond
	target, err := url.Parse(t.minio.URL)
	if err != nil {
		return err
	}
	var delay atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = t.store.HTTP.Transport
	forward.ErrorLog = log.New(io.Discard, "", 0) // The broker is killed with downloads in progress.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(delay.Load()))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	b, err := t.startBroker(t.server, tiering(proxy.URL, "cold/"))
	if err != nil {
		return err
	}
	for round := range *rounds {
		delay.Store(0)
		l, err := b.writeRemote(fmt.Sprint("cold", round), 1, 16<<20)
		if err != nil {
			return err
		}
		delay.Store(int64(roundTrip))
		// The second read is before the first, so no read-ahead has its data.
		for i, f := range []figure{{what: "first byte", bound: 3}, {what: "first byte with cached indexes", bound: 1}} {
			offset := l.sealed * int64(3-2*i) / 4
			began := time.Now()
			if _, err := (scan{log: l, from: offset, to: offset + 1, fetchBytes: fetchBytes}).run(b.Address()); err != nil {
				return err
			}
			f.ours = math.Floor(since(began) / roundTrip.Seconds())
			f.unit = "round trips"
			f.goal = atMost(1)
			t.add(f)
		}
	}
	return nil
}

// remoteCost is that of reading all sealed segments.
type remoteCost struct {
	cost
	// downloaded is the number of bytes that the broker has received for each byte that it has served.
	downloaded float64
}

func (t *trial) measureRemote(b *broker, read func() (int64, error)) (remoteCost, error) {
	before, beforeErr := received(b.Node)
	c, err := t.measure(b, read)
	after, afterErr := received(b.Node)
	return remoteCost{cost: c, downloaded: float64(after-before) / float64(c.bytes)}, errors.Join(beforeErr, err, afterErr)
}

func (t *trial) readRemote(b *broker, l *topic, bytesPerFetch int32) (remoteCost, error) {
	return t.measureRemote(b, func() (int64, error) { return scan{log: l, to: l.sealed, fetchBytes: bytesPerFetch}.run(b.Address()) })
}

// readCold restarts the broker first, so that it has nothing in its caches.
func (t *trial) readCold(b *broker, l *topic, bytesPerFetch int32) (remoteCost, error) {
	if err := b.restart(l); err != nil {
		return remoteCost{}, err
	}
	return t.readRemote(b, l, bytesPerFetch)
}

const (
	readSegments, readSegmentBytes = 10, 100e6
	// readBudget is the memory for remote reads of a broker whose memory limit is 2 GiB or more.
	readBudget = 256 << 20
)

func (t *trial) read() error {
	b, err := t.startBroker(t.server, tiering(t.minio.URL, "read/"))
	if err != nil {
		return err
	}
	l, err := b.writeRemote("read", readSegments, scaled(readSegmentBytes))
	if err != nil {
		return err
	}
	objects, err := t.store.list("read/", ".log")
	if err != nil {
		return err
	}
	objects = objects[:len(l.files)-1] // Local retention may have rolled the active segment.
	var apache *peer
	if selected("apache") {
		apache, err = t.startPeer()
	}
	if err != nil {
		return fmt.Errorf("apache: %w", err)
	}
	for range *rounds {
		bare, bareErr := t.measure(b, func() (int64, error) { return t.store.readRanges(objects) })
		ours, err := t.readCold(b, l, fetchBytes)
		if err := errors.Join(bareErr, err); err != nil {
			return err
		}
		t.add(figure{what: "rate, to bare ranged reads", unit: "MB/s", goal: atLeast(0.8), bound: bare.rate(), ours: ours.rate(), noisy: noisy(bare, ours.cost)})
		t.add(figure{what: "CPU, to bare ranged reads", unit: "s/GB", bound: bare.perGB(bare.Client), ours: ours.perGB(ours.Server), noisy: noisy(bare, ours.cost)})
		t.add(figure{what: "downloaded, fetches of 1 MiB", unit: "bytes/byte", goal: atMost(1.3), bound: 1, ours: ours.downloaded})
		if apache == nil {
			continue
		}
		if err := t.comparePeer(apache, ours); err != nil {
			return fmt.Errorf("apache: %w", err)
		}
	}
	small, err := t.readCold(b, l, 100_000)
	if err != nil {
		return err
	}
	t.add(figure{what: "downloaded, fetches of 100 KB", unit: "bytes/byte", goal: atMost(1.3), bound: 1, ours: small.downloaded})
	return nil
}

// readers compares the memory of many remote readers with that of the same readers on local segments.
func (t *trial) readers() error {
	count := scaled(1000)
	b, err := t.startBroker(t.server, tiering(t.minio.URL, "readers/"))
	if err != nil {
		return err
	}
	l, err := b.write("readers", readSegments, scaled(readSegmentBytes))
	if err == nil {
		err = b.tier(l)
	}
	if err != nil {
		return err
	}
	local, localMemory, err := t.readShares(b, l, count)
	if err == nil {
		err = b.dropLocal(l)
	}
	if err != nil {
		return err
	}
	remote, remoteMemory, err := t.readShares(b, l, count)
	if err != nil {
		return err
	}
	t.add(figure{what: fmt.Sprintf("peak RSS of %d readers, to local ones plus the budget", count), unit: "MB", goal: atMost(1),
		bound: megabytes(localMemory.Peak + readBudget), ours: megabytes(remoteMemory.Peak)})
	t.add(figure{what: "their rate, to local ones", unit: "MB/s", bound: local.rate(), ours: remote.rate(), noisy: noisy(local.cost, remote.cost)})
	t.add(figure{what: "downloaded", unit: "bytes/byte", bound: 1, ours: remote.downloaded})
	return nil
}

// readShares restarts the broker. Then each of count readers reads its share of the sealed segments.
func (t *trial) readShares(b *broker, l *topic, count int64) (remoteCost, proc.Memory, error) {
	if err := b.restart(l); err != nil {
		return remoteCost{}, proc.Memory{}, err
	}
	c, err := t.measureRemote(b, func() (int64, error) {
		var total atomic.Int64
		var readers errgroup.Group
		for i := range count {
			readers.Go(func() error {
				share := scan{log: l, from: l.sealed * i / count, to: l.sealed * (i + 1) / count, fetchBytes: 256 << 10}
				bytes, err := share.run(b.Address())
				total.Add(bytes)
				return err
			})
		}
		err := readers.Wait()
		return total.Load(), err
	})
	memory, memoryErr := proc.ReadMemory(b.PID())
	return c, memory, errors.Join(err, memoryErr)
}
