package backups

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/restore/groupplan"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest/requestfault"
	"barnabas/kafkatest"
)

func (s *site) deleteGroup(group string) {
	s.t.Helper()
	check(s.t, s.Admin.DeleteConsumerGroups(s.t.Context(), group))
}

// wantOffsets compares all committed offsets of a group, as fmt prints them by partition.
func (s *site) wantOffsets(group, want string) {
	s.t.Helper()
	offsets := map[string]string{}
	for p, o := range must(s.Admin.ListConsumerGroupOffsets(s.t.Context(), group)) {
		offsets[p.String()] = fmt.Sprint(o.Offset, o.Metadata)
	}
	if got := fmt.Sprint(offsets); got != "map["+want+"]" {
		s.t.Errorf("group %s has %s, want %s", group, got, want)
	}
}

func TestADeletedGroupGetsItsLastOffsets(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startPlainSite(t)
	s.create("orders", 2)
	s.write("orders", "a", "b", "c")
	s.commit("billing", "orders", 1)
	s.commit("audit", "orders", 3)
	s.copyAll()
	s.deleteGroup("audit")
	check(t, s.Admin.AlterConsumerGroupOffsets(ctx, "billing", client.Offsets{{Topic: "orders"}: {Offset: 2, Metadata: "m"}}))
	settings := client.GroupConfigs("billing")
	check(t, s.Admin.AlterConfigs(ctx, client.ConfigChanges{settings: {client.Set("consumer.session.timeout.ms", "50000"), client.Set("consumer.heartbeat.interval.ms", "6000")}}))
	own := func() string {
		return fmt.Sprint(must(s.Configs(ctx, client.GroupConfigs, []string{"billing"}))["billing"].Own)
	}
	testwait.Contains(t, own, "50000")
	last := s.copyAll()
	s.deleteGroup("billing")
	check(t, s.Admin.AlterConfigs(ctx, client.ConfigChanges{settings: {client.Unset("consumer.session.timeout.ms"), client.Set("consumer.heartbeat.interval.ms", "7000")}}))
	testwait.Contains(t, own, "7000")
	s.write("orders", "d")
	newest := s.copyAll()

	out := s.restore(s, "--group billing", 0, fmt.Sprint("Group billing: restore point ", last.Number, " of"), "Add --execute",
		"Also: consumer.session.timeout.ms=50000", "keeps its setting consumer.heartbeat.interval.ms=7000")
	if !regexp.MustCompile(`orders\s+0\s+-\s+2\s+2\s+orders\s+1\s+-\s+-\s+0`).MatchString(out) {
		t.Errorf("the table is wrong:\n%s", out)
	}
	s.restore(s, "--group billing --group biling --execute", 1, "No restore point has an offset of group biling")
	s.restore(s, "--group billing --execute"+at(newest), 1, "has no offset at restore point")
	s.wantOffsets("billing", "")

	var plan groupplan.Plan
	check(t, json.NewDecoder(strings.NewReader(s.restore(s, "--group billing --group audit --execute -o json", 0))).Decode(&plan))
	if g := plan.Groups[1]; g.ID != "billing" || g.Generation != last.Number || g.Offsets[0].Current != nil || g.Offsets[0].Restored != 2 {
		t.Errorf("the plan has %+v", g)
	}
	s.wantOffsets("billing", "orders-0:2m orders-1:0")
	s.wantOffsets("audit", "orders-0:3 orders-1:0")
	testwait.Contains(t, own, "50000", "7000")
	s.wantRecords("orders", "0:a 1:b 2:c 3:d")
}

func TestAResetGroupNeedsATime(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	for _, topic := range []string{"orders", "refunds", "later"} {
		s.create(topic, 1)
		s.write(topic, "a", "b", "c")
	}
	s.commit("billing", "orders", 1)
	s.commit("billing", "refunds", 2)
	before := s.copyAll()
	s.commit("billing", "orders", 3)
	s.commit("billing", "refunds", 3)
	s.restore(s, "--group billing --execute", 1, "replaced only if you choose the point")
	after := s.copyAll()
	s.restore(s, "--group billing --execute", 1, "would repair no offset", "--at with a time before the reset")
	if out := s.restore(s, "--group billing --execute"+at(after), 0, "choose an earlier time", "Nothing was changed"); strings.Contains(out, "Restored") {
		t.Errorf("it claims a repair:\n%s", out)
	}
	member := s.join("billing", "later")
	s.restore(s, "--group billing --execute"+at(before), 1, "Group billing has members")
	check(t, member.Close())
	s.restore(s, "--group billing --topic orders --topic refund --execute"+at(before), 1, "an offset in topic refund at")
	s.wantOffsets("billing", "orders-0:3 refunds-0:3")

	s.restore(s, "--group billing --topic orders --execute"+at(before), 0, "Restored 1 group")
	s.wantOffsets("billing", "orders-0:1 refunds-0:3")
	s.commit("billing", "later", 3)
	s.restore(s, fmt.Sprint("--group billing --execute --generation ", before.Number), 2, "LOSS: Group billing keeps its current offsets in these topics", ": later.")
	s.wantOffsets("billing", "later-0:3 orders-0:1 refunds-0:2")

	s.copyAll()
	check(t, s.Admin.DeleteConsumerGroupOffsets(t.Context(), "billing", []client.TopicPartition{{Topic: "refunds"}}...))
	s.copyAll()
	s.restore(s, "--group billing --topic refunds --execute", 0)
	s.wantOffset("billing", "refunds", 2)
}

func TestAShareGroupGetsItsStartOffsets(t *testing.T) {
	t.Parallel()
	s := startGroupSite(t)
	s.create("jobs", 1)
	s.write("jobs", "a", "b", "c")
	s.setStart("workers", "jobs", 1)
	before := s.copyAll()
	s.setStart("workers", "jobs", 3)
	s.restore(s, "--group workers --execute"+at(before), 0, "Share group workers: restore point")
	s.wantStarts("workers", "jobs-0:1")

	s.deleteGroup("workers")
	s.copyAll()
	s.commit("workers", "jobs", 0)
	s.restore(s, "--group workers --execute"+at(before), 1, "another type in the target")
	s.deleteGroup("workers")
	s.restore(s, "--group workers --execute", 0)
	member, records := s.take("workers", "jobs", 2)
	if first := string(records[0].Record.Key); first != "b" {
		t.Errorf("the group continues with %s", first)
	}
	s.restore(s, "--group workers --execute"+at(before), 1, "Group workers has members")
	check(t, member.Close())
}

func TestARestoredGroupSkipsNoRecordOfChangedTopics(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	for _, topic := range []string{"gone", "recreated", "trimmed", "ahead"} {
		s.create(topic, 1)
		s.write(topic, "a", "b", "c")
		s.commit("billing", topic, 1)
	}
	s.commit("billing", "ahead", 4)
	s.copyAll()
	s.deleteGroup("billing")
	s.deleteTopic("gone")
	s.deleteTopic("recreated")
	s.createKnown("recreated", 1)
	s.write("recreated", "x", "y")
	s.write("ahead", "d", "e")
	must(s.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "trimmed"}: 3}))
	s.copyAll()

	s.restore(s, "--group billing --topic gone --execute", 1, "No offset of group billing can be restored")
	s.restore(s, "--group billing --topic trimmed", 2, "LOSS: Group billing, topic trimmed, partition 0: up to 2 records")
	s.restore(s, "--group billing --execute", 2, "LOSS: Group billing gets no offsets in topic gone", "LOSS: Group billing gets no offsets in topic recreated",
		"topic ahead, partition 0: the saved offset is past")
	s.wantOffsets("billing", "ahead-0:3 trimmed-0:3")
}

func TestAGroupIsRestoredInTopicsThatKeptTheirOffsets(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a", "b")
	s.commit("billing", "orders", 1)
	early := s.copyAll()
	s.write("orders", "bad", "bad")
	s.commit("billing", "orders", 4)
	late := s.copyAll()

	// The topic goes back, and is then restored from that copy.
	s.deleteTopic("orders")
	s.createKnown("other", 1)
	s.write("other", "x")
	member := s.join("billing", "other")
	s.restore(s, "--topic orders --execute"+at(early), 1, "it has members")
	check(t, member.Close())
	s.restore(s, "--group billing --execute"+at(early), 1, "A restore of topic orders has not finished")
	s.restore(s, "--topic orders --execute"+at(early), 0)
	for range 2 {
		s.write("orders", "new")
		s.restore(s, "--group billing --execute"+at(late), 0, "the saved offset is past")
		s.wantOffset("billing", "orders", 2)
		s.restore(s, "--group billing --execute"+at(early), 0)
		s.wantOffset("billing", "orders", 1)
		copied := s.copyAll()
		s.deleteTopic("orders")
		s.restore(s, "--topic orders --execute"+at(copied), 0)
	}

	other := startPlainSite(t)
	other.restore(s, "--topic orders --new-offsets --skip-offsets --execute"+at(early), 0)
	other.restore(s, "--group billing --execute"+at(early), 1, "nor restored from it at the same offsets")
	other.wantOffsets("billing", "")
}

func TestAGroupIsRestoredInATopicThatWasRestoredToATimeInAnOutage(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a")
	s.commit("billing", "orders", 1)
	last := s.stopBackup()
	s.writeAt("orders", "b", 50)
	s.writeAt("orders", "bad", 20)
	s.copyAll()

	other := startPlainSite(t)
	other.restore(s, "--topic orders --skip-offsets --execute"+atMinutesAgo(30), 0)
	other.wantRecords("orders", "0:a 1:b")
	other.restore(s, fmt.Sprint("--group billing --execute --generation ", last.Number), 0)
	other.wantOffset("billing", "orders", 1)
}

func TestAGroupIsRestoredInATieredTopic(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("orders")
	old.commit("billing", "orders", 7)
	old.addTieredPoint()
	old.deleteGroup("billing")
	command := "restore --group billing --execute --from " + old.config
	if out := old.run(command, 0); strings.Contains(out, "Warning") {
		t.Errorf("it warns:\n%s", out)
	}
	old.wantOffset("billing", "orders", 7)

	s := startSite(t)
	s.run("restore --skip-offsets --execute --from "+old.config, 2)
	s.write("orders", "x", "y")
	s.restore(old, "--group billing", 1, "add --storage-config")
	s.run(command, 0, "the saved offset is past")
	s.wantOffset("billing", "orders", 6)
}

// A node is started from an older copy of its disk, and gets other records at the offsets that a group had read.
func TestARestoredGroupSkipsNoRecordAfterATruncation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restarts bool
		exit     int
		offset   int64
	}{
		"the new records have a new leader epoch": {offset: 2},
		"they have the epoch of the lost ones":    {restarts: true, exit: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "node")
			older := filepath.Join(t.TempDir(), "node")
			s := startPlainSite(t, kafkatest.Dir(dir))
			s.create("orders", 1)
			s.write("orders", "a", "b")
			testwait.NoError(t, "a copy of the disk", func() error { return errors.Join(os.RemoveAll(older), os.CopyFS(older, os.DirFS(dir))) })
			if c.restarts {
				check(t, s.node.Crash())
				check(t, s.node.Restart())
			}
			s.write("orders", "lost", "lost")
			s.commit("billing", "orders", 4)
			s.copyAll()
			check(t, s.node.Crash())
			check(t, errors.Join(os.RemoveAll(dir), os.Rename(older, dir), s.node.Restart()))
			s.write("orders", "x", "y", "z")
			s.wantRecords("orders", "0:a 1:b 2:x 3:y 4:z")
			s.restore(s, "--group billing --execute", c.exit, "Group billing, topic orders, partition 0")
			s.wantOffset("billing", "orders", c.offset)
		})
	}
}

func TestAGroupIsRestoredFromAGenerationOfTheLastRelease(t *testing.T) {
	t.Parallel()
	old := &site{config: storeConfig(t, releasedGenerations(t))}
	s := startPlainSite(t)
	s.restore(old, "--topic table --skip-offsets --execute", 0)
	s.restore(old, "--group readers --topic table --execute", 0, "restore point 2 of")
	s.wantOffset("readers", "table", 2)
}

func TestAGroupIsRestoredWithTheDocumentedPermissions(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.create("orders", 1)
	s.write("orders", "a", "b")
	s.commit("billing", "orders", 1)
	s.copyAll()
	s.deleteGroup("billing")
	onGroup := topicACL("ALLOW", "ANONYMOUS", "LITERAL", "billing")
	onGroup.ResourceType = "GROUP"
	onCluster := client.ACL{ResourceType: "CLUSTER", ResourceName: "kafka-cluster", PatternType: "LITERAL", Principal: "User:ANONYMOUS", Host: "*", Operation: "CLUSTER_ACTION", Permission: "DENY"}
	s.createACLs(topicACL("ALLOW", "ANONYMOUS", "LITERAL", "orders"), onGroup, onCluster)
	testwait.Until(t, "the ACLs", func() bool {
		_, err := s.Admin.DescribeACLs(t.Context(), client.ACLFilter{})
		return errors.Is(err, client.ErrClusterAuthorization)
	})
	s.restore(s, "--group billing --execute", 0)
	s.wantOffset("billing", "orders", 1)
}

func TestAFailedRequestOfAGroupRestoreIsReported(t *testing.T) {
	t.Parallel()
	whole, _ := backUpWholeCluster(t)
	requestfault.Check(t, []requestfault.Row{{
		Name:  "restore of groups",
		Fails: []string{"OffsetFetch 1", "OffsetCommit 1", "AlterShareGroupOffsets 1"},
		Prepare: func(t *testing.T) requestfault.Run {
			s := startTarget(t)
			s.restore(&site{config: whole}, "--skip-offsets --execute", 0)
			run := s.restoreRun(t, whole, "--group billing --group workers")
			run.State = s.describeWhole
			run.Want = "1:a 2:b map[segment.ms:7000000]; billing at 2; workers at 2 with map[share.isolation.level:read_committed]; " +
				"1 ACL; map[request_percentage:900]; 5000000 bytes"
			return run
		},
	}})
}

// Each case changes the point, so that it describes a log that the node no longer has.
func TestARestoredGroupSkipsNoRecordOfAReplacedLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		amend  func(*state.Partition)
		exit   int
		offset int64
		text   string
	}{
		"intact":           {amend: func(p *state.Partition) { p.Issued++ }, offset: 2, text: "Restored 1 group"},
		"another batch":    {amend: func(p *state.Partition) { p.Progress.Last.CRC++ }, exit: 2, text: "truncated or replaced"},
		"no evidence":      {amend: func(p *state.Partition) { p.Progress = state.Progress{} }, offset: 2, text: "cannot show whether"},
		"shorter, unknown": {amend: func(p *state.Partition) { *p = state.Partition{Wanted: 9} }, exit: 2, text: "truncated or replaced"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startPlainSite(t)
			s.create("orders", 1)
			s.write("orders", "a", "b", "c")
			s.commit("billing", "orders", 2)
			id, _, _ := s.copyAll().TopicNamed("orders")
			s.deleteGroup("billing")
			s.amendPoint(func(point *state.Point) {
				p := point.Partitions[state.PartitionID{Topic: id}]
				c.amend(&p)
				point.Partitions[state.PartitionID{Topic: id}] = p
			})
			s.restore(s, "--group billing --execute", c.exit, c.text)
			s.wantOffset("billing", "orders", c.offset)
		})
	}
}

func TestGroupRestoreRefusesOptionsOfTopics(t *testing.T) {
	t.Parallel()
	for options, text := range map[string]string{
		"--topic a --as b":       `"[group]" can't be used with option "[as]"`,
		"--skip-offsets":         `"[group]" can't be used with option "[skip-offsets]"`,
		"--generation none":      "--generation cannot be none",
		"--generation 1 --at 1h": `"[at]" can't be used`,
	} {
		runOffline(t, "restore --bootstrap-server 127.0.0.1:26999 --from "+t.TempDir()+" --group g "+options, 1, text)
	}
}
