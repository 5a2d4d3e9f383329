package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	// The standby loads the first partition of the topic again, and not the second.
	reloaded = iota
	untouched

	// reloadTime is how long that partition stays empty. Each reader sends several fetches meanwhile.
	reloadTime = 4 * gapsFetchWait
)

// This is the gate's part of the next test.
func TestGoClientsReadAStandby(t *testing.T) {
	if *server == "apache" {
		t.Skip("Apache Kafka cannot be a standby")
	}
	newStandbyPair(t).checkReaders(goGapsReaders())
}

func TestAllClientsReadAStandby(t *testing.T) {
	if *server == "apache" {
		t.Skip("Apache Kafka cannot be a standby")
	}
	apache, python := installClients(t)
	pair := newStandbyPair(t)
	// A share group cannot read a standby.
	pair.checkReaders(slices.DeleteFunc(allGapsReaders(apache, python, pair.source.binary.Binary), func(r gapsReader) bool {
		return r.exits || r.name == "java share consumer"
	}))
}

// standbyPair is a source with a compacted gapsTopic, and its standby.
type standbyPair struct {
	t                *testing.T
	source, standby  *gapsSite
	store            string
	backup, follower *kit.Service
	// partitions are what the readers must get.
	partitions []gapsPartition
}

func newStandbyPair(t *testing.T) *standbyPair {
	p := &standbyPair{t: t, store: t.TempDir(), partitions: []gapsPartition{reloaded: {name: "reloaded"}, untouched: {name: "untouched"}}}
	p.source = startGapsSite(t, "log.cleaner.backoff.ms=50")
	p.standby = startGapsSite(t)
	cl := p.source.connect()
	defer cl.Close()
	configs := map[string]*string{"cleanup.policy": new("compact"), "delete.retention.ms": new("0"), "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0")}
	_, err := kadm.NewClient(cl).CreateTopic(testwait.Context(t), 2, 1, configs, gapsTopic)
	noError(t, err)
	p.writeToSource()
	p.backup, err = p.source.binary.StartService(t, t.TempDir(), "backup", "bootstrap.servers="+p.source.node.Address(), "store=file://"+p.store, "interval.ms=200")
	noError(t, err)
	p.follower, err = p.source.binary.StartService(t, t.TempDir(), "standby", "bootstrap.servers="+p.standby.node.Address(), "store=file://"+p.store, "interval.ms=50")
	noError(t, err)
	return p
}

// checkReaders requires each record once and in order while the standby follows, after it has loaded a partition
// again, and after its promotion. No reader is restarted.
func (p *standbyPair) checkReaders(readers []gapsReader) {
	cl := p.standby.connect()
	defer cl.Close()
	p.awaitFirstRecords(cl)
	outputs, stop := p.standby.startReaders(gapsTopic, p.partitions, readers)
	defer stop()
	for _, step := range []struct {
		name string
		run  func()
	}{
		{name: "the start", run: func() {}},
		{name: "new records", run: p.writeToSource},
		{name: "a reload", run: p.reload},
		{name: "new records after the reload", run: p.writeToSource},
		{name: "the promotion", run: p.promote},
	} {
		step.run()
		awaitRecords(p.t, outputs, p.partitions)
		if p.t.Failed() {
			p.t.Fatalf("the readers have failed after %s", step.name)
		}
	}
}

func (p *standbyPair) awaitFirstRecords(standby *kgo.Client) {
	testwait.NoError(p.t, "the first records on the standby", func() error {
		ends, err := kadm.NewClient(standby).ListEndOffsets(testwait.Context(p.t), gapsTopic)
		if err == nil && ends[gapsTopic][reloaded].Offset <= 0 {
			return fmt.Errorf("it lists %+v", ends)
		}
		return err
	})
}

// writeToSource adds 50 records with new keys to each partition.
func (p *standbyPair) writeToSource() {
	for number := range p.partitions {
		p.partitions[number].offsets = append(p.partitions[number].offsets, p.source.write(gapsTopic, number, 50)...)
	}
}

// reload lets the source compact a record while the backup is down. The backup may then have missed a tombstone, and
// copies the partition again. The follower empties it, and has to wait for the store.
func (p *standbyPair) reload() {
	noError(p.t, p.backup.Stop())
	noError(p.t, p.follower.Stop())
	earlier := p.packs()
	p.compactARecord()
	compacted := time.Now()
	noError(p.t, p.backup.Start())
	awaitCompletePoint(p.t, p.source.binary, "file://"+p.store, compacted)
	noError(p.t, p.backup.Stop())
	var leases []*os.File
	for _, pack := range p.packs() {
		if !slices.Contains(earlier, pack) {
			leases = append(leases, lease(p.t, pack))
		}
	}
	noError(p.t, p.follower.Launch())
	log := filepath.Join(p.standby.node.DataDir(), fmt.Sprint(gapsTopic, "-", reloaded), "*.log")
	testwait.Until(p.t, "an empty partition on the standby", func() bool { return sizeOfFiles(p.t, log) == 0 })
	time.Sleep(reloadTime)
	if size := sizeOfFiles(p.t, log); size > 0 {
		p.t.Fatalf("the follower has loaded %d bytes although the store makes it wait", size)
	}
	for _, file := range leases {
		noError(p.t, file.Close())
	}
	noError(p.t, p.backup.Start())
	testwait.Contains(p.t, func() string {
		_, metrics, _ := p.follower.Call("GET /metrics", "", "") // An empty page is asked for again.
		return metrics
	}, "\nbarnabas_standby_reloads_total 1\n")
}

// compactARecord writes a key twice, and further records until the cleaner has removed the first one.
func (p *standbyPair) compactARecord() {
	cl := p.source.connect()
	defer cl.Close()
	due := &p.partitions[reloaded].offsets
	removed := slices.Max(*due) + 1
	key := strconv.AppendInt(nil, removed+1, 10)
	noError(p.t, cl.ProduceSync(testwait.Context(p.t), &kgo.Record{Topic: gapsTopic, Partition: reloaded, Key: key, Value: []byte("replaced")}).FirstErr())
	testwait.Until(p.t, "the compaction", func() bool {
		*due = append(*due, p.source.write(gapsTopic, reloaded, 1)...)
		out, err := p.source.binary.Tool("consume", gapsTopic, "-b", p.source.node.Address(), "--template", "%v")
		noError(p.t, err)
		return out.Exit == 0 && !strings.Contains(out.Stdout, "replaced")
	})
}

func (p *standbyPair) packs() []string {
	paths, err := filepath.Glob(filepath.Join(p.store, "_backup", "journal", "packs", "[0-9a-f]*"))
	noError(p.t, err)
	return paths
}

// lease makes other processes that open a file wait until the result is closed.
func lease(t *testing.T, path string) *os.File {
	file, err := os.Open(path)
	noError(t, err)
	if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, file.Fd(), syscall.F_SETLEASE, syscall.F_WRLCK); errno != 0 {
		t.Fatalf("a lease on %s: %v", path, errno)
	}
	return file
}

func sizeOfFiles(t *testing.T, pattern string) (size int64) {
	paths, err := filepath.Glob(pattern)
	noError(t, err)
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil { // The broker may have removed it.
			size += info.Size()
		}
	}
	return size
}

// promote loses the source with its store, and writes to the promoted partitions.
func (p *standbyPair) promote() {
	noError(p.t, p.backup.Kill())
	noError(p.t, p.source.node.Kill())
	noError(p.t, os.RemoveAll(filepath.Join(p.store, "_backup")))
	out, err := p.standby.binary.Tool("cluster", "promote", "--bootstrap-server", p.standby.node.Address(), "--source-lost", "--execute")
	if err != nil || out.Exit != 0 {
		p.t.Fatalf("the promotion has the exit code %d: %v\n%s%s", out.Exit, err, out.Stdout, out.Stderr)
	}
	for range 3 {
		p.standby.addRecords(gapsTopic, p.partitions)
	}
}
