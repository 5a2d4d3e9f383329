package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/history"
	"barnabas/test/chaos/rig"
	"barnabas/test/chaos/workload"
)

// spaceRemedy is one of the manual's ways to free space, and the topic that it is tried on.
type spaceRemedy struct {
	name       string
	apply      func(ctx context.Context, partitions []partition) error
	partitions []partition
}

func fillAllDisksAcrossRestarts(in *injection) error { return in.fillAllDisks(in.restartWhileFull) }

func fillAllDisksWhileRunning(in *injection) error {
	return in.fillAllDisks(func() error { return nil })
}

// fillAllDisks fills every disk to the last byte, and calls disturb. Leaders must then
// be stable and everything readable. Each remedy must free space while another program takes all
// that becomes free. That program stops before the last remedy, whose space must be enough to recover.
func (in *injection) fillAllDisks(disturb func() error) error {
	remedies, err := in.prepareRemedies()
	if err != nil {
		return err
	}
	last := remedies[len(remedies)-1]
	disks := in.bytesByDisk(last.partitions) // the last remedy could not help any other disk
	all := slices.Clone(in.partitions)
	for _, remedy := range remedies {
		all = append(all, remedy.partitions...)
	}
	stored, err := in.listSpans(all)
	if err != nil {
		return err
	}
	for _, n := range in.nodes {
		n.allowExit()
	}
	in.logf("%d disks are filled", len(disks))
	stopFilling := keepFull(slices.Collect(maps.Keys(disks)))
	in.wait()
	if err := disturb(); err != nil {
		return errors.Join(err, stopFilling())
	}
	in.observeFullCluster(stored)
	for _, remedy := range remedies[:len(remedies)-1] {
		in.tryRemedy(remedy, disks)
	}
	if err := stopFilling(); err != nil {
		return err
	}
	if in.tryRemedy(last, disks) {
		in.expect("the cluster is not writable after "+last.name+" has freed space", wholeLimit/2, in.restartingOnFullDisks(in.writable))
	}
	for disk := range disks {
		err = errors.Join(err, disk.Free())
	}
	err = errors.Join(err, in.restartExited())
	for _, remedy := range remedies {
		in.deleteTopic(remedy.partitions[0].topic)
	}
	return err
}

// prepareRemedies returns the remedies in a drawn order, each with a topic on all nodes.
func (in *injection) prepareRemedies() (remedies []spaceRemedy, err error) {
	remedies = []spaceRemedy{
		{name: "retention", apply: func(ctx context.Context, partitions []partition) error {
			return in.configure(ctx, "retention.ms", "1000", partitions[0].topic)
		}},
		{name: "delete-records", apply: func(ctx context.Context, partitions []partition) error {
			return in.deleteRecords(ctx, sameSpan(partitions, span{end: bulkyRecords}))
		}},
		{name: "topic-deletion", apply: func(ctx context.Context, partitions []partition) error {
			return in.load.withAdmin(ctx, attemptLimit, func(ctx context.Context, adm *kadm.Client) error {
				_, err := adm.DeleteTopic(ctx, partitions[0].topic)
				if errors.Is(err, kerr.UnknownTopicOrPartition) { // an earlier attempt has succeeded
					return nil
				}
				return err
			})
		}},
	}
	in.rng.Shuffle(len(remedies), func(i, j int) { remedies[i], remedies[j] = remedies[j], remedies[i] })
	var assignments [][]int32
	for i := range int32(nodeCount * in.modes.logDirs()) {
		var replicas []int32
		for j := range int32(nodeCount) {
			replicas = append(replicas, (i+j)%nodeCount+1)
		}
		assignments = append(assignments, replicas)
	}
	for i := range remedies {
		remedies[i].partitions, err = in.createBulkyTopic(remedies[i].name, assignments)
		if err != nil {
			return nil, err
		}
	}
	return remedies, nil
}

// configure sets one key of the topics.
func (in *injection) configure(ctx context.Context, key, value string, topics ...string) error {
	return in.load.withAdmin(ctx, attemptLimit, func(ctx context.Context, adm *kadm.Client) error {
		responses, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topics...)
		for _, resp := range responses {
			err = errors.Join(err, resp.Err)
		}
		return err
	})
}

// bytesByDisk returns the size of the segments that each disk has of the partitions.
func (c *cluster) bytesByDisk(partitions []partition) map[*rig.Disk]int64 {
	sizes := map[*rig.Disk]int64{}
	for _, n := range c.nodes {
		for _, p := range partitions {
			for _, segment := range n.segments(p) {
				i := slices.IndexFunc(n.disks, func(d *rig.Disk) bool { return strings.HasPrefix(segment, d.Dir+"/") })
				if info, err := os.Stat(segment); err == nil { // it may have just been deleted
					sizes[n.disks[i]] += info.Size()
				}
			}
		}
	}
	return sizes
}

// keepFull takes all free space of the disks, again and again. They are full when stop returns.
func keepFull(disks []*rig.Disk) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	var filling sync.WaitGroup
	var err error
	filling.Go(func() {
		for stopped := false; !stopped && err == nil; workload.Sleep(ctx, 200*time.Millisecond) {
			stopped = ctx.Err() != nil
			for _, disk := range disks {
				err = errors.Join(err, disk.Fill())
			}
		}
	})
	return func() error {
		cancel()
		filling.Wait()
		return err
	}
}

// restartWhileFull restarts the nodes in turn, and then kills and starts them all.
func (in *injection) restartWhileFull() error {
	in.logf("nodes %v restart in turn", in.order)
	for _, id := range in.order {
		n := in.nodes[id-1]
		if err := errors.Join(n.stop(syscall.SIGTERM), n.launch()); err != nil {
			return err
		}
		_ = poll(in.ctx, 2*in.modes.session(), n.ready) // the checks come after the restarts
	}
	in.logf("all nodes are killed and started")
	if err := in.eachNode(func(n *node) error { return n.stop(syscall.SIGKILL) }); err != nil {
		return err
	}
	return in.eachNode((*node).launch)
}

// restartingOnFullDisks starts the nodes that have exited before each check. Only a sync that
// reports the lack of space excuses an exit.
func (in *injection) restartingOnFullDisks(check func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, n := range in.nodes {
			if !n.running() && !bytes.Contains(n.lastLogLine(), []byte("sync ")) {
				in.report.find("round %d: node %d has exited on a full disk: %s", in.report.Rounds, n.id, n.lastLogLine())
				workload.Sleep(ctx, attemptLimit) // it may exit again at once
			}
		}
		if err := in.restartExited(); err != nil {
			return err
		}
		return check(ctx)
	}
}

// activity is how far leader epochs and the metadata log have advanced.
type activity struct {
	at       time.Time
	epochs   map[string]int32 // by partition
	metadata int64            // the high watermark
}

func (in *injection) measureActivity(ctx context.Context) (activity, error) {
	quorum, err := in.quorum(ctx)
	if err != nil {
		return activity{}, err
	}
	a := activity{at: time.Now(), epochs: map[string]int32{}, metadata: quorum.HighWatermark}
	return a, in.nodes[quorum.LeaderID-1].visitPartitions(ctx, func(topic string, p kmsg.MetadataResponseTopicPartition) error {
		if !workload.IsChurned(topic) {
			a.epochs[partition{topic: topic, index: p.Partition}.String()] = p.LeaderEpoch
		}
		return nil
	})
}

const (
	// stableEpochs allows each replica to be elected once after the restart, and a preferred election.
	stableEpochs = nodeCount + 1
	// idleRecordsPerSecond covers the controller's no-op records and the short-lived topics.
	idleRecordsPerSecond = 4
)

// checkStable returns an error if more has happened since before than settling takes.
func (a activity) checkStable(before activity) (err error) {
	elapsed := a.at.Sub(before.at).Round(time.Second)
	for _, name := range slices.Sorted(maps.Keys(a.epochs)) {
		if grown := a.epochs[name] - before.epochs[name]; grown > stableEpochs {
			err = fmt.Errorf("%s has had %d leader epochs in %v", name, grown, elapsed)
		}
	}
	allowed := int64(elapsed.Seconds())*idleRecordsPerSecond + int64(len(a.epochs))*stableEpochs
	if grown := a.metadata - before.metadata; grown > allowed {
		err = errors.Join(err, fmt.Errorf("the metadata log has grown by %d records in %v, and %d are allowed", grown, elapsed, allowed))
	}
	return err
}

// observeFullCluster lets the disks stay full.
func (in *injection) observeFullCluster(stored spans) {
	measure := func(a *activity) bool {
		return in.expect("the full cluster is not ready, or has no active controller", wholeLimit/2, in.restartingOnFullDisks(func(ctx context.Context) (err error) {
			*a, err = in.measureActivity(ctx)
			return errors.Join(err, in.eachNode(func(n *node) error { return n.ready(ctx) }))
		}))
	}
	var before, after activity
	if !measure(&before) {
		return
	}
	in.endure("the full cluster is not readable", in.restartingOnFullDisks(func(ctx context.Context) error {
		_, err := in.load.read(ctx, stored)
		if failed, ok := errors.AsType[*unreadError](err); ok {
			return in.revealRecords(failed)
		}
		return err
	}))
	if !measure(&after) {
		return
	}
	in.logf("the metadata log has grown by %d records", after.metadata-before.metadata)
	if err := after.checkStable(before); err != nil {
		in.report.find("round %d: the leaders of the full cluster are not stable: %v", in.report.Rounds, err)
	}
}

// revealRecords follows the manual for partitions that hide their last records: a new leader's high
// watermark can lag, and does not advance below min.insync.replicas. Any other failure to read is returned.
func (in *injection) revealRecords(failed *unreadError) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(in.ctx), attemptLimit)
	defer cancel()
	var topics []string
	err := in.node.visitPartitions(ctx, func(topic string, p kmsg.MetadataResponseTopicPartition) error {
		if _, unread := failed.unread[history.Partition{Topic: topic, Index: p.Partition}]; !unread {
			return nil
		}
		if p.Leader == noLeader || len(p.ISR) >= minISR {
			return failed
		}
		topics = append(topics, topic)
		return nil
	})
	if err != nil {
		return err
	}
	topics = slices.Compact(topics)
	in.logf("%v; as the manual advises, %v get min.insync.replicas=1", failed, topics)
	in.report.count(in.report.Remedies, "min.insync.replicas=1 for hidden records")
	setMinISR := func(replicas int) func(context.Context) error {
		return func(ctx context.Context) error {
			return in.configure(ctx, "min.insync.replicas", fmt.Sprint(replicas), topics...)
		}
	}
	defer in.expect("min.insync.replicas cannot be restored", wholeLimit, setMinISR(minISR))
	if err := poll(context.WithoutCancel(ctx), in.writableLimit, setMinISR(1)); err != nil {
		return err
	}
	_, err = in.load.read(ctx, failed.unread)
	return err
}

// tryRemedy reports whether a remedy frees at least half of its topic on each full disk.
func (in *injection) tryRemedy(remedy spaceRemedy, full map[*rig.Disk]int64) bool {
	sizes := in.bytesByDisk(remedy.partitions)
	wanted := map[*rig.Disk]int64{} // free bytes, with those that the other program has taken
	var mostFree int64
	for disk, size := range sizes {
		if _, ok := full[disk]; !ok {
			continue
		}
		fillErr := disk.Fill() // an earlier remedy may have just freed space
		free, filled, err := disk.Space()
		if err := errors.Join(fillErr, err); err != nil {
			in.report.find("round %d: %v", in.report.Rounds, err)
			return false
		}
		wanted[disk] = free + filled + size/2
		mostFree = max(mostFree, free)
	}
	in.logf("%s, with at most %d bytes free", remedy.name, mostFree)
	in.report.count(in.report.Remedies, remedy.name+" on full disks")
	apply := func(ctx context.Context) error { return remedy.apply(ctx, remedy.partitions) }
	if !in.expect(remedy.name+" fails on full disks", in.writableLimit, in.restartingOnFullDisks(apply)) {
		return false
	}
	return in.expect(remedy.name+" frees no space on full disks", wholeLimit/2, in.restartingOnFullDisks(func(context.Context) error {
		left := in.bytesByDisk(remedy.partitions)
		for disk, want := range wanted {
			if left[disk] > sizes[disk]/2 {
				return fmt.Errorf("%s still has %d of the topic's %d bytes", disk.Dir, left[disk], sizes[disk])
			}
			free, filled, err := disk.Space()
			if err != nil {
				return err
			}
			if free+filled < want {
				return fmt.Errorf("%s must free %d more bytes", disk.Dir, want-free-filled)
			}
		}
		return nil
	}))
}
