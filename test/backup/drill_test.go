package backup

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/test/kit"
)

var (
	long     = flag.Bool("long", false, "run the drill with three nodes, MinIO and default settings")
	apache   = flag.Bool("apache", false, "with -long, back up Apache Kafka")
	kills    = flag.Int("kills", 20, "with -long, how often a node or a service is killed")
	points   = flag.Int("points", 10, "with -long, how many earlier restore points are checked")
	seed     = flag.Uint64("seed", 1, "seed of the faults and the load")
	examples = flag.String("examples", "", "directory with the program wordcount; by default it is built")
	keep     = flag.String("keep", "", "directory in which the logs and the store remain")
)

func TestApplicationsContinueAfterARestore(t *testing.T) {
	d := newDrill(t, settings{nodes: 1, kills: 2, earlierPoints: 2, interval: 200 * time.Millisecond})
	store := filepath.Join(d.dir, "store")
	check(t, os.Mkdir(store, 0o755))
	d.start(d.binary, "store=file://"+store, fmt.Sprint("interval.ms=", d.interval.Milliseconds()))
	d.injectKills()
	d.awaitProtection(d.source)
	d.source.awaitProgress()
	d.destroySource()
	d.restoreAndContinue()
}

func TestDrillWithDefaultSettings(t *testing.T) {
	if !*long {
		t.Skip("it takes minutes; use -long")
	}
	d := newDrill(t, settings{nodes: 3, kills: *kills, earlierPoints: *points, interval: 5 * time.Second, longestPause: 5 * time.Second})
	minio, err := kit.StartMinIO(t, d.dir, "backups")
	check(t, err)
	var server kit.Server = d.binary
	if *apache {
		installed, err := kit.InstallApache()
		check(t, err)
		installed.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"} // The nodes start often.
		server = installed
	}
	d.start(server, minio.BackupStore("backups", "drill")...)
	d.watchExposure()
	d.injectKills()
	d.pause()
	disaster := d.destroySource()
	d.checkExposure()
	if oldest := d.restoreAndContinue(); !oldest.IsZero() {
		d.checkLoss(period{from: oldest, to: disaster})
	}
}

type settings struct {
	nodes, kills, earlierPoints int
	// interval is that of the backup.
	interval time.Duration
	// longestPause limits the time before a kill, and the time until the restart.
	longestPause time.Duration
	// copierSession is the session timeout of the plain group. By default it is the shortest that a broker allows.
	copierSession time.Duration
	// nodeProperties are further lines for every node.
	nodeProperties []string
	// logins gives every broker a second listener, with SASL.
	logins bool
}

// drill is what outlasts the loss of a site.
type drill struct {
	settings
	t         *testing.T
	dir       string
	binary    *kit.Barnabas
	wordcount string
	rng       *rand.Rand
	sites     int
	ledger    *ledger
	// inputFile is the connectors' source. While a load runs, fileLines belongs to it.
	inputFile string
	fileLines int64

	source *site
	load   *load
	backup *kit.Service
	// running is a time from which all restore points have all topics.
	running  time.Time
	downtime []period
	// The watchers end with the load. Until then they own exposed and the ends of the failovers.
	watchers  sync.WaitGroup
	exposed   []period
	failovers []*period
}

func newDrill(t *testing.T, s settings) *drill {
	t.Log("seed", *seed)
	for _, setting := range kit.NoAWSLookups() {
		name, value, _ := strings.Cut(setting, "=")
		t.Setenv(name, value)
	}
	d := &drill{settings: s, t: t, rng: rand.New(rand.NewPCG(*seed, 2)), ledger: &ledger{}}
	var err error
	d.dir, err = os.MkdirTemp(cmp.Or(*keep, t.TempDir()), "drill-")
	check(t, err)
	d.binary, err = kit.BuildBarnabas(d.dir)
	check(t, err)
	d.wordcount = filepath.Join(cmp.Or(*examples, d.dir), "wordcount")
	if *examples == "" {
		if out, err := exec.Command("go", "build", "-C", "../..", "-o", d.wordcount, "./examples/wordcount").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	d.inputFile = filepath.Join(d.dir, "input.txt")
	check(t, os.WriteFile(d.inputFile, nil, 0o644))
	return d
}

// start starts the source and its backup, and then the applications, whose topics the backup has to discover.
func (d *drill) start(server kit.Server, properties ...string) {
	d.source = d.startSite(server, d.nodes)
	var err error
	d.backup, err = d.binary.StartService(d.t, d.dir, "backup", append(properties, "bootstrap.servers="+d.source.cluster.Bootstrap())...)
	check(d.t, err)
	d.source.createTopics()
	d.source.startApplications()
	d.t.Cleanup(d.watchers.Wait)
	d.load = d.source.startLoad()
	d.source.awaitProgress()
	d.awaitProtection(d.source)
	d.running = time.Now()
}

// pause waits for a random time, which moves a fault through the phases of the backup's rounds.
func (d *drill) pause() { time.Sleep(time.Duration(d.rng.Int64N(int64(d.longestPause) + 1))) }

// injectKills kills nodes and the backup equally often, and returns when the applications have recovered.
// A node is killed only when the last one is in sync again, but the backup at any time.
func (d *drill) injectKills() {
	for _, i := range d.rng.Perm(d.kills) {
		if i%2 == 0 {
			d.killNode(d.source.cluster.Nodes[i/2%d.nodes])
		} else {
			d.killBackup()
		}
	}
	d.awaitRecovery()
}

func (d *drill) awaitRecovery() {
	d.t.Helper()
	check(d.t, d.source.cluster.WaitBrokers())
	check(d.t, d.source.cluster.WaitFullISR())
	d.source.awaitProgress()
}

func (d *drill) killNode(node *kit.Node) {
	d.awaitRecovery()
	d.pause()
	d.t.Logf("%s kill node %d", clock(time.Now()), node.ID)
	check(d.t, node.Kill())
	d.watchFailover()
	d.pause()
	check(d.t, node.Launch())
}

func (d *drill) killBackup() {
	d.pause()
	killed := time.Now()
	d.t.Logf("%s kill the backup", clock(killed))
	check(d.t, d.backup.Kill())
	d.pause()
	check(d.t, d.backup.Launch())
	d.downtime = append(d.downtime, period{from: killed, to: time.Now()})
}

// destroySource returns a time at which no node ran any more.
func (d *drill) destroySource() time.Time {
	disaster := d.loseSource()
	d.source.destroy()
	return disaster
}

// loseSource is destroySource, but keeps the disks.
func (d *drill) loseSource() time.Time {
	check(d.t, d.backup.Kill())
	check(d.t, d.source.cluster.Crashed())
	check(d.t, d.source.cluster.Kill())
	disaster := time.Now()
	d.source.kill()
	d.load.kill()
	d.t.Logf("%s the source is lost", clock(disaster))
	return disaster
}

// restoreAndContinue restores the backup, and lets the applications continue. It returns when the oldest lost
// record was acknowledged, or zero.
func (d *drill) restoreAndContinue() time.Time {
	all := d.listPoints(d.running)
	target := d.startSite(d.binary, d.nodes)
	restored, planned := target.restore(all[len(all)-1])
	d.checkChecker(restored, planned.CompleteUpTo)
	d.restoreEarlier(all[:len(all)-1], restored)
	lost, oldest := d.ledger.writeOff(restored)
	d.t.Logf("point %d is complete up to %s; of %d records that were sent, it lacks %d acknowledged ones",
		planned.Generation, clock(planned.CompleteUpTo), d.ledger.sent(), lost)
	target.continueApplications(restored)
	return oldest
}

// continueApplications gives the applications more input, and checks their results when they have read all.
func (s *site) continueApplications(restored *snapshot) *snapshot {
	s.startApplications()
	l := s.startLoad()
	return s.finishApplications(l, restored)
}

// finishApplications ends the input when all applications have made progress, and returns their checked results.
func (s *site) finishApplications(l *load, restored *snapshot) *snapshot {
	s.awaitProgress()
	l.finishWriting()
	var final *snapshot
	// The first snapshot that shows the end can have read some topics before their last records.
	for range 2 {
		s.await("the end of the input", func() (err error) {
			final, err = s.readAll()
			if err != nil {
				return err
			}
			return checkCaughtUp(final, s.fileLines)
		})
	}
	check(s.t, checkCut(final, s.ledger, time.Now()))
	check(s.t, checkContinued(restored, final))
	s.checkRegistry(final)
	l.kill()
	s.t.Logf("the applications have exact results for %d records and %d lines of the file", len(final.records[linesTopic]), s.fileLines)
	return final
}

// checkRegistry looks up the schema of each record as a consumer does.
func (s *site) checkRegistry(final *snapshot) {
	for _, r := range final.records[ordersTopic] {
		id, field := decodeOrder(r.value)
		_, response, err := s.registry.Call(fmt.Sprint("GET /schemas/ids/", id), "", "")
		check(s.t, err)
		var found struct{ Schema string }
		if json.Unmarshal([]byte(response), &found) != nil || found.Schema != schemaOf(field) {
			s.t.Fatalf("%s has the schema id %d, for which the registry returns %s", r, id, response)
		}
	}
}
