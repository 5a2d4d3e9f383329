package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

const (
	retentionPeriod  = 10 * time.Second
	retentionPeriods = 20

	// bytesPerPeriod is what each partition of a busy topic gets in a retention period.
	bytesPerPeriod   = int(retentionPeriod/tick) * recordsPerTick * agingRecordBytes
	recordsPerTick   = 4
	agingRecordBytes = 2000
	agingPartitions  = 2

	// idleTopic gets records only in the first quarter of the test.
	idleTopic = "idle"
	// recreatedTopic is deleted and created again in every third period.
	recreatedTopic = "recreated"
	// temporaryPrefix begins the names of topics that exist for one period each, and get a quarter of the records.
	temporaryPrefix = "temporary"
	// wholeDisk stands for a node's directory, with its internal topics and its metadata.
	wholeDisk = "the whole disk"
)

// agingTopics returns the configurations of the topics that exist from the start.
func agingTopics() map[string][]string {
	byTime := []string{millis("retention.ms", retentionPeriod), millis("segment.ms", retentionPeriod/4)}
	compacted := []string{"cleanup.policy=compact", millis("segment.ms", retentionPeriod/4), millis("delete.retention.ms", retentionPeriod)}
	return map[string][]string{
		"by-time": byTime,
		// With the defaults, too, a slow topic's segment is as long as its retention.
		"long-segments": {millis("retention.ms", retentionPeriod), millis("segment.ms", retentionPeriod)},
		"by-size":       {fmt.Sprint("retention.bytes=", bytesPerPeriod), "segment.bytes=1048576"},
		churnTopic:      compacted,
		idleTopic:       byTime,
		recreatedTopic:  byTime,
	}
}

func millis(key string, d time.Duration) string { return fmt.Sprint(key, "=", d.Milliseconds()) }

func TestStandbyDiskStaysWithinTwiceTheSources(t *testing.T) {
	if !*long {
		t.Skip("it takes minutes; use -long")
	}
	const interval = retentionPeriod / 20
	d := &diskDrill{standbyDrill: &standbyDrill{drill: newDrill(t, settings{nodes: 1, interval: interval, nodeProperties: []string{
		millis("log.retention.check.interval.ms", interval), millis("log.cleaner.backoff.ms", interval), millis("log.segment.delete.delay.ms", interval),
		"log.initial.task.delay.ms=0"}})}}
	d.startServices()
	var usages []usage
	for number := range retentionPeriods {
		d.changeTopics(number)
		u := d.runPeriod(number)
		t.Logf("period %2d: %s", number, u)
		usages = append(usages, u)
	}
	d.awaitStandby()
	d.checkDisks(usages)
	d.checkGrowth(usages)
	d.checkLeftovers()
}

// diskDrill runs a source and a standby of one node each, without faults.
type diskDrill struct {
	*standbyDrill
	// requests and responseBytes count the follower's use of the store.
	requests, responseBytes atomic.Int64
	// churned is the number of keys that churnTopic has had.
	churned int
}

func (d *diskDrill) startServices() {
	minio, err := kit.StartMinIO(d.t, d.dir, "backups")
	check(d.t, err)
	d.source = d.startSite(d.binary, d.nodes)
	for name, configs := range agingTopics() {
		check(d.t, d.source.cluster.CreateTopic(name, agingPartitions, 1, configs...))
	}
	store := minio.BackupStore("backups", "disk")
	// The backup's retention is short too, so that it merges and expires objects while the follower reads.
	d.backup, err = d.binary.StartService(d.t, d.dir, "backup", slices.Concat(store, []string{"bootstrap.servers=" + d.source.cluster.Bootstrap(),
		millis("interval.ms", d.interval), millis("retention.ms", 3*retentionPeriod)})...)
	check(d.t, err)
	d.awaitProtection(d.source)
	proxy := d.startCountingProxy(minio.URL)
	for i := range store {
		store[i] = strings.Replace(store[i], minio.URL, proxy, 1)
	}
	d.startStandby(append(store, millis("interval.ms", d.interval*2/5), millis("deleted.topics.retention.ms", retentionPeriod))...)
}

// startCountingProxy returns the URL of a proxy for the store.
func (d *diskDrill) startCountingProxy(store string) string {
	target, err := url.Parse(store)
	check(d.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		d.requests.Add(1)
		d.responseBytes.Add(max(0, r.ContentLength))
		return nil
	}
	// The follower cancels what it has read ahead and does not need. A store charges for that too.
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) {
		d.requests.Add(1)
		w.WriteHeader(http.StatusBadGateway)
	}
	server := httptest.NewServer(proxy)
	d.t.Cleanup(server.Close)
	return server.URL
}

func temporaryTopic(number int) string { return fmt.Sprint(temporaryPrefix, number) }

// changeTopics deletes and creates topics at the start of a period.
func (d *diskDrill) changeTopics(number int) {
	remove := func(name string) {
		_, err := kadm.NewClient(d.source.client).DeleteTopic(d.t.Context(), name)
		check(d.t, err)
	}
	if number > 0 {
		remove(temporaryTopic(number - 1))
	}
	check(d.t, d.source.cluster.CreateTopic(temporaryTopic(number), agingPartitions, 1))
	if number%3 == 2 {
		remove(recreatedTopic)
		d.source.await("the new topic", func() error {
			return d.source.cluster.CreateTopic(recreatedTopic, agingPartitions, 1, agingTopics()[recreatedTopic]...)
		})
	}
}

// usage is what was measured in one period.
type usage struct {
	// source and standby have the greatest size on disk of each topic, and of wholeDisk.
	source, standby map[string]int64
	// worstRatio is the greatest one of the whole disks at one moment.
	worstRatio float64
	// peakMemory is the follower's since its start. stateRecords were appended to its topic.
	peakMemory, requests, responseBytes, stateRecords int64
}

func (u usage) String() string {
	var text strings.Builder
	for _, name := range keysOfBoth(u.source, u.standby) {
		fmt.Fprintf(&text, "%s %.1f/%.1f, ", name, float64(u.standby[name])/1e6, float64(u.source[name])/1e6)
	}
	return fmt.Sprintf("MB on the standby/the source: %sworst ratio %.2f; the follower: %d MB of memory, %d requests for %d MB, %d records of state",
		&text, u.worstRatio, u.peakMemory/1e6, u.requests, u.responseBytes/1e6, u.stateRecords)
}

// runPeriod writes for one period, and measures meanwhile.
func (d *diskDrill) runPeriod(number int) usage {
	// A new client has no id of a deleted topic.
	client, err := d.source.newClient(d.t.Context(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	check(d.t, err)
	defer client.Close()
	topics := slices.Collect(maps.Keys(agingTopics()))
	if number >= retentionPeriods/4 {
		topics = slices.DeleteFunc(topics, func(name string) bool { return name == idleTopic })
	}
	u := usage{source: map[string]int64{}, standby: map[string]int64{}}
	stateEnd := d.readState().ends[partition{topic: standbyStateTopic}]
	began := time.Now()
	for step := range int(retentionPeriod / tick) {
		// A late step is made up for, so that a busy machine does not stretch the period.
		time.Sleep(time.Until(began.Add(time.Duration(step) * tick)))
		if step%4 == 0 {
			d.write(client, append(topics, temporaryTopic(number)))
		} else {
			d.write(client, topics)
		}
		if step%10 == 0 {
			d.sampleDisks(&u)
		}
	}
	check(d.t, client.Flush(d.t.Context()))
	u.peakMemory, err = d.follower.PeakMemory()
	check(d.t, err)
	u.requests = d.requests.Swap(0)
	u.responseBytes = d.responseBytes.Swap(0)
	u.stateRecords = d.readState().ends[partition{topic: standbyStateTopic}] - stateEnd
	return u
}

// write sends the records of one tick. Each key of churnTopic gets a tombstone half a period after its value.
func (d *diskDrill) write(client *kgo.Client, topics []string) {
	const liveKeys = bytesPerPeriod / agingRecordBytes * agingPartitions / 2
	value := make([]byte, agingRecordBytes)
	_, _ = rand.NewChaCha8([32]byte{0: byte(d.rng.Uint32())}).Read(value) // It never fails.
	send := func(topic string, key int, value []byte) {
		r := &kgo.Record{Topic: topic, Partition: int32(key % agingPartitions), Key: fmt.Append(nil, key), Value: value}
		client.Produce(d.t.Context(), r, func(_ *kgo.Record, err error) {
			if err != nil {
				d.t.Errorf("produce to %s: %v", topic, err)
			}
		})
	}
	for range recordsPerTick * agingPartitions {
		d.churned++
		for _, topic := range topics {
			send(topic, d.churned, value)
		}
		if d.churned > liveKeys {
			send(churnTopic, d.churned-liveKeys, nil)
		}
	}
}

func (d *diskDrill) sampleDisks(u *usage) {
	source := d.source.diskUsage()
	standby := d.standby.diskUsage()
	for _, name := range keysOfBoth(source, standby) {
		u.source[name] = max(u.source[name], source[name])
		u.standby[name] = max(u.standby[name], standby[name])
	}
	if warm := source[wholeDisk] > int64(bytesPerPeriod); warm {
		u.worstRatio = max(u.worstRatio, float64(standby[wholeDisk])/float64(source[wholeDisk]))
	}
}

// diskUsage returns the size of the files of wholeDisk and of each topic. A log that the broker has deleted
// counts only in wholeDisk until its files are removed. All temporary topics count as one.
//
// It does not count blocks, because any broker reserves 16 MiB for an active segment of more than 1 MiB.
// That is more than a topic of this test has, so it would hide growth in one cluster and feign it in the other.
func (s *site) diskUsage() map[string]int64 {
	sizes := map[string]int64{}
	check(s.t, filepath.WalkDir(s.cluster.Nodes[0].DataDir(), func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		sizes[wholeDisk] += info.Size()
		log := filepath.Base(filepath.Dir(path))
		for _, name := range append(slices.Collect(maps.Keys(agingTopics())), temporaryPrefix, standbyStateTopic) {
			if strings.HasPrefix(log, name) && !strings.HasPrefix(log, standbyPointsTopic) && !strings.HasSuffix(log, "-delete") {
				sizes[name] += info.Size()
			}
		}
		return nil
	}))
	return sizes
}

func (d *diskDrill) readState() *snapshot {
	state, err := d.standby.read(standbyStateTopic)
	check(d.t, err)
	return state
}

// checkDisks compares the whole disks at every moment. It also compares the peaks of each topic, because the
// others could hide one that grows. The standby is late, so the source's peak includes the period before.
// The temporary topics are kept after their deletion on purpose, so they count only in the whole disk.
func (d *diskDrill) checkDisks(usages []usage) {
	for number, u := range usages {
		if u.worstRatio > 2 {
			d.t.Errorf("in period %d, the standby's disk was %.2f times the source's", number, u.worstRatio)
		}
		for name := range agingTopics() {
			source := max(u.source[name], usages[max(0, number-1)].source[name])
			if u.standby[name] > 2*source {
				d.t.Errorf("in period %d, %s has %d bytes on the standby, and %d at the source", number, name, u.standby[name], source)
			}
		}
	}
	// Without these bounds, two disks that free nothing would pass, and so would an empty standby.
	last := usages[len(usages)-1]
	const topicBytesPerPeriod = int64(bytesPerPeriod * agingPartitions)
	for name := range agingTopics() {
		if last.source[name] > 5*topicBytesPerPeriod {
			d.t.Errorf("the source still has %d bytes of %s", last.source[name], name)
		}
		if name != idleTopic && last.standby[name] < topicBytesPerPeriod/2 {
			d.t.Errorf("the standby has only %d bytes of %s", last.standby[name], name)
		}
	}
}

// checkGrowth compares the last six periods with six earlier ones, in which the backup was already expiring objects.
func (d *diskDrill) checkGrowth(usages []usage) {
	measures := map[string]func(usage) int64{
		"peak memory":           func(u usage) int64 { return u.peakMemory },
		"requests to the store": func(u usage) int64 { return u.requests },
		"bytes from the store":  func(u usage) int64 { return u.responseBytes },
		"records of state":      func(u usage) int64 { return u.stateRecords },
	}
	for name, measure := range measures {
		var early, late int64
		for i := range 6 {
			early += measure(usages[5+i])
			late += measure(usages[len(usages)-1-i])
		}
		if early == 0 || late > early*3/2 {
			d.t.Errorf("the follower's %s went from %d to %d in a period", name, early/6, late/6)
		}
	}
}

// checkLeftovers waits until the standby has only the source's topics, and its state has no key of another topic.
// The state topic is compacted, so its keys bound its size.
func (d *diskDrill) checkLeftovers() {
	d.standby.await("the removal of the deleted topics", func() error {
		source, sourceErr := kadm.NewClient(d.source.client).ListTopics(d.t.Context())
		standby, standbyErr := kadm.NewClient(d.standby.client).ListTopics(d.t.Context())
		delete(standby, standbyStateTopic)
		delete(standby, standbyPointsTopic)
		if err := errors.Join(sourceErr, standbyErr); err != nil || !slices.Equal(source.Names(), standby.Names()) {
			return errors.Join(err, fmt.Errorf("the source has %v, and the standby %v", source.Names(), standby.Names()))
		}
		if keys := len(liveRecords(d.readState().records[standbyStateTopic])); keys > len(source)+1 {
			return fmt.Errorf("the state has %d keys for %d topics", keys, len(source))
		}
		return nil
	})
	configs, err := kadm.NewClient(d.standby.client).DescribeTopicConfigs(d.t.Context(), standbyStateTopic)
	check(d.t, err)
	if !slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "cleanup.policy" && c.MaybeValue() == "compact" }) {
		d.t.Errorf("%s is not compacted", standbyStateTopic)
	}
}
