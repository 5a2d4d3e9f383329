package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// disk is an output that can be full. Then it takes free more bytes.
type disk struct {
	full atomic.Bool
	mu   sync.Mutex
	free int
	data bytes.Buffer
}

func (d *disk) Write(lines []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.full.Load() {
		return d.data.Write(lines)
	}
	n := min(d.free, len(lines))
	d.free -= n
	d.data.Write(lines[:n])
	return n, syscall.ENOSPC
}

func (d *disk) Close() error { return nil }

func (d *disk) events(t *testing.T) (all []event) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	for line := range bytes.Lines(d.data.Bytes()) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		all = append(all, e)
	}
	return all
}

func startOn(d *disk) *Log {
	return start(Options{Node: 7, Now: time.Now, Log: slog.New(slog.DiscardHandler)}, d)
}

func mustClose(t *testing.T, l *Log) {
	t.Helper()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func host(n int) Client {
	return Client{Principal: "User:a", Address: netip.AddrFrom4([4]byte{127, 0, byte(n >> 8), byte(n)})}
}

func deny(l *Log, c Client, topic string) {
	l.Denial(c, security.Denial{Operation: kmsg.ACLOperationWrite, Resource: kmsg.ACLResourceTypeTopic, Name: topic, Request: "Produce"})
}

func deleteGroup(l *Log, group string) {
	l.Changes(host(1), "DeleteGroups", &kmsg.DeleteGroupsRequest{}, &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{{Group: group}}})
}

// accounted is how many events of a kind the lines stand for.
func accounted(all []event, kind string) (n int64) {
	for _, e := range all {
		if e.Kind == kind {
			n++
		} else if e.Of == kind {
			n += e.Count
		}
	}
	return n
}

func TestEqualEventsAreCountedAtTheEndOfTheMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		l := startOn(d)
		defer mustClose(t, l)
		for range 3 {
			deny(l, host(1), "a\"\n")
			deleteGroup(l, "g")
		}
		time.Sleep(window + tick)
		synctest.Wait()
		who := `"principal":"User:a","address":"127.0.0.1",`
		denial := who + `"request":"Produce","operation":"WRITE","resource":"TOPIC:a\"\n"}` + "\n"
		want := `{"time":"2000-01-01T00:00:00.000Z","node":7,"event":"denial",` + denial +
			strings.Repeat(`{"time":"2000-01-01T00:00:00.000Z","node":7,"event":"change",`+who+`"request":"DeleteGroups","resource":"GROUP:g"}`+"\n", 3) +
			`{"time":"2000-01-01T00:01:00.000Z","node":7,"event":"repeated","of":"denial","count":2,` + denial
		if got := d.data.String(); got != want {
			t.Fatalf("got\n%swant\n%s", got, want)
		}
	})
}

func TestOneHostDoesNotHideAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		l := startOn(d)
		const flood = 5000
		for i := range flood {
			deny(l, host(1), fmt.Sprint(i, strings.Repeat("x", 2*maxText)))
		}
		l.Login(host(2), "PLAIN", errors.New(strings.Repeat("wrong password ", 100)))
		mustClose(t, l)
		all := d.events(t)
		if size := d.data.Len(); size > 2*maxAddressBytes {
			t.Errorf("one host caused %d bytes", size)
		}
		if accounted(all, kindDenial) != flood || all[len(all)-2].Kind != kindLogin || all[len(all)-1].Count != l.Dropped() {
			t.Errorf("%d denials of %d; the last lines are %.300v", accounted(all, kindDenial), flood, all[len(all)-2:])
		}
	})
}

func TestAFullDiskLosesNoChangeToAFloodOfDenials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{free: 30}
		d.full.Store(true)
		l := startOn(d)
		var denials int64
		for range 2 * maxQueuedRoutine / maxWindowBytes {
			for i := range maxWindowBytes / maxText {
				deny(l, host(i), strings.Repeat("x", maxText))
				denials++
			}
			time.Sleep(window)
		}
		deleteGroup(l, strings.Repeat("g", maxText))
		if !l.Failing() {
			t.Error("the failure is not reported")
		}
		d.full.Store(false)
		time.Sleep(2 * tick)
		if l.Failing() {
			t.Error("the failure is still reported")
		}
		mustClose(t, l)
		all := d.events(t)
		if d.data.Len() > maxQueuedRoutine+10*maxText || accounted(all, kindDenial) != denials {
			t.Errorf("%d bytes stand for %d of %d denials", d.data.Len(), accounted(all, kindDenial), denials)
		}
		if !bytes.Contains(d.data.Bytes(), []byte(`"event":"change"`)) {
			t.Error("the change has no line")
		}
	})
}

func TestCloseReportsLinesThatWereNotWritten(t *testing.T) {
	d := &disk{}
	d.full.Store(true)
	l := startOn(d)
	deleteGroup(l, "g")
	if err := l.Close(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// A request that brokers forward changes the cluster, unless its name says that it reads. Only nodes ask for producer ids.
func TestEveryForwardedChangeIsDescribed(t *testing.T) {
	for key := range int16(kmsg.MaxKey + 1) {
		api, _ := wire.Lookup(key)
		if !api.NeedsController || key == int16(kmsg.AllocateProducerIDs) || strings.HasPrefix(api.Name, "Describe") || strings.HasPrefix(api.Name, "List") {
			continue
		}
		req := kmsg.RequestForKey(key)
		if !describe(req, req.ResponseKind(), func(string, details, int16) {}) {
			t.Errorf("%s is not described", api.Name)
		}
	}
}
