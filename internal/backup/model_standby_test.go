package backup

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
)

var standbySeeds = flag.Int("standby-seeds", 0, "the number of random histories of TestAPromotedStandbyEqualsARestore, instead of a few chosen ones")

// TestAPromotedStandbyEqualsARestore lets a node follow the backup of a random history, with pauses and crashes,
// and promotes its topics at random points. A second node gets a restore of each promoted point.
// Clients read the standby meanwhile. In every fifth history, the promotions have no store.
func TestAPromotedStandbyEqualsARestore(t *testing.T) {
	t.Parallel()
	// In 6 and 10, a renewed copy expires while the standby ends within it.
	chosen := []int{0, 1, 2, 3, 4, 6, 9, 10}
	if *standbySeeds > 0 {
		chosen = nil
	}
	for seed := range *standbySeeds {
		chosen = append(chosen, seed)
	}
	for _, seed := range chosen {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			newStandbyModel(t, seed).run(seed)
		})
	}
}

// standbyModel is a model with a standby. The seed decides the source's history. What a crash has left
// undone also depends on the scheduler.
type standbyModel struct {
	model
	// choices is apart from the source's randomness, which a crash must not change.
	choices *rand.Rand
	// target is the standby, and reference gets the restores. The model looks at both through these.
	target, reference *inspect.Cluster
	// writer is what followers and promotions use.
	writer           *writerProcess
	deletedRetention time.Duration
	// running is the long-lived follower, or nil.
	running *runningFollower
	// crashed is set while requests of a canceled process may still arrive.
	crashed bool
	// followed has the standby's followed topics at the last look, and loads their partitions.
	followed map[string]followedTopic
	loads    map[state.PartitionID]*load
	// promoted has what each promoted topic must stay. It is nil for one that was deleted afterwards.
	promoted map[string]*topicContent
	// opened has the source's logs of the promoted topics.
	opened map[string][]openedLog
	// withoutStore is set if a promotion uses only the standby whenever the follower has applied the whole point.
	withoutStore bool
	// follows counts the applied points, and reads those at which a client has read records.
	follows, reads int
	// ended is set once the whole cluster is promoted.
	ended bool
	// accounts has keys that are written and deleted once. aborter writes to it without ever committing.
	accounts    *modelLog
	openKeys    [][]byte
	aborter     producer
	transaction *txn
}

func newStandbyModel(t *testing.T, seed int) *standbyModel {
	w := newWorld(uint64(seed))
	node := testnode.Start(t)
	m := &standbyModel{site: newSite(t, w.modelCluster), world: w, seen: map[int64]contents{},
		choices: rand.New(rand.NewPCG(uint64(seed), 1)), target: connect(t, node), reference: connect(t, testnode.Start(t)),
		followed: map[string]followedTopic{}, loads: map[state.PartitionID]*load{}, promoted: map[string]*topicContent{},
		opened: map[string][]openedLog{}, withoutStore: seed%5 == 4,
		deletedRetention: []time.Duration{30 * time.Hour, 3 * DefaultInterval}[seed%2], aborter: producer{id: 97, version: 2}}
	m.writer = newWriterProcess(t, node, m.store)
	t.Cleanup(m.stopFollower)
	// The log start is what an earlier policy has left.
	m.accounts = w.create("accounts", 1, "cleanup.policy", "compact").logs[0]
	m.accounts.start = 7
	m.accounts.end = 7
	w.often(3, m.changeAccount)
	w.often(3, m.useSpareTopic)
	return m
}

func (m *standbyModel) chance(n int) bool { return m.choices.IntN(n) == 0 }

// changeAccount never writes a key again, so a missed tombstone stays visible.
func (m *standbyModel) changeAccount() {
	f := m.world.record()
	if len(m.openKeys) > 3 && m.oneIn(2) {
		f.key = m.openKeys[0]
		f.value = nil
		m.openKeys = m.openKeys[1:]
	} else {
		f.key = f.value
		m.openKeys = append(m.openKeys, f.key)
	}
	m.write(m.accounts, nil, f)
}

// beginOrAbort opens a transaction in accounts, or aborts the open one.
func (m *standbyModel) beginOrAbort() {
	if m.transaction == nil {
		m.transaction, _ = m.aborter.current()
		m.write(m.accounts, m.transaction, m.world.record())
		return
	}
	m.decide(m.transaction, false)
	m.markAll(m.transaction)
	m.transaction = nil
}

// useSpareTopic creates, writes, configures or deletes a topic whose name can stay unused for a while.
func (m *standbyModel) useSpareTopic() {
	name := fmt.Sprint("spare-", m.random.IntN(3))
	t := m.topics[name]
	switch roll := m.random.IntN(16); {
	case t == nil && roll < 2:
		m.create(name, 1+roll)
	case t == nil:
	case roll == 0:
		m.remove(t)
	case roll < 3:
		t.configs["max.message.bytes"] = strconv.Itoa(100000 + m.random.IntN(1000))
	case roll < 5:
		delete(t.configs, "max.message.bytes")
	default:
		m.write(m.world.anyLog(t), nil, m.world.record())
	}
}

func (m *standbyModel) run(seed int) {
	m.meanwhile = func() {
		if m.oneIn(100) {
			m.world.advance(m.random.IntN(60))
		}
	}
	if seed%3 > 0 {
		m.failures = 400
		m.backlogs = 5
	}
	m.world.advance(200)
	for len(m.seen) == 0 {
		m.step()
	}
	m.follow()
	for range 16 + m.choices.IntN(8) {
		m.disturb()
		m.step()
		m.act()
	}
	m.promote(standby.Selection{})
	m.disturb()
	m.step()
	m.follow()
	m.promoteDeleted()
	m.checkNothingHasFollowed()
	m.checkNewClients()
	if m.reads == 0 {
		m.t.Error("no client has read the standby")
	}
}

// act is what happens to the standby after a round of the backup.
func (m *standbyModel) act() {
	switch m.choices.IntN(20) {
	case 0, 1:
		m.passDays()
	case 2, 3, 4:
		m.crashFollower()
		m.follow()
	case 5:
		m.crashFollower()
	case 6:
		m.promoteChosen()
	case 7:
		m.promoteDeleted()
	case 8:
		m.stopFollower()
	case 9, 10, 11:
		m.startFollower()
		m.follow()
	case 12, 13: // The follower misses this point.
	default:
		m.follow()
	}
}

// passDays lets a backup that misses no tombstone renew its copies, until the old ones expire. The follower
// applies each point, or none, or stops at an open transaction.
func (m *standbyModel) passDays() {
	follows := m.chance(2)
	m.follow()
	meanwhile := m.meanwhile
	m.meanwhile = func() {}
	defer func() { m.meanwhile = meanwhile }()
	m.heal()
	m.beginOrAbort()
	if m.oneIn(2) {
		m.beginOrAbort()
	}
	for i := range 10 {
		if i < 2 && !follows {
			m.changeAccount()
			m.changeAccount()
		}
		m.step()
		m.compact(m.accounts)
		m.clock = m.clock.Add(11 * time.Hour)
		if follows && i%3 == 0 {
			m.follow()
		}
	}
	if m.transaction != nil {
		m.beginOrAbort()
	}
	m.step()
	if m.chance(2) {
		m.stopFollower()
	}
	m.follow()
}

func (m *standbyModel) openBackup() *journal.Reader {
	return must(journal.Open(m.t.Context(), m.runner.location))
}

func (m *standbyModel) newFollower() *standby.Follower {
	return standby.New(standby.Options{Cluster: m.writer.cluster, Backup: m.writer.bucket, Interval: time.Millisecond, DeletedRetention: m.deletedRetention})
}

// startFollower begins a session that lasts over many points.
func (m *standbyModel) startFollower() {
	if m.running == nil {
		m.running = m.writer.keepFollowing(m.newFollower())
	}
}

func (m *standbyModel) stopFollower() {
	if m.running != nil {
		m.running.stop()
		m.running = nil
	}
}

// follow applies the newest point, and checks the standby. It reports whether the standby has all of the point.
func (m *standbyModel) follow() (isApplied bool) {
	point := m.openBackup().Newest()
	var status standby.Status
	m.afterCrash(func() (err error) {
		if m.running != nil {
			status, err = m.running.apply(m.t, point.Number)
			return err
		}
		f := m.newFollower()
		err = f.Once(testwait.Context(m.t))
		status = f.Status()
		return err
	})
	if m.ended {
		if status.Phase != standby.Promoted {
			m.t.Fatalf("after the promotion of the cluster, the follower is %s", status.Phase)
		}
		return false
	}
	for _, failure := range status.Failures {
		if !strings.Contains(failure, "waits to be loaded again") {
			m.t.Fatalf("point %d: %s", point.Number, failure)
		}
	}
	m.checkFollowed(point, status)
	if m.follows%4 == 0 {
		m.readStandby(point, len(status.Failures) > 0)
	}
	m.follows++
	return len(status.Failures) == 0
}

// afterCrash runs a step that must succeed. Only a late request of a crashed process may spoil its first attempt.
func (m *standbyModel) afterCrash(step func() error) {
	m.t.Helper()
	err := step()
	if err != nil && m.crashed {
		err = step()
	}
	check(m.t, err)
	m.crashed = false
}

// crashFollower cancels a new follower at one of its requests.
func (m *standbyModel) crashFollower() {
	m.stopFollower()
	err := m.writer.crashAt(10+m.choices.IntN(70), m.newFollower().Once)
	if err != nil && !errors.Is(err, context.Canceled) && !m.crashed {
		m.t.Fatal(err)
	}
	m.crashed = true
	m.noteAttempt(m.openBackup().Newest())
}

// promoteChosen promotes up to three topics by name.
func (m *standbyModel) promoteChosen() {
	var names []string
	for _, t := range m.openBackup().Newest().Topics {
		// The promotion of the whole cluster checks those whose histories change.
		isLeft := slices.Contains([]string{"accounts", "shaky", "table"}, t.Name)
		if m.isWanted(t) && !isLeft {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	m.choices.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:min(len(names), 1+m.choices.IntN(3))]
	if len(names) > 0 {
		m.promote(standby.Selection{Topics: slices.Sorted(slices.Values(names))})
	}
}

// isWanted reports whether a topic of a point belongs on the standby, and is not promoted.
func (m *standbyModel) isWanted(t state.Topic) bool {
	_, promoted := m.promoted[t.Name]
	return !promoted && t.Name != kafka.ConsumerOffsetsTopic
}

// promoteDeleted promotes one of the deleted topics that the standby has, or all of them.
func (m *standbyModel) promoteDeleted() {
	one := m.chance(2)
	m.follow()
	all := m.pointsOf(standby.Selection{Deleted: true})
	horizon := must(m.openBackup().Oldest(m.t.Context())).Number
	// The upkeep can expire the last point of a topic before the next round drops it.
	if len(all) == 0 || slices.Min(slices.Collect(maps.Values(all))) < horizon {
		return
	}
	selection := standby.Selection{Deleted: true}
	if one {
		selection.Topics = slices.Sorted(maps.Keys(all))[:1]
	}
	m.promote(selection)
}

// pointsOf returns the topics that a promotion must take, each with the number of its point.
func (m *standbyModel) pointsOf(s standby.Selection) map[string]int64 {
	newest := m.openBackup().Newest()
	points := map[string]int64{}
	for _, t := range newest.Topics {
		if !s.Deleted && m.isWanted(t) {
			points[t.Name] = newest.Number
		}
	}
	for name, t := range m.readFollowed() {
		if deletion, isDeleted := newest.Deleted[t.source]; s.Deleted && isDeleted {
			points[name] = deletion.LastPoint
		}
	}
	maps.DeleteFunc(points, func(name string, _ int64) bool { return len(s.Topics) > 0 && !slices.Contains(s.Topics, name) })
	return points
}

// promote runs a promotion after a disaster, and compares its topics with restores.
func (m *standbyModel) promote(s standby.Selection) {
	if m.hasOnlyCopyOfADeletedTopic() {
		m.follow()
	}
	needsStore := !m.withoutStore || !m.follow()
	points := m.pointsOf(s)
	o := standby.PromotionOptions{Cluster: m.writer.cluster, Backup: m.runner.Bucket, Selection: s, Progress: func(string, ...any) {}, Waiting: func([]string) {}}
	if !needsStore {
		o.Backup = nil
	}
	backupWentOn := false
	if m.chance(2) {
		backupWentOn = m.interruptPromotion(o)
	}
	m.afterCrash(func() error {
		report, err := standby.Promote(testwait.Context(m.t), o)
		// The interruption has come too late, and all deleted topics are other ones each time.
		if m.crashed && s.Deleted && len(m.pointsOf(s)) == 0 && report == nil {
			return nil
		}
		if err != nil && report != nil {
			return fmt.Errorf("promote %+v: %w: %q", s, err, report.Problems)
		}
		return err
	})
	m.ended = m.ended || (len(s.Topics) == 0 && !s.Deleted)
	m.checkPromoted(points, backupWentOn)
	if name := slices.Min(slices.Collect(maps.Keys(points))); m.chance(2) {
		check(m.t, m.target.Admin.DeleteTopics(m.t.Context(), name))
		testwait.Until(m.t, "the deletion", func() bool { return must(m.target.Topics(m.t.Context()))[name].Name == "" })
		m.promoted[name] = nil
	}
}

// hasOnlyCopyOfADeletedTopic reports whether a promotion would refuse to replace a topic, as it must.
func (m *standbyModel) hasOnlyCopyOfADeletedTopic() bool {
	newest := m.openBackup().Newest()
	for _, t := range m.readFollowed() {
		if newest.NameOf(t.source) == "" {
			return true
		}
	}
	return false
}

// interruptPromotion cancels a promotion, and reports whether the backup has gone on afterwards. It does that
// only if the promotion is known to be saved, because another one would take a later point.
func (m *standbyModel) interruptPromotion(o standby.PromotionOptions) (backupWentOn bool) {
	const catchingUp = "bringing the standby"
	step := []string{catchingUp, "importing the records", "waiting for the replicas", "opening"}[m.choices.IntN(4)]
	requests := m.choices.IntN(8)
	if step == catchingUp {
		requests = m.choices.IntN(60)
	}
	err := m.writer.crashAfterStep(step, requests, o)
	if err != nil && !errors.Is(err, context.Canceled) && !m.crashed {
		m.t.Fatalf("promote %+v: %v", o.Selection, err)
	}
	m.crashed = true
	// The last point of a deleted topic can be so old that the next round lets it expire.
	if step == catchingUp || o.Deleted {
		return false
	}
	for range 2 {
		m.world.advance(150)
		m.clock = m.clock.Add(DefaultInterval)
		m.step()
	}
	m.stopFollower()
	point := m.openBackup().Newest()
	if err := m.newFollower().Once(testwait.Context(m.t)); err != nil && !strings.Contains(err.Error(), "was interrupted") {
		m.t.Fatal(err)
	}
	m.noteAttempt(point)
	return true
}
