package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

const (
	// promisedStandbyWindow is what a promotion may lack with default settings, beside the downtime of the services.
	promisedStandbyWindow = 30 * time.Second
	// writerSession is how long a new follower waits for one that was killed (docs/design/standby.md#one-writer).
	writerSession = 10 * time.Second

	// churnTopic is compacted while the drill runs, and has tombstones.
	churnTopic = "churn"
	// growingTopic gets more partitions and other configurations.
	growingTopic = "growing"
)

func TestPromotionAfterADisasterEqualsARestore(t *testing.T) {
	if !*long {
		d := newStandbyDrill(t, settings{nodes: 1, interval: 200 * time.Millisecond})
		store := filepath.Join(d.dir, "store")
		check(t, os.Mkdir(store, 0o755))
		d.startAll([]string{"store=file://" + store}, []string{"interval.ms=200"}, []string{"interval.ms=50"})
		d.changeSource(0)
		d.killBackup() // A new process reads the ACLs and quotas at once.
		d.awaitStandby()
		d.loseLastRecords()
		d.checkPromotion(d.promoteWithoutStore)
		return
	}
	t.Run("default settings", func(t *testing.T) { runStandbyDrill(t, 5*time.Second, nil, nil) })
	// With the defaults, both services mostly wait, so few kills hit a round.
	t.Run("busy services", func(t *testing.T) {
		runStandbyDrill(t, time.Second, []string{"interval.ms=100"}, []string{"interval.ms=10"})
	})
}

// runStandbyDrill paces the applications by an interval, and gives further properties to the two services.
func runStandbyDrill(t *testing.T, interval time.Duration, ofBackup, ofFollower []string) {
	d := newStandbyDrill(t, settings{nodes: 3, kills: *kills, interval: interval, longestPause: 5 * time.Second})
	minio, err := kit.StartMinIO(t, d.dir, "backups")
	check(t, err)
	d.startAll(minio.BackupStore("backups", "drill"), ofBackup, ofFollower)
	d.watchLag()
	d.injectAllKills()
	// In half of the seeds the follower is down and behind, so the promotion loads the rest.
	promote := d.promoteWithStore
	switch *seed % 4 {
	case 1, 3:
		check(t, d.follower.Kill())
		d.awaitProtection(d.source)
		promote = d.promoteWithoutFollower
	case 2:
		promote = d.promoteWithoutStore
	}
	d.pause()
	d.disaster = d.loseSource()
	d.checkLag()
	d.checkPromotion(promote)
}

func newStandbyDrill(t *testing.T, s settings) *standbyDrill {
	s.nodeProperties = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"log.cleaner.backoff.ms=1000", "log.initial.task.delay.ms=1000"}
	return &standbyDrill{drill: newDrill(t, s)}
}

// startAll starts both clusters, the services and the applications. It returns when the standby has caught up.
func (d *standbyDrill) startAll(store, ofBackup, ofFollower []string) {
	d.start(d.binary, slices.Concat(store, ofBackup)...)
	d.reader = d.load.startEpochReader()
	d.early = d.reader.awaitAdvance(d.source)
	d.lasting = d.source.startLastingProducers()
	d.lasting.takeUnusedIDs()
	d.source.writeOldEvents()
	d.awaitProtection(d.source) // The group can have missed what is newer than the point before its first commit.
	d.source.startLatestGroup()
	d.startChurn()
	d.startStandby(slices.Concat(store, ofFollower)...)
	d.awaitStandby()
}

// loseLastRecords loses the source when it has acknowledged records that the backup lacks, and they have been read.
func (d *standbyDrill) loseLastRecords() {
	check(d.t, d.backup.Kill())
	killed := time.Now()
	d.source.awaitProgress()
	d.reader.awaitAdvance(d.source)
	d.disaster = d.loseSource()
	d.downtime = append(d.downtime, period{from: killed, to: d.disaster})
}

// checkPromotion compares the result of a promotion with a restore and with the old cluster, and lets the clients continue.
func (d *standbyDrill) checkPromotion(promote func() plan) {
	planned := promote()
	d.awaitFollowerStopped()
	promoted := d.standby.readContents()
	check(d.t, checkCut(promoted.snapshot, d.ledger, planned.CompleteUpTo))
	d.compareWithRestore(promoted, planned)
	d.checkPromotedLoss(promoted.snapshot)

	resumed := d.standby.resumeReader(d.reader.stored())
	final := d.standby.continueApplications(promoted.snapshot)
	d.standby.checkResumedReaders(promoted.snapshot, final, resumed, d.standby.resumeReader(d.early), d.standby.resumeReader(d.reader.stored()))
	d.standby.checkLatestGroup()
	d.lasting.continueIn(d.standby)
	old := d.checkLostRecords(promoted.snapshot)
	check(d.t, checkOffsetsAreNew(old, promoted.snapshot, final))
}

// standbyDrill is a drill with a second cluster that follows the backup.
type standbyDrill struct {
	*drill
	standby  *site
	follower *kit.Service
	// followerDowntime adds to the drill's downtime, which is the backup's.
	followerDowntime []period
	// lags are the periods that the standby lacked just before it advanced. A watcher owns them until the load ends.
	lags []period

	reader *epochReader
	// early are the reader's positions before the standby began.
	early    storedPositions
	lasting  *lastingProducers
	disaster time.Time
}

// startStandby starts an empty cluster, and its follower with further properties.
func (d *standbyDrill) startStandby(properties ...string) {
	d.standby = d.startSite(d.binary, d.nodes)
	var err error
	d.follower, err = d.binary.StartService(d.t, d.dir, "standby", append(properties, "bootstrap.servers="+d.standby.cluster.Bootstrap())...)
	check(d.t, err)
}

// followerReport is a part of the follower's /status.
type followerReport struct {
	Phase        string
	AppliedPoint point
	CompleteUpTo time.Time
	Problems     []json.RawMessage
}

func (d *standbyDrill) followerReport() (report followerReport, err error) {
	status, response, err := d.follower.Call("GET /status", "", "")
	if err != nil || status != http.StatusOK {
		return report, errors.Join(err, fmt.Errorf("the follower's status: %d %s", status, response))
	}
	err = json.Unmarshal([]byte(response), &report)
	return report, err
}

// awaitStandby waits until the follower has applied a point that began after this call.
func (d *standbyDrill) awaitStandby() {
	d.t.Helper()
	now := time.Now()
	d.standby.await("the follower", func() error {
		report, err := d.followerReport()
		if err == nil && report.CompleteUpTo.Before(now) {
			err = fmt.Errorf("it is %s, complete up to %s, and has the problems %s", report.Phase, clock(report.CompleteUpTo), report.Problems)
		}
		return err
	})
}

// startChurn overwrites and deletes keys. Each key is used for a short time, so a missed tombstone stays visible.
func (d *standbyDrill) startChurn() {
	check(d.t, d.source.cluster.CreateTopic(growingTopic, 1, int16(d.nodes)))
	check(d.t, d.source.cluster.CreateTopic(churnTopic, 3, int16(d.nodes),
		"cleanup.policy=compact", "segment.ms=3000", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=30000"))
	rng := rand.New(rand.NewPCG(*seed, 3))
	var step int
	produce := func(client *kgo.Client) error {
		for ; sleep(d.load.writing, tick); step++ {
			for range 5 {
				r := &kgo.Record{Topic: churnTopic, Key: fmt.Append(nil, step/4+rng.IntN(100)), Headers: []kgo.RecordHeader{{Key: "step", Value: fmt.Append(nil, step)}}}
				if rng.IntN(3) > 0 {
					r.Value = fmt.Append(nil, rng.Uint64())
				}
				client.Produce(d.load.ctx, r, nil)
			}
			client.Produce(d.load.ctx, &kgo.Record{Topic: growingTopic, Key: fmt.Append(nil, step), Value: []byte("value")}, nil)
		}
		return client.Flush(d.load.ctx)
	}
	d.load.writers.Go(func() { d.load.supervise(d.load.writing, produce, kgo.MetadataMaxAge(d.interval)) })
}

// injectAllKills kills the nodes of each cluster, the backup and the follower equally often. Each kill waits only
// for its own cluster, so the faults overlap. It returns when the follower has caught up.
func (d *standbyDrill) injectAllKills() {
	for _, i := range d.rng.Perm(d.kills) {
		node := i / 4 % d.nodes
		switch i % 4 {
		case 0:
			d.changeSource(i / 4)
			d.killNode(d.source.cluster.Nodes[node])
		case 1:
			d.killStandbyNode(d.standby.cluster.Nodes[node])
		case 2:
			d.killBackup()
		case 3:
			d.killFollower()
		}
	}
	d.awaitRecovery()
	d.awaitStandbyNodes()
	d.awaitStandby()
}

// changeSource adds a topic and a partition, changes a configuration, and replaces the ACL and the quota of one user.
func (d *standbyDrill) changeSource(number int) {
	d.awaitRecovery()
	ctx := d.t.Context()
	admin := kadm.NewClient(d.source.client)
	name := fmt.Sprint("added-", number)
	check(d.t, d.source.cluster.CreateTopic(name, 2, int16(d.nodes), "max.message.bytes=500000"))
	added, err := admin.CreatePartitions(ctx, 1, growingTopic)
	check(d.t, errors.Join(err, added.Error()))
	configured, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.bytes", Value: new(fmt.Sprint(1<<30 + number))}}, growingTopic)
	check(d.t, err)
	check(d.t, configured[0].Err)
	deleted, err := admin.DeleteACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow("User:reader").AllowHosts().Operations())
	check(d.t, err)
	check(d.t, deleted[0].Err)
	created, err := admin.CreateACLs(ctx, kadm.NewACLs().Topics(name).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:reader").Operations(kadm.OpRead))
	check(d.t, err)
	check(d.t, created[0].Err)
	limited, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("reader")}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: float64(1000 + number)}}}})
	check(d.t, err)
	check(d.t, limited[0].Err)
}

func (d *standbyDrill) awaitStandbyNodes() {
	d.t.Helper()
	check(d.t, d.standby.cluster.WaitBrokers())
	check(d.t, d.standby.cluster.WaitFullISR())
}

func (d *standbyDrill) killStandbyNode(node *kit.Node) {
	d.awaitStandbyNodes()
	d.pause()
	d.t.Logf("%s kill node %d of the standby", clock(time.Now()), node.ID)
	check(d.t, node.Kill())
	d.pause()
	check(d.t, node.Launch())
}

func (d *standbyDrill) killFollower() {
	d.pause()
	killed := time.Now()
	d.t.Logf("%s kill the follower", clock(killed))
	check(d.t, d.follower.Kill())
	d.pause()
	check(d.t, d.follower.Launch())
	d.followerDowntime = append(d.followerDowntime, period{from: killed, to: time.Now()})
}

// watchLag follows the follower's status while the load runs.
func (d *standbyDrill) watchLag() {
	d.watchers.Go(func() {
		var last time.Time
		for sleep(d.load.ctx, d.interval/50) {
			report, err := d.followerReport()
			if err != nil || !report.CompleteUpTo.After(last) {
				continue
			}
			if !last.IsZero() {
				d.lags = append(d.lags, period{from: last, to: time.Now()})
			}
			last = report.CompleteUpTo
		}
	})
}

// checkLag limits the follower's own lag at every moment of the drill. That is more than is promised, but a
// promotion loads what the follower lacks, so the drill would otherwise pass with a follower that is always late.
// It allows for the source's failovers, as checkExposure does, and for the session of each killed follower.
func (d *standbyDrill) checkLag() {
	d.watchers.Wait()
	if len(d.lags) == 0 {
		d.t.Fatal("the standby has never advanced")
	}
	down := slices.Concat(d.downtime, d.followerDowntime)
	excused := slices.Clone(down)
	for _, failover := range d.failovers {
		excused = append(excused, *failover)
	}
	for _, p := range d.followerDowntime {
		excused = append(excused, period{from: p.to, to: p.to.Add(writerSession)})
	}
	var whole, running, readable time.Duration
	for _, p := range d.lags {
		whole = max(whole, p.without(nil))
		running = max(running, p.without(down))
		readable = max(readable, p.without(excused))
		if p.without(excused) > promisedStandbyWindow {
			d.t.Errorf("at %s the standby was only complete up to %s", clock(p.to), clock(p.from))
		}
	}
	d.t.Logf("the follower's greatest lag was %.1f s, or %.1f s without the services' downtime, or %.1f s also without failovers and sessions",
		whole.Seconds(), running.Seconds(), readable.Seconds())
}

func (d *standbyDrill) promoteWithStore() plan { return d.promoteLost("--from", d.backup.Properties()) }

// promoteWithoutFollower starts the follower, which is down, only after the promotion.
func (d *standbyDrill) promoteWithoutFollower() plan {
	planned := d.promoteWithStore()
	check(d.t, d.follower.Launch())
	return planned
}

// promoteWithoutStore first lets the follower apply the last point. It names the cluster, and so does not wait for another.
func (d *standbyDrill) promoteWithoutStore() plan {
	all := d.listPoints(d.running)
	newest := all[len(all)-1]
	d.standby.await("the last point on the standby", func() error {
		report, err := d.followerReport()
		if err == nil && report.AppliedPoint.Number != newest.Number {
			err = fmt.Errorf("it has point %d, and the problems %s", report.AppliedPoint.Number, report.Problems)
		}
		return err
	})
	var comparison any
	if exit := d.runTool(&comparison, "verify-standby", "--bootstrap-server", d.standby.cluster.Bootstrap()); exit != 0 && len(newest.Lacks) == 0 {
		d.t.Errorf("verify-standby has the exit code %d: %v", exit, comparison)
	}
	return d.promoteLost("--confirm-cluster", d.standby.id)
}

// promoteLost promotes the whole standby, and returns the plan of its restore.
func (d *standbyDrill) promoteLost(options ...string) plan {
	var report struct {
		Finished bool
		Restores []plan
		Losses   []string
	}
	began := time.Now()
	exit := d.runCommand(&report, "promote", append(options, "--bootstrap-server", d.standby.cluster.Bootstrap(), "--source-lost", "--execute")...)
	if !report.Finished || len(report.Restores) != 1 || (exit == 2) != (len(report.Losses) > 0) {
		d.t.Fatalf("the promotion has the exit code %d and the report %+v", exit, report)
	}
	d.t.Logf("the promotion of point %d took %.1f s", report.Restores[0].Generation, time.Since(began).Seconds())
	planned := report.Restores[0]
	planned.Losses = report.Losses
	return planned
}

func (d *standbyDrill) awaitFollowerStopped() {
	d.standby.await("the follower to stop", func() error {
		report, err := d.followerReport()
		if err == nil && report.Phase != "promoted" {
			err = fmt.Errorf("it is %s", report.Phase)
		}
		return err
	})
}

// compareWithRestore restores the newest point, which the promotion must have taken, into a third cluster.
func (d *standbyDrill) compareWithRestore(promoted *contents, promotion plan) {
	all := d.listPoints(d.running)
	third := d.startSite(d.binary, d.nodes)
	_, planned := third.restore(all[len(all)-1])
	if promotion.Generation != planned.Generation || !promotion.CompleteUpTo.Equal(planned.CompleteUpTo) || !slices.Equal(promotion.Losses, planned.Losses) {
		d.t.Errorf("the promotion has the plan\n%+v\nand the restore\n%+v", promotion, planned)
	}
	restored := third.readContents()
	third.destroy()
	if differences := promoted.differences(restored); len(differences) > 0 {
		d.t.Fatalf("the promoted cluster differs from the restored one in %d ways:\n%s", len(differences), strings.Join(differences[:min(len(differences), 30)], "\n"))
	}
	d.t.Logf("both clusters have the same %d topics, %d other facts and %d records", len(restored.records), len(restored.facts), restored.countRecords())
	d.checkComparison(promoted, restored)
}

// checkPromotedLoss compares the time from the oldest lost record to the disaster with the promise.
func (d *standbyDrill) checkPromotedLoss(promoted *snapshot) {
	count, oldest := d.ledger.writeOff(promoted)
	if count == 0 {
		d.t.Log("the promoted cluster lacks no acknowledged record")
		return
	}
	window := period{from: oldest, to: d.disaster}.without(slices.Concat(d.downtime, d.followerDowntime))
	d.t.Logf("the promoted cluster lacks %d acknowledged records of the last %.1f s, without the services' downtime", count, window.Seconds())
	if window > promisedStandbyWindow {
		d.t.Errorf("the loss exceeds %v", promisedStandbyWindow)
	}
}
