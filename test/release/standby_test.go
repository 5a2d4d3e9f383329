package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestReleasedCopiesOfASourceContinue opens three clusters that the release has filled from one backup: a standby
// that is following, one that is half promoted, and the target of an unfinished restore with an offset margin.
// Each has three items. The backup has a later restore point with a fourth.
func TestReleasedCopiesOfASourceContinue(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.5"), func(t *testing.T, r release) {
		if recording() {
			recordCopies(t, b, r)
		}
		for name, test := range map[string]func(*testing.T, *kit.Barnabas, release, backupStore){
			"following": continueFollowing, "read and promoted without the store": readAndPromoteAlone,
			"half promoted": finishPromotion, "margins": finishRestoreWithMargin,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				store := backupStore{dir: t.TempDir()}
				unpack(t, r.file("source-backup.tar.gz"), store.dir)
				test(t, b, r, store)
			})
		}
	})
}

// prepareNodeWithACLs prepares a node on which ACLs can restrict the test's own user.
func prepareNodeWithACLs(t *testing.T, b *kit.Barnabas) *kit.Node {
	node, err := kit.PrepareNode(b, t.TempDir(), slices.Concat(timeless, []string{
		"log.cleaner.enable=false",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
	})...)
	check(t, err)
	node.EndWith(t)
	return node
}

func startNodeWithACLs(t *testing.T, b *kit.Barnabas) *kit.Node {
	node := prepareNodeWithACLs(t, b)
	check(t, node.Format())
	check(t, node.Start())
	return node
}

func openNodeWithACLs(t *testing.T, b *kit.Barnabas, archive string) *kit.Node {
	node := prepareNodeWithACLs(t, b)
	unpack(t, archive, node.Dir)
	check(t, node.Start())
	return node
}

// recordCopies leaves the standby with a deleted topic, an open transaction, ACLs and a quota. The last restore
// point has committed that transaction, and lacks bob's ACLs and the quota.
func recordCopies(t *testing.T, b *kit.Barnabas, r release) {
	source := prepareNodeWithACLs(t, b)
	check(t, source.AddProperties("super.users=User:ANONYMOUS"))
	check(t, source.Format())
	check(t, source.Start())
	cl := newClient(t, source.Address())
	admin := kadm.NewClient(cl)
	store := backupStore{dir: t.TempDir()}
	backUp := func(item string) {
		produceValue(t, source, "items", item)
		check(t, startBackup(t, b, source, "store="+store.url(), keepAllPoints).Kill())
	}
	for _, topic := range []string{"items", "plain", "gone"} {
		createTopic(t, admin, topic, 1)
	}
	createTopic(t, admin, "transactions", 2)
	writeBatches(t, source, "plain", kgo.NoCompression())
	produceValue(t, source, "gone", "only on the standby")
	produceValue(t, source, "items", "item-1")
	writeTransaction(t, source, "committed", 10, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryCommit) })
	writeTransaction(t, source, "aborted", 20, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryAbort) })
	writeTransaction(t, source, "open", 30, nil)
	commitOffset(t, cl, "billing", "items", 1)
	commitOffset(t, cl, "billing", "plain", 30)
	createACLs(t, admin)
	createQuota(t, admin)
	backUp("item-2")

	standby := startNodeWithACLs(t, b)
	check(t, follow(t, b, standby, store).Kill())
	_, err := admin.DeleteTopic(t.Context(), "gone")
	check(t, err)
	backUp("item-3")
	check(t, follow(t, b, standby, store).Stop())
	check(t, standby.Stop())
	pack(t, r.file("standby.tar.gz"), standby.Dir, "data")

	check(t, standby.Start())
	failAtItems(t, standby, promoteCommand(b, standby, store, "--source-lost", "--offset-margin", fmt.Sprint(recordedMargin)))
	pack(t, r.file("half-promoted.tar.gz"), standby.Dir, "data")
	recordMargins(t, b, r, store)

	commitOpenTransaction(t, source)
	removeBobAndQuota(t, admin)
	backUp("item-4")
	pack(t, r.file("source-backup.tar.gz"), store.dir, "_backup")
}

func removeBobAndQuota(t *testing.T, admin *kadm.Client) {
	deleteACLsOf(t, admin, "User:bob")
	quotas, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &alice.user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Remove: true}},
	}})
	check(t, err)
	check(t, quotas[0].Err)
}

func deleteACLsOf(t *testing.T, admin *kadm.Client, principal string) {
	filter := kadm.NewACLs().AnyResource().Allow(principal).AllowHosts().Deny(principal).DenyHosts().Operations(kadm.OpAny).ResourcePatternType(kadm.ACLPatternAny)
	results, err := admin.DeleteACLs(t.Context(), filter)
	check(t, err)
	for _, result := range results {
		check(t, result.Err)
	}
}

// follow starts a follower, and returns when it has applied the newest restore point.
func follow(t *testing.T, b *kit.Barnabas, standby *kit.Node, store backupStore, properties ...string) *kit.Service {
	follower, err := b.StartService(t, t.TempDir(), "standby", append(properties, "bootstrap.servers="+standby.Address(), "store="+store.url(), "interval.ms=200")...)
	check(t, err)
	testwait.NoError(t, "the newest restore point on the standby", func() error {
		var status struct{ NewestPoint, AppliedPoint struct{ Number int64 } }
		page := request(t, follower, "GET /status", "")
		check(t, json.Unmarshal([]byte(page), &status))
		if status.AppliedPoint.Number == 0 || status.AppliedPoint != status.NewestPoint {
			return errors.New(page)
		}
		return nil
	})
	return follower
}

func promoteCommand(b *kit.Barnabas, standby *kit.Node, store backupStore, options ...string) []string {
	return append([]string{b.Binary, "cluster", "promote", "--bootstrap-server", standby.Address(), "--from", store.url(), "--execute"}, options...)
}

// failAtItems runs a restore or a promotion that may not change the configuration of the topic items, and stops the
// node. That topic then has its records, its margin and its groups' offsets, but is still held. The others are open.
func failAtItems(t *testing.T, node *kit.Node, command []string) {
	const user = "User:ANONYMOUS"
	admin := kadm.NewClient(newClient(t, node.Address()))
	for _, acl := range []*kadm.ACLBuilder{kadm.NewACLs().Deny(user).Operations(kadm.OpAlterConfigs), kadm.NewACLs().Allow(user).Operations(kadm.OpAll)} {
		created, err := admin.CreateACLs(t.Context(), acl.Topics("items").ResourcePatternType(kadm.ACLPatternLiteral))
		check(t, err)
		check(t, created[0].Err)
	}
	out, err := kit.Run(exec.CommandContext(t.Context(), command[0], command[1:]...))
	check(t, err)
	if out.Exit != 1 || !strings.Contains(out.Stderr, "topic items: ") {
		t.Fatalf("%q: exit %d\n%s%s", command, out.Exit, out.Stdout, out.Stderr)
	}
	deleteACLsOf(t, admin, user)
	check(t, node.Stop())
}

// continueFollowing requires that the follower appends to the release's partitions, and removes the ACLs and the
// quota. It may do either only if it has understood the release's saved state.
func continueFollowing(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	standby := openNodeWithACLs(t, b, r.file("standby.tar.gz"))
	expectLines(t, storedItems(standby), items(1, 3))
	follower := follow(t, b, standby, store)
	testwait.Contains(t, func() string { return request(t, follower, "GET /metrics", "") },
		"\nbarnabas_standby_reloads_total 0\n", "\nbarnabas_standby_failures 0\n", "\nbarnabas_standby_deleted_topics 1\n")
	expectLines(t, storedItems(standby), items(1, 4))
	testwait.NoError(t, "the removal of bob's ACLs and of the quota", func() error {
		lines, err := describe(t, []string{standby.Address()}, (*reader).security)
		access := strings.Join(lines, "\n")
		if !strings.Contains(access, "User:alice") || strings.Contains(access, "User:bob") || strings.Contains(access, "quota") {
			return errors.Join(err, fmt.Errorf("the standby has:\n%s", access))
		}
		return err
	})
	check(t, follower.Stop())

	execute(t, standby.Dir, promoteCommand(b, standby, store, "--deleted", "--topic", "gone")...)
	execute(t, standby.Dir, promoteCommand(b, standby, store, "--source-lost")...)
	expectValues(t, standby, "gone", "only on the standby")
	expectValues(t, standby, "items", items(1, 4)...)
	expectCopy(t, standby, r.file("standby.txt"))
}

// readAndPromoteAlone requires that the release's standby serves its records and its groups' offsets once the follower
// has applied a point, and that it then needs no store. The result must be that of the release's promotion.
func readAndPromoteAlone(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	standby := openNodeWithACLs(t, b, r.file("standby.tar.gz"))
	follower := follow(t, b, standby, store, "read.without.acls=true") // No ACL of the source names items.
	expectValues(t, standby, "items", items(1, 4)...)
	requireHeld(t, standby, "items")
	cl := newClient(t, standby.Address())
	testwait.Equal(t, "the offset of billing", 1, func() int64 {
		offsets, _ := kadm.NewClient(cl).FetchOffsets(t.Context(), "billing") // It has none after an error.
		return offsets["items"][0].At
	})
	check(t, follower.Stop())
	check(t, os.RemoveAll(store.dir))

	promote := []string{b.Binary, "cluster", "promote", "--bootstrap-server", standby.Address(), "--execute"}
	execute(t, standby.Dir, append(promote, "--deleted", "--topic", "gone")...)
	execute(t, standby.Dir, append(promote, "--source-lost")...)
	expectCopy(t, standby, r.file("standby.txt"))
	added, err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "items", Value: []byte("new"), Timestamp: future}).First()
	check(t, err)
	if added.Offset < 4+smallestDefaultMargin {
		t.Errorf("a new record has offset %d, which the source may have issued", added.Offset)
	}
}

// finishPromotion repeats the release's command. The promotion must keep its restore point and its margins.
func finishPromotion(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	standby := openNodeWithACLs(t, b, r.file("half-promoted.tar.gz"))
	requireHeld(t, standby, "items")
	execute(t, standby.Dir, promoteCommand(b, standby, store, "--source-lost", "--offset-margin", fmt.Sprint(recordedMargin))...)
	execute(t, standby.Dir, promoteCommand(b, standby, store, "--deleted", "--topic", "gone")...)
	expectValues(t, standby, "items", items(1, 3)...)
	expectCopy(t, standby, r.file("half-promoted.txt"))
	expectMargins(t, b, standby)
}

// expectCopy compares the result of a restore or a promotion with that of the release.
func expectCopy(t *testing.T, node *kit.Node, file string) {
	t.Helper()
	expectDescription(t, file, func() ([]string, error) {
		return describe(t, []string{node.Address()}, (*reader).restoredTopics, (*reader).groups, (*reader).security)
	})
}
