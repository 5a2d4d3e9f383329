package restproxy_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

const allOfT = `{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":1},{"topic":"t","partition":2}]}`

type consumed struct {
	Topic      string
	Key, Value []byte
	Partition  int32
	Offset     int64
}

// fill writes n random records to each partition. The record at offset i has the time of second i+1.
func (r rig) fill(n int) (logs [3][]consumed) {
	random := rand.New(rand.NewPCG(3, 4))
	var records []client.ProducerRecord
	for i := range int64(n) {
		for p := range int32(3) {
			c := consumed{Topic: "t", Key: randomBytes(random, 10), Value: randomBytes(random, 90), Partition: p, Offset: i}
			logs[p] = append(logs[p], c)
			records = append(records, client.ProducerRecord{Partition: &p, Key: c.Key, Value: c.Value, Timestamp: time.Unix(i+1, 0)})
		}
	}
	r.write(records...)
	return logs
}

// instance creates a consumer instance, and returns its path.
func (r rig) instance(group, moreFields string) string {
	r.t.Helper()
	r.must("POST /consumers/"+group, "-", `{"name":"c"`+moreFields+`}`)
	return "/consumers/" + group + "/instances/c"
}

func (r rig) read(instance, query string) (records []consumed) {
	r.t.Helper()
	check(r.t, json.Unmarshal([]byte(r.must("GET "+instance+"/records?"+query, "binary", "")), &records))
	return records
}

// readAll reads until n records have arrived.
func (r rig) readAll(instance string, n int) {
	r.t.Helper()
	testwait.Until(r.t, "the records", func() bool {
		n -= len(r.read(instance, "timeout=100"))
		return n == 0
	})
}

func TestReadsDeliverEachRecordOnceAndCommitsCoverOnlyThose(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	const n = 40
	logs := r.fill(n)
	c := r.instance("g", "")
	r.must("POST "+c+"/assignments", "-", allOfT)
	random := rand.New(rand.NewPCG(5, 6))
	var next [3]int64
	for step := 0; next != [3]int64{n, n, n}; step++ {
		before := next
		records := r.read(c, fmt.Sprint("timeout=30000&max_bytes=", 1+random.IntN(400)))
		if len(records) == 0 {
			t.Fatalf("no records follow %v", next)
		}
		for _, got := range records {
			if p := got.Partition; next[p] == n || !reflect.DeepEqual(got, logs[p][next[p]]) {
				t.Fatalf("after %v comes %+v", next, got)
			}
			next[got.Partition]++
		}
		for p, offset := range r.committed("g") {
			if offset > before[p] {
				t.Fatalf("offset %d of partition %d is committed, but only %v is known to have arrived", offset, p, before)
			}
		}
		if step%3 != 2 {
			continue
		}
		switch step / 3 % 4 {
		case 0:
			r.must("DELETE "+c, "-", "")
			r.instance("g", "")
		case 1:
			r.must("DELETE "+c+"/subscription", "-", "")
		case 2:
			r.must("POST "+c+"/offsets", "-", "")
		}
		r.must("POST "+c+"/assignments", "-", allOfT)
		if got := r.committed("g"); got != next {
			t.Fatalf("step %d: %v is committed, want %v", step, got, next)
		}
	}
}

func TestAutomaticCommitsFollowTheSettingsOfEachInstance(t *testing.T) {
	t.Parallel()
	r := startRig(t, "consumer.enable.auto.commit=false")
	r.fill(2)
	const on = `,"auto.commit.enable":true`
	for group, fields := range map[string]string{"off": "", "on": on, "rewound": on} {
		c := r.instance(group, fields)
		r.must("POST "+c+"/assignments", "-", allOfT)
		r.readAll(c, 6)
		r.read(c, "timeout=0") // an empty response forgets nothing
	}
	r.must("POST /consumers/rewound/instances/c/offsets", "-", `{"offsets":[{"topic":"t","partition":1,"offset":-1}]}`)
	r.must("POST /consumers/rewound/instances/c/positions/beginning", "-", `{"partitions":[{"topic":"t","partition":1}]}`)
	r.stop()
	if got := r.committed("off"); got != [3]int64{} {
		t.Errorf("without automatic commits, %v is committed", got)
	}
	if got := r.committed("on"); got != [3]int64{2, 2, 2} {
		t.Errorf("after the proxy has stopped, %v is committed", got)
	}
	if got := r.committed("rewound"); got != [3]int64{2, 0, 2} {
		t.Errorf("after a seek in partition 1, %v is committed", got)
	}
}

func TestDeliveredRecordsAreCommittedWhenTheirPartitionsAreRevoked(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	r.fill(2)
	for group, subscription := range map[string]string{"list": `{"topics":["t"]}`, "pattern": `{"topic_pattern":"t"}`} {
		c := r.instance(group, "")
		r.must("POST "+c+"/subscription", "-", subscription)
		r.readAll(c, 6)
		r.must("POST "+c+"/subscription", "-", strings.Replace(subscription, `"t"`, `"other"`, 1))
		testwait.Until(r.t, "the new assignment", func() bool {
			r.read(c, "timeout=20")
			return strings.Contains(r.must("GET "+c+"/assignments", "-", ""), "other")
		})
		if got := r.committed(group); got != [3]int64{2, 2, 2} {
			t.Errorf("%s: %v is committed", group, got)
		}
	}
}

func TestReadsAndEventsHideAbortedRecordsUnlessToldOtherwise(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": r.addr, "transactional.id": "x"})
	check(t, err)
	check(t, producer.InitTransactions(t.Context()))
	check(t, producer.BeginTransaction())
	_, err = producer.SendSync(t.Context(), client.ProducerRecord{Topic: "t", Partition: new(int32(0)), Value: []byte("aborted")})
	check(t, errors.Join(err, producer.AbortTransaction(t.Context()), producer.Close()))
	r.write(client.ProducerRecord{Partition: new(int32(0)), Value: []byte("kept")})
	c := r.instance("g", "")
	r.must("POST "+c+"/assignments", "-", allOfT)
	if got := r.read(c, "timeout=60000"); len(got) != 1 || string(got[0].Value) != "kept" {
		t.Errorf("a read gets %+v", got)
	}
	if got, _ := r.events("from=earliest&format=string", "", 1); len(got) != 1 || !strings.Contains(got[0], "kept") {
		t.Errorf("a stream gets %s", got)
	}
	uncommitted := rigOn(t, r.addr, "consumer.isolation.level=read_uncommitted", "consumer.fetch.max.wait.ms=10")
	for proxy, c := range map[*rig]string{&r: r.instance("h", `,"isolation.level":"read_uncommitted"`), &uncommitted: uncommitted.instance("i", "")} {
		proxy.must("POST "+c+"/assignments", "-", allOfT)
		if got := proxy.read(c, "timeout=60000"); len(got) == 0 || string(got[0].Value) != "aborted" {
			t.Errorf("%s gets %+v", c, got)
		}
	}
}

func TestSeeksMoveOnlyTheNamedPartitions(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	r.fill(9)
	c := r.instance("g", `,"auto.offset.reset":"latest"`)
	r.must("POST "+c+"/assignments", "-", allOfT)
	for _, step := range []struct {
		path, body string
		want       [3]int64
	}{
		{path: "", body: `{}`, want: [3]int64{9, 9, 9}},
		{path: "/beginning", body: `{"partitions":[{"topic":"t","partition":1}]}`, want: [3]int64{9, 0, 9}},
		{path: "", body: `{"offsets":[{"topic":"t","partition":0,"offset":3},{"topic":"t","partition":2,"offset":5}]}`, want: [3]int64{3, 0, 5}},
		{path: "", body: `{"timestamps":[{"topic":"t","partition":1,"timestamp":"1970-01-01T00:00:05Z"}]}`, want: [3]int64{3, 4, 5}},
		{path: "", body: `{"timestamps":[{"topic":"t","partition":0,"timestamp":"1971-01-01T00:00:00Z"}]}`, want: [3]int64{9, 4, 5}},
		{path: "/end", body: `{"partitions":[{"topic":"t","partition":2}]}`, want: [3]int64{9, 4, 9}},
		{path: "/beginning", body: `{"partitions":[]}`, want: [3]int64{}},
	} {
		r.must("POST "+c+"/positions"+step.path, "-", step.body)
		r.must("POST "+c+"/offsets", "-", "")
		if got := r.committed("g"); got != step.want {
			t.Errorf("%s %s: the positions are %v, want %v", step.path, step.body, got, step.want)
		}
	}
}

func TestAGroupStartsAtTheEarliestRecordUnlessToldOtherwise(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	r.fill(2)
	latest := rigOn(t, r.addr, "consumer.auto.offset.reset=latest")
	// The setting of one instance must not reach the next.
	for i, c := range []struct {
		proxy  rig
		fields string
		want   int64
	}{
		{proxy: r, fields: `,"auto.offset.reset":"latest"`, want: 2}, {proxy: r},
		{proxy: latest, fields: `,"auto.offset.reset":"earliest"`}, {proxy: latest, want: 2},
	} {
		group := fmt.Sprint("g", i)
		instance := c.proxy.instance(group, c.fields)
		c.proxy.must("POST "+instance+"/assignments", "-", allOfT)
		c.proxy.must("POST "+instance+"/offsets", "-", "")
		if got := r.committed(group); got != [3]int64{c.want, c.want, c.want} {
			t.Errorf("%s starts at %v", group, got)
		}
	}
}

func TestAnInstanceThatOnlyReadsCommitsItsProgress(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	r.fill(2)
	c := r.instance("g", "")
	r.must("POST "+c+"/assignments", "-", allOfT)
	r.readAll(c, 6)
	testwait.Until(r.t, "the automatic commit", func() bool {
		r.read(c, "timeout=250")
		return r.committed("g") == [3]int64{2, 2, 2}
	})
}
