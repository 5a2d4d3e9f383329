package backups

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/kafkatest"
)

// stopBackup takes a restore point and dates it 56 minutes back, as if the backup had been down since.
// After an hour, the upkeep would fold the entries that replaceNewestPoint changes.
func (s *site) stopBackup(amend ...func(*state.Point)) (last state.Point) {
	s.t.Helper()
	s.copyAll()
	s.amendPoint(func(point *state.Point) {
		point.Began = time.Now().Add(-56 * time.Minute)
		point.Ended = point.Began
		point.Cluster.LastCopy++ // A point needs a change.
		for id, partition := range point.Partitions {
			partition.Progress.Newest = min(partition.Progress.Newest, point.Began.UnixMilli())
			point.Partitions[id] = partition
		}
		for _, change := range amend {
			change(point)
		}
		last = *point
		last.Number++
	})
	return last
}

// replaceNewestPoint changes the header of a point in its stored entry.
func (s *site) replaceNewestPoint(point state.Point, amend func(*state.Point)) {
	s.t.Helper()
	path := fmt.Sprintf("%s/_backup/journal/entries/%012x", s.dir, point.Number)
	var entry map[string]json.RawMessage
	check(s.t, json.NewDecoder(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(path)))))).Decode(&entry))
	amend(&point)
	entry["point"] = must(json.Marshal(point.Header))
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	check(s.t, errors.Join(json.NewEncoder(w).Encode(entry), w.Close()))
	check(s.t, os.WriteFile(path, packed.Bytes(), 0o600))
}

// writeAt sends one record to partition 0, with a timestamp some minutes ago.
func (s *site) writeAt(topic, key string, minutesAgo int) {
	s.t.Helper()
	r := client.ProducerRecord{Topic: topic, Partition: new(int32), Key: []byte(key), Value: []byte("v"), Timestamp: time.Now().Add(-time.Duration(minutesAgo) * time.Minute)}
	must(s.producer(nil).SendSync(s.t.Context(), r))
}

// atNow returns the option for a time that no earlier or later record has.
func atNow(t *testing.T) string {
	now := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	testwait.Until(t, "a later millisecond", func() bool { return time.Now().UnixMilli() > now.UnixMilli() })
	return " --at " + formatTime(now)
}

func atMinutesAgo(minutes int) string {
	return " --at " + formatTime(time.Now().Add(-time.Duration(minutes)*time.Minute))
}

func TestATimeInAnOutageGetsTheRecordsUpToIt(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a")
	s.commit("billing", "orders", 1)
	last := s.stopBackup()
	s.writeAt("orders", "b", 50)
	s.writeAt("orders", "c", 40)
	s.writeAt("orders", "bad", 20)
	s.commit("billing", "orders", 4)
	s.commit("new", "orders", 4)
	s.copyAll()

	goodTime := atMinutesAgo(30)
	s.restore(s, "--topic orders --as good --execute"+goodTime, 0, fmt.Sprint("generation ", last.Number, " of"), "get 2 more offsets")
	s.wantRecords("good", "0:a 1:b 2:c")
	s.wantOffset("billing", "good", 1)
	s.wantOffset("new", "good", 0)
	s.restore(s, "--topic orders --as good --execute"+goodTime, 0, "restored already")
	s.restore(s, "--topic orders --as good"+atMinutesAgo(45), 1, "was restored to another time. Use"+goodTime)
	s.restore(s, fmt.Sprint("--topic orders --as good --generation ", last.Number), 1, "was restored to another time")
	s.restore(s, "--topic orders --as produced --new-offsets --execute"+atMinutesAgo(45), 0)
	s.wantRecords("produced", "0:a 1:b")
	s.restore(s, "--topic orders --as produced --new-offsets"+goodTime, 1, "was restored to another time")
	if out := s.restore(s, "--topic orders --as early --execute"+atMinutesAgo(55), 0); strings.Contains(out, "Warning") {
		t.Errorf("the plan warns of a time in which nothing was written:\n%s", out)
	}
	s.wantRecords("early", "0:a")
}

func TestAnOrdinaryOrIdleTimeGetsItsPoint(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a")
	last := s.stopBackup()
	must(s.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Key: []byte("b"), Timestamp: last.Began.Add(time.Second)}))
	s.copyAll()
	s.restore(s, "--topic orders --as ordinary --execute --at "+formatTime(last.Began.Add(4*time.Second)), 0)
	s.wantRecords("ordinary", "0:a")

	// The backup ran until ten minutes ago, and then found a record with an old timestamp.
	idle := startPlainSite(t)
	idle.create("orders", 1)
	idle.write("orders", "a")
	last = idle.stopBackup()
	idle.writeAt("orders", "replayed", 50)
	found := idle.copyAll()
	idle.replaceNewestPoint(found, func(point *state.Point) { point.IdleUntil = time.Now().Add(-10 * time.Minute) })
	idle.restore(idle, "--topic orders --as copy --execute"+atMinutesAgo(30), 0, fmt.Sprint("generation ", last.Number, " of"))
	idle.wantRecords("copy", "0:a")
}

func TestAPauseBetweenTheRunsOfClusterBackupIsNoLoss(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a")
	s.stopBackup(func(point *state.Point) { point.Cluster.Chosen = false })
	s.writeAt("orders", "b", 40)
	s.restore(s, "--topic orders --as copy"+atMinutesAgo(30), 0, "older than the requested time")
}

func TestWhatAnOutageLeavesUndecidedIsALoss(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	for _, name := range []string{"replayed", "trimmed", "deleted", "again"} {
		old.create(name, 1)
		old.write(name, "a")
	}
	old.stopBackup()
	old.writeAt("replayed", "b", 50)
	old.writeAt("replayed", "old", 500)
	old.writeAt("replayed", "passing", 45)
	old.writeAt("trimmed", "gone", 50)
	old.writeAt("trimmed", "b", 40)
	must(old.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "trimmed"}: 2}))
	old.deleteTopic("deleted")
	old.deleteTopic("again")
	for name, minutes := range map[string]int{"again": 40, "created": 40, "later": 20} {
		old.createKnown(name, 1)
		old.writeAt(name, "new", minutes)
	}
	later := old.copyAll()

	s := startPlainSite(t)
	s.restore(old, "--execute"+atMinutesAgo(30), 2, "LOSS: Topic replayed lacks 2 records that may be", fmt.Sprint("--generation ", later.Number, " with --topic and --as"),
		"LOSS: Topic trimmed lacks 1 offsets", "LOSS: Topic deleted was deleted after", "Topic again was deleted and created again", "Topic later is not restored", "Restored 5 topics")
	for topic, want := range map[string]string{"replayed": "0:a 1:b", "trimmed": "0:a 2:b", "deleted": "0:a", "again": "0:new", "created": "0:new"} {
		s.wantRecords(topic, want)
	}
	s.restore(old, "--topic deleted --as undeleted", 2, "LOSS: Topic deleted was deleted between")
	s.restore(old, "--topic created --as alone"+atMinutesAgo(30), 0)

	// The range stays known, but is no loss of a later time.
	old.write("trimmed", "c")
	old.copyAll()
	s.restore(old, "--topic trimmed --as newest", 0, "Warning: Topic trimmed had 1 older offsets that no restore point has")
	for _, command := range []string{"restore-points", "verify-backup"} {
		runOffline(t, command+" --from file://"+old.dir, 0, "deleted before they were copied", "1 to 1")
		runOffline(t, command+" -o json --from file://"+old.dir, 0, `"topic": "trimmed"`, `"lastOffset": 1`)
	}
}

func TestTransactionsOfAnOutageAreWholeOrAbsent(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	topics := []string{"left", "right", "app-store-changelog"}
	for _, name := range append(topics, "input") {
		old.create(name, 1)
	}
	old.write("input", "x", "y")
	old.commit("app", "input", 1)
	txn := old.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(t.Context()))
	begin := func(key string) {
		check(t, txn.BeginTransaction())
		for _, name := range topics {
			old.send(txn, name, key)
		}
	}
	awaitMarkers := func(end int64) {
		for _, name := range topics {
			testwait.Equal(t, "the stable offset", end, func() int64 {
				return must(old.Ranges(t.Context(), must(old.Topic(t.Context(), name))))[client.TopicPartition{Topic: name}].End
			})
		}
	}
	begin("spanning")
	old.stopBackup()
	check(t, txn.CommitTransaction(t.Context()))
	begin("aborted")
	check(t, txn.AbortTransaction(t.Context()))
	begin("good")
	check(t, txn.CommitTransaction(t.Context()))
	awaitMarkers(6)
	begin("open")
	old.write("left", "plain")
	old.commit("app", "input", 2)
	when := atNow(t)
	check(t, txn.CommitTransaction(t.Context()))
	old.copyAll()

	s := startPlainSite(t)
	s.restore(old, "--execute"+when, 2, "exactly-once application, it repeats its output: group app.", "must match the positions, and their applications write the rest again: app-store-changelog.")
	s.wantRecords("left", "0:spanning 4:good 7:plain")
	s.wantRecords("right", "0:spanning 4:good")
	s.wantRecords("app-store-changelog", "")
	s.wantOffset("app", "input", 1)
	s.restore(old, "--topic right --as unread"+when, 0)
}

func TestATopicOfAnOutageGetsItsSchemasAndACLs(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t, withACLs()...)
	old.create("other", 1)
	old.stopBackup()
	registry, stop := registrytest.Start(t, old.node.Addr())
	registerSchema(t, registry, "needed", "int")
	old.createKnown("orders", 1)
	old.createACLs(topicACL("DENY", "eve", "PREFIXED", "o"))
	testwait.Until(t, "the ACL", func() bool { return len(must(old.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 1 })
	old.write("orders", "a")
	when := atNow(t)
	registerSchema(t, registry, "later", "long")
	old.copyAll()
	stop()

	s := startPlainSite(t, withACLs()...)
	if out := s.restore(old, "--execute"+when, 0, "continues with id 1003"); !strings.Contains(out, "1 ACL,") {
		t.Fatalf("the plan has no ACL:\n%s", out)
	}
	s.wantRecords("orders", "0:a")
	testwait.Equal(t, "the ACLs", fmt.Sprint([]client.ACL{topicACL("DENY", "eve", "LITERAL", "orders")}), func() string {
		return fmt.Sprint(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{})))
	})
	registry, stop = registrytest.Start(t, s.node.Addr())
	defer stop()
	if subjects := callRegistry(t, "GET", registry+"/subjects", ""); subjects != `["needed"]` {
		t.Errorf("the subjects are %s", subjects)
	}
}

func TestAnInterruptedRestoreKeepsItsTime(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	old.stopBackup()
	old.writeAt("orders", "b", 40)
	old.writeAt("orders", "bad", 20)
	old.copyAll()
	s := startSite(t)
	for name, again := range map[string]string{"moved": " --at 10m", "omitted": ""} {
		s.interruptBeforeRecords(restore.Options{Source: old.bucket(), Topics: []string{"orders"}, As: name, At: time.Now().Add(-30 * time.Minute)})
		s.restore(old, "--topic orders --at 50m --as "+name, 1, "was restored to another time")
		s.restore(old, "--topic orders --execute --as "+name+again, 0, "continues an earlier run", "An earlier run has restored up to")
		s.wantRecords(name, "0:a 1:b")
	}
}

func TestATimeAmongIncompletePointsGetsItsRecords(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	incomplete := func(point *state.Point) { point.Lacks = []string{state.LacksCut + ": a partition has no leader"} }
	last := old.stopBackup(incomplete, func(point *state.Point) {
		id, _, _ := point.TopicNamed("orders")
		partition := point.Partitions[state.PartitionID{Topic: id}]
		partition.Wanted = 2
		point.Partitions[state.PartitionID{Topic: id}] = partition
	})
	old.writeAt("orders", "seen", 500)
	old.writeAt("orders", "bad", 20)
	later := old.copyAll()
	s := startPlainSite(t)
	if out := s.restore(old, "--execute"+at(last), 2, "get 1 more offsets"); strings.Contains(out, "Topic orders lacks") {
		t.Errorf("the plan misses records:\n%s", out)
	}
	s.wantRecords("orders", "0:a 1:seen")

	old.replaceNewestPoint(later, incomplete)
	s.restore(old, "--topic orders --as early --execute"+atMinutesAgo(30), 2, "LOSS: The backup has not caught up")
	s.wantRecords("early", "0:a 1:seen")
}

func TestATimeAfterTheBackupHasStoppedIsALoss(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.writeAt("orders", "a", 58)
	s.stopBackup()
	const restoreCopy = "--topic orders --as copy --at 30m"
	s.restore(s, restoreCopy, 2, "LOSS: The backup stopped after")
	s.restore(s, "--topic orders --as copy", 0)
	verify := "verify-backup --from file://" + s.dir
	runOffline(t, verify, 0, "The newest complete restore point is 2 of")
	runOffline(t, verify+" --max-age 1d", 0)
	runOffline(t, verify+" --max-age 50m", 3, "The backup is too old")
	runOffline(t, verify+" --max-age soon", 1, "--max-age must be a positive duration")

	// Release 0.4 wrote no point of an idle cluster, so only the cluster can show a loss.
	s.amendPoint(func(point *state.Point) { point.Cluster.IntervalMs = 0 })
	s.writeAt("orders", "b", 40)
	s.writeAt("orders", "bad", 20)
	s.restore(s, "--topic orders --as copy --at 50m", 0, "Either nothing has changed since, or the backup has stopped")
	s.restore(s, restoreCopy, 2, "lacks 1 offsets of the cluster")

	s.amendPoint(func(point *state.Point) {
		point.Began = time.Now()
		point.Ended = point.Began
		point.Lacks = []string{"the quotas"}
	})
	runOffline(t, verify+" --max-age 50m -o json", 3, `"tooOld": true`)
}

func TestCompactionDuringAnOutageIsALossIfItHidesAValue(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t, kafkatest.Config("log.cleaner.backoff.ms", "20"))
	s.create("table", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	s.write("table", "a")
	s.stopBackup()
	s.write("table", "b")
	between := atNow(t)
	s.write("table", "b")
	testwait.Until(t, "the compaction", func() bool {
		s.write("table", "filler")
		return s.records("table")[1].Offset > 1
	})
	after := atNow(t)
	s.copyAll()
	s.restore(s, "--topic table --as between --execute"+between, 2, "LOSS: Topic table lacks 1 offsets", "compaction removed them")
	s.wantRecords("between", "0:a")
	s.restore(s, "--topic table --as after"+after, 0, "more offsets from point")
}

func TestADamagedPackOfAnOutageKeepsTheRecordsBeforeIt(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	old.stopBackup()
	old.writeAt("orders", "b", 50)
	old.replaceNewestPoint(old.copyAll(), func(point *state.Point) { point.Lacks = []string{state.LacksCut + ": a backlog"} })
	old.writeAt("orders", "c", 40)
	old.copyAll()
	packs := must(filepath.Glob(old.dir + "/_backup/journal/packs/*"))
	check(t, os.Remove(packs[len(packs)-1]))
	s := startPlainSite(t)
	s.restore(old, "--execute"+atMinutesAgo(30), 2, "has ended at a damaged object", filepath.Base(packs[len(packs)-1]))
	s.wantRecords("orders", "0:a 1:b")
}
