package chaos

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/workload"
)

const (
	linesTopic  = "streams-plaintext-input"
	countsTopic = "streams-wordcount-output"

	examplePartitions = 6
	exampleCustomers  = 40
	exampleRegions    = 5
)

// window names a record of the topic revenue.
type window struct {
	region string
	start  int64
}

type windowTotal struct{ Orders, Amount int64 }

// exampleLoad writes the input of both examples, and computes their output. One goroutine uses it
// at a time.
type exampleLoad struct {
	t       *testing.T
	ctx     context.Context
	address string
	cl      *kgo.Client
	adm     *kadm.Client
	rng     *rand.Rand

	minute  time.Time         // the window that orders are written to
	regions map[string]string // by customer
	counts  map[string]int64
	totals  map[window]windowTotal
	// spread is true if the tasks run in several threads. A window then closes only when the watermark
	// has passed it, and an order is late only from then on.
	spread bool
}

func newExampleLoad(t *testing.T, bootstrap string) *exampleLoad {
	cl, err := workload.NewClient(bootstrap)
	check(t, err)
	t.Cleanup(cl.Close)
	return &exampleLoad{t: t, ctx: t.Context(), address: bootstrap, cl: cl, adm: kadm.NewClient(cl), rng: rand.New(rand.NewPCG(*seed, 2)),
		minute: time.Now().Add(-12 * time.Hour).Truncate(time.Minute), regions: map[string]string{}, counts: map[string]int64{}, totals: map[window]windowTotal{}}
}

func (l *exampleLoad) send(records ...*kgo.Record) error {
	return l.cl.ProduceSync(l.ctx, records...).FirstErr()
}

// lines returns n lines of random words.
func (l *exampleLoad) lines(n int) (records []*kgo.Record) {
	for range n {
		var line strings.Builder
		for range 1 + l.rng.IntN(6) {
			word := fmt.Sprint("word_", l.rng.IntN(300))
			l.counts[word]++
			fmt.Fprintf(&line, "-%s%s, ", strings.ToUpper(word[:1]), word[1:])
		}
		records = append(records, &kgo.Record{Topic: linesTopic, Key: fmt.Append(nil, l.rng.Int()), Value: []byte(line.String())})
	}
	return records
}

// order returns an order at a time within the current minute.
func (l *exampleLoad) order(customer string, at time.Duration) *kgo.Record {
	amount := l.rng.Int64N(2000) - 500
	if region, known := l.regions[customer]; known && at >= 0 {
		w := window{region: region, start: l.minute.UnixMilli()}
		l.totals[w] = windowTotal{Orders: l.totals[w].Orders + 1, Amount: l.totals[w].Amount + amount}
	}
	return &kgo.Record{Topic: "orders", Key: []byte(customer), Value: fmt.Appendf(nil, `{"amount": %d}`, amount), Timestamp: l.minute.Add(at)}
}

// orders returns n orders of the current minute, in no order.
func (l *exampleLoad) orders(n int) (records []*kgo.Record) {
	for range n {
		records = append(records, l.order(fmt.Sprint("c", l.rng.IntN(exampleCustomers)), time.Duration(l.rng.IntN(60_000))*time.Millisecond))
	}
	return records
}

// nextMinute moves and deletes some customers, closes the windows so far in every region, and
// writes a late order and two malformed records.
func (l *exampleLoad) nextMinute() {
	l.t.Helper()
	l.minute = l.minute.Add(time.Minute)
	var customers, orders []*kgo.Record
	for i := range exampleCustomers {
		id := fmt.Sprint("c", i)
		r := &kgo.Record{Topic: "customers", Key: []byte(id), Timestamp: l.minute}
		switch draw := l.rng.IntN(10); {
		case i < exampleRegions:
			l.regions[id] = fmt.Sprint("region", i)
		case draw == 0:
			delete(l.regions, id)
		case draw < 5:
			l.regions[id] = fmt.Sprint("region", l.rng.IntN(exampleRegions))
		default:
			continue
		}
		if region, known := l.regions[id]; known {
			r.Value = fmt.Appendf(nil, `{"region": %q}`, region)
		}
		customers = append(customers, r)
	}
	for i := range exampleRegions {
		orders = append(orders, l.order(fmt.Sprint("c", i), 10*time.Second))
	}
	late := l.order("c0", -time.Second)
	if !l.spread {
		orders = append(orders, late)
	}
	orders = append(orders, &kgo.Record{Topic: "orders", Key: []byte("c0"), Value: []byte(`{"amount": 1.5}`), Timestamp: l.minute})
	check(l.t, l.send(append(customers, &kgo.Record{Topic: "customers", Key: []byte("c1"), Value: []byte("{"), Timestamp: l.minute})...))
	check(l.t, l.send(orders...))
	if l.spread {
		l.awaitWatermarks()
		check(l.t, l.send(late))
	}
}

// awaitWatermarks waits until the orders so far are aggregated, and no task holds results back.
func (l *exampleLoad) awaitWatermarks() {
	l.t.Helper()
	l.awaitRead("orders", "orders", "orders-by-region-repartition")
	l.await("no task is held", func(ctx context.Context) error {
		committed, err := l.adm.FetchOffsets(ctx, "orders")
		committed.Each(func(at kadm.OffsetResponse) {
			if metadata, _ := base64.StdEncoding.DecodeString(at.Metadata); strings.Contains(string(metadata), "/held") {
				err = errors.Join(err, fmt.Errorf("the task of partition %d of %s is held", at.Partition, at.Topic))
			}
		})
		return err
	})
}

// flow writes lines and orders until stop is called.
func (l *exampleLoad) flow() (stop func()) {
	ctx, cancel := context.WithCancel(l.ctx)
	done := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && ctx.Err() == nil; workload.Sleep(ctx, 30*time.Millisecond) {
			err = l.send(slices.Concat(l.lines(10), l.orders(10))...)
		}
		done <- err
	}()
	return func() { cancel(); check(l.t, <-done) }
}

// await repeats an attempt until it succeeds, and fails the test with its last error.
func (l *exampleLoad) await(what string, attempt func(context.Context) error) {
	l.t.Helper()
	testwait.NoError(l.t, "the moment when "+what, func() error {
		ctx, cancel := context.WithTimeout(l.ctx, 10*time.Second)
		defer cancel()
		return attempt(ctx)
	})
}

// awaitRead waits until a group has committed the ends of the topics, one topic after the other.
func (l *exampleLoad) awaitRead(group string, topics ...string) {
	l.t.Helper()
	for _, topic := range topics {
		var ends kadm.ListedOffsets
		l.await(group+" has read "+topic, func(ctx context.Context) error {
			if ends == nil {
				listed, err := l.adm.ListEndOffsets(ctx, topic)
				err = errors.Join(err, listed.Error())
				if err != nil {
					return err
				}
				ends = listed
			}
			committed, err := l.adm.FetchOffsets(ctx, group)
			ends.Each(func(end kadm.ListedOffset) {
				if at, _ := committed.Lookup(topic, end.Partition); at.At < end.Offset {
					err = errors.Join(err, fmt.Errorf("partition %d is at %d of %d", end.Partition, at.At, end.Offset))
				}
			})
			return err
		})
	}
}

// output returns the committed records of a topic, once no transaction is open on it.
func (l *exampleLoad) output(topic string) (records []*kgo.Record) {
	l.t.Helper()
	l.await(topic+" is read", func(ctx context.Context) (err error) {
		_, err = workload.WaitStable(ctx, l.adm, topic)
		if err == nil {
			records, err = workload.CommittedRecords(ctx, l.adm, l.address, topic)
		}
		return err
	})
	return records
}

// checkCounts waits for the word count, and checks that each word's counts rise to the exact one.
func (l *exampleLoad) checkCounts() {
	l.t.Helper()
	l.awaitRead("wordcount", linesTopic, "wordcount-counts-repartition")
	got := map[string]int64{}
	for _, r := range l.output(countsTopic) {
		word := string(r.Key)
		n := int64(binary.BigEndian.Uint64(r.Value))
		if n <= got[word] {
			l.t.Errorf("%s is counted %d after %d", word, n, got[word])
		}
		got[word] = n
	}
	compare(l.t, "count", got, l.counts)
}

// checkRevenue closes the last window, and checks that each window was written once, with its sum.
func (l *exampleLoad) checkRevenue() {
	l.t.Helper()
	l.awaitRead("orders", "orders")
	l.nextMinute()
	l.awaitWatermarks()
	got := map[window]windowTotal{}
	want := map[window]windowTotal{}
	for _, r := range l.output("revenue") {
		var value struct {
			Start int64
			windowTotal
		}
		check(l.t, json.Unmarshal(r.Value, &value))
		w := window{region: string(r.Key), start: value.Start}
		if _, repeated := got[w]; repeated {
			l.t.Errorf("%v is written twice", w)
		}
		got[w] = value.windowTotal
	}
	for w, total := range l.totals {
		if w.start < l.minute.UnixMilli() {
			want[w] = total
		}
	}
	compare(l.t, "revenue", got, want)
}

func compare[K, V comparable](t *testing.T, what string, got, want map[K]V) {
	t.Helper()
	for key, value := range want {
		if got[key] != value {
			t.Errorf("the %s of %v is %v, want %v", what, key, got[key], value)
		}
	}
	if len(got) != len(want) || len(want) == 0 {
		t.Errorf("%s: %d results, want %d", what, len(got), len(want))
	}
	t.Logf("%s: compared %d results", what, len(want))
}
