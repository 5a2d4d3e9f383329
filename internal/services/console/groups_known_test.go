package console_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/services/console/transactions"
	"barnabas/kafkatest"
)

// expectWithBasis sends a change as a page does, and expects a status.
func (r rig) expectWithBasis(status int, basis backend.Basis, method, path string, body any) {
	r.t.Helper()
	encoded, err := json.Marshal(body)
	r.check(err)
	response, text := send(r.t.(*testing.T), r.Console, method, path, string(encoded), "Content-Type", "application/json", "If-Match", `"`+string(basis)+`"`)
	if basis == "" || (response.StatusCode != status && (status != 200 || response.StatusCode >= 300)) {
		r.t.Errorf("%s %s with the basis %q: got %d %s, want %d", method, path, basis, response.StatusCode, text, status)
	}
}

func (r rig) commitOffset(topic string, offset int64) {
	r.t.Helper()
	r.check(r.admin.AlterConsumerGroupOffsets(r.t.Context(), "g", client.Offsets{{Topic: topic}: client.At(offset)}))
}

func TestAChangeOfAGroupIsRefusedOnceItsOffsetsHaveMoved(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1), kafkatest.Topic("u", 1))
	r.write(r.engine(), "t", 150, nil)
	read := func() (shown groups.Preview, g groups.Group) {
		r.Must("POST", "/api/groups/reset-preview?group=g", groups.Reset{Topic: "t", To: "shift", Value: new(int64(-10))}, &shown)
		r.Must("GET", "/api/groups/describe?group=g", nil, &g)
		return shown, g
	}
	r.commitOffset("t", 13)
	shown, g := read()
	r.commitOffset("t", 142)
	r.expectWithBasis(412, shown.Basis, "PUT", "/api/groups/offsets?group=g", shown.Changes)
	r.expectWithBasis(412, g.TopicBases["t"], "DELETE", "/api/groups/offsets?group=g&topic=t", nil)
	r.expectWithBasis(412, g.Basis, "DELETE", "/api/groups?group=g", nil)

	// New records and the offsets of other topics are no part of the basis.
	shown, _ = read()
	r.write(r.engine(), "t", 1, nil)
	r.commitOffset("u", 0)
	r.expectWithBasis(200, shown.Basis, "PUT", "/api/groups/offsets?group=g", shown.Changes)
	_, g = read()
	if *g.Partitions[0].Committed != 132 {
		t.Errorf("%s", r.Body)
	}
	r.commitOffset("u", 1)
	r.expectWithBasis(200, g.TopicBases["t"], "DELETE", "/api/groups/offsets?group=g&topic=t", nil)
	r.Must("GET", "/api/groups/describe?group=g", nil, &g)
	r.expectWithBasis(200, g.Basis, "DELETE", "/api/groups?group=g", nil)

	r.Must("POST", "/api/groups/reset-preview?group=g", groups.Reset{Topic: "t", To: "latest"}, &shown)
	r.check(r.admin.DeleteTopics(t.Context(), "t"))
	r.check(r.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1}))
	r.Until("the new topic", func() bool {
		var again groups.Preview
		return r.Do("POST", "/api/groups/reset-preview?group=g", groups.Reset{Topic: "t", To: "latest"}, &again) == 200 && again.Changes[0].End == 0
	})
	r.expectWithBasis(412, shown.Basis, "PUT", "/api/groups/offsets?group=g", shown.Changes)
}

func TestAPreviewCountsThePartitionsWithoutAnOffset(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2))
	r.write(r.engine(), "t", 10, nil)
	r.produceTo("t", 1, 4)
	_, err := r.admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "t", Partition: 1}: 1})
	r.check(err)
	r.commitOffset("t", 8)
	for to, want := range map[string][4]int64{"latest": {2, 0, 3, 0}, "earliest": {0, 8, 0, 0}} {
		var shown groups.Preview
		r.Must("POST", "/api/groups/reset-preview?group=g", groups.Reset{Topic: "t", To: to}, &shown)
		if c := shown.Changes; [4]int64{c[0].Skipped, c[0].Repeated, c[1].Skipped, c[1].Repeated} != want {
			t.Errorf("%s: %s", to, r.Body)
		}
	}
}

func TestAGroupThatNeverCommitsHasAnUnknownLag(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2))
	r.write(r.engine(), "t", 10, nil)
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": r.addr, "group.id": "g", "group.protocol": "consumer", "enable.auto.commit": "false"})
	r.check(err)
	defer func() { r.check(consumer.Close()) }()
	r.check(consumer.Subscribe([]string{"t"}, client.RebalanceListener{}))
	var list groups.List
	r.Until("the assignment", func() bool {
		_, err := consumer.TryPoll()
		r.check(err)
		r.Must("GET", "/api/groups", nil, &list)
		return list.Total == 1 && list.Rows[0].Uncommitted == 1 // The other partition is empty.
	})
	var g groups.Group
	r.Must("GET", "/api/groups/describe?group=g", nil, &g)
	said := slices.ContainsFunc(g.Findings, func(f groups.Finding) bool { return f.Title == "The group has never committed" })
	if !list.LagIncomplete || !said || !g.LagIncomplete || !g.Members[0].LagIncomplete {
		t.Errorf("%+v\n%s", list, r.Body)
	}
}

func TestABlockedGroupNamesItsTransactionWhichIsFoundByTopic(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1), kafkatest.Topic("u", 1))
	for _, topic := range []string{"u", "t"} {
		producer := r.engine(kgo.TransactionalID("to-"+strings.ToUpper(topic)), kgo.TransactionTimeout(10*time.Minute))
		r.check(producer.BeginTransaction())
		r.write(producer, topic, 1, nil)
	}
	r.commitOffset("t", 0)
	r.awaitGroup("?group=g", "the transaction", func(g groups.Group) bool {
		if testing.Short() { // The finding takes 10 s.
			return g.Partitions[0].Blocked
		}
		return slices.ContainsFunc(g.Findings, func(f groups.Finding) bool {
			return f.Blocker != nil && *f.Blocker == groups.Blocker{Topic: "t", TransactionalID: "to-T"}
		})
	})
	var list backend.Paged[transactions.Transaction]
	r.Must("GET", "/api/transactions?topic=t", nil, &list)
	if list.Total != 1 || list.Rows[0].ID != "to-T" {
		t.Fatalf("%s", r.Body)
	}
	abort := transactions.Abort{ID: "to-T", StartedMs: list.Rows[0].StartedMs}
	r.expectWithBasis(412, "other", "POST", "/api/transactions/abort", abort)
	r.expectWithBasis(200, list.Rows[0].Basis, "POST", "/api/transactions/abort", abort)
}

func TestACommitBeyondTheEndIsNoLagOfZero(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	r.write(r.engine(), "t", 6, nil)
	r.commitOffset("t", 500)
	var list groups.List
	var g groups.Group
	r.Must("GET", "/api/groups", nil, &list)
	r.Must("GET", "/api/groups/describe?group=g", nil, &g)
	if !list.LagIncomplete || list.Rows[0].BeyondEnd != 1 || g.Partitions[0].Lag != nil || len(g.Findings) != 1 || g.Findings[0].Title != "Records may be skipped" {
		t.Errorf("%+v\n%s", list, r.Body)
	}
	r.Until("a lag that counts all topics, since there is no authorizer", func() bool {
		r.Must("GET", "/api/groups", nil, &list)
		return !list.PermittedOnly
	})
}

func TestAUserUnderACLsLearnsThatOnlyPermittedTopicsCount(t *testing.T) {
	t.Parallel()
	var list groups.List
	signIn(startSecured(t), "alice").Must("GET", "/api/groups", nil, &list)
	if !list.PermittedOnly {
		t.Errorf("%+v", list)
	}
}
