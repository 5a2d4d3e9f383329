package console_test

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"barnabas/client"
	"barnabas/internal/config"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/services/console/schemas"
	"barnabas/internal/services/console/transactions"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// produceTo writes n records to a partition through the console.
func (r rig) produceTo(topic string, partition, n int) {
	for range n {
		r.Must("POST", "/api/topics/"+topic+"/records", object{"partition": partition, "key": object{"format": "text"}}, nil)
	}
}

func TestOffsetsChangeOnlyInTheChosenPartitions(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2), kafkatest.Topic("u", 1))
	r.produceTo("t", 0, 3)
	r.produceTo("t", 1, 4)
	r.produceTo("u", 0, 2)
	all := []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}, {Topic: "u"}}
	committed := func() string {
		offsets, err := r.admin.ListConsumerGroupOffsets(t.Context(), "g")
		r.check(err)
		return fmt.Sprint(offsets[all[0]].Offset, offsets[all[1]].Offset, offsets[all[2]].Offset)
	}
	for want, reset := range map[string]groups.Reset{
		"1 4 1": {Topic: "t", Partitions: []int32{1}, To: "latest"},
		"0 0 1": {Topic: "t", To: "earliest"},
		"2 3 2": {To: "shift", Value: new(int64(1))},
	} {
		r.check(r.admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{all[0]: client.At(1), all[1]: client.At(2), all[2]: client.At(1)}))
		var shown groups.Preview
		r.Must("POST", "/api/groups/reset-preview?group=g", reset, &shown)
		changes := shown.Changes
		r.Must("PUT", "/api/groups/offsets?group=g", changes, nil)
		if got := committed(); got != want {
			t.Errorf("%+v: the offsets are %s, want %s", reset, got, want)
		}
	}
	r.refuses(400, "0 or more", "PUT", "/api/groups/offsets?group=g", []groups.Change{{Topic: "t", Offset: new(int64(-1))}})
	r.refuses(400, "group is missing", "DELETE", "/api/groups", nil)
	r.Must("PUT", "/api/groups/offsets?group=g", []groups.Change{{Topic: "u", Offset: new(int64(2))}}, nil)
	r.Must("DELETE", "/api/groups/offsets?group=g&topic=t", nil, nil)
	if got := committed(); got != "0 0 2" {
		t.Errorf("after the deletion of one topic's offsets: %s", got)
	}
	r.refuses(400, "coordinators", "DELETE", "/api/topics/__consumer_offsets", nil)
	r.refuses(400, "coordinators", "POST", "/api/topics/__consumer_offsets/partitions", object{"total": 99})
}

func TestTopicsAreCreatedAndEmptiedAsRequested(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 2), kafkatest.Topic("u", 1))
	r.Must("GET", "/api/topics", nil, nil) // fills the cache
	r.Must("POST", "/api/topics", object{"name": "compacted", "partitions": 2, "configs": object{"cleanup.policy": "compact"}}, nil)
	r.Must("GET", "/api/topics", nil, nil)
	if !bytes.Contains(r.Body, []byte("compacted")) {
		t.Errorf("the list after a change is %s", r.Body)
	}
	r.refuses(400, "", "POST", "/api/topics/compacted/records", object{})
	r.refuses(400, "POLICY_VIOLATION", "DELETE", "/api/topics/compacted/records", nil)
	r.produceTo("t", 0, 1)
	r.produceTo("t", 1, 2)
	r.produceTo("u", 0, 1)
	r.Must("DELETE", "/api/topics/t/records", nil, nil)
	want := map[client.TopicPartition]int64{{Topic: "t"}: 1, {Topic: "t", Partition: 1}: 2, {Topic: "u"}: 0}
	got, err := r.admin.ListOffsets(t.Context(), client.EarliestOffset, []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}, {Topic: "u"}}...)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the logs start at %v (%v)", got, err)
	}
}

func TestEachFieldOfAnACLIsStoredListedAndDeleted(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS"))
	base := access.ACL{Principal: "User:a", Host: "*", Permission: "ALLOW", ResourceType: "GROUP", PatternType: "LITERAL", Name: "t", Operations: []string{"READ"}}
	all := []access.ACL{base, base, base, base, base, base, base} // in the order of the list
	all[1].Host = "127.0.0.9"
	all[2].Permission = "DENY"
	all[3].PatternType = "PREFIXED"
	all[4].Name = "u"
	all[5].ResourceType = "TOPIC"
	all[6].Principal = "User:b"
	expect := func(want []access.ACL) {
		r.Until(fmt.Sprint("the list ", want), func() bool {
			var list struct{ Rows []access.ACL }
			r.Must("GET", "/api/acls", nil, &list)
			return reflect.DeepEqual(list.Rows, want)
		})
	}
	r.Must("POST", "/api/acls", all, nil)
	expect(all)
	r.Must("DELETE", "/api/acls", all[1:], nil)
	expect(all[:1])
	all[3].Name = "*"
	r.refuses(400, "The prefix *", "POST", "/api/acls", all[3:4])
}

func TestAUserHasTheRequestedCredentialsAndLosesThemAll(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	want := []access.Credential{{Mechanism: "SCRAM-SHA-256", Iterations: 4097}, {Mechanism: "SCRAM-SHA-512", Iterations: 4098}}
	r.Must("PUT", "/api/users", access.Password{Name: "bob", Password: "p", Credentials: want}, nil)
	var users backend.Paged[access.User]
	r.Until("both credentials", func() bool {
		r.Must("GET", "/api/users", nil, &users)
		return reflect.DeepEqual(users.Rows, []access.User{{Name: "bob", Credentials: want}})
	})
	r.Must("DELETE", "/api/users?name=bob", nil, nil)
	r.Until("the deletion", func() bool {
		r.Must("GET", "/api/users", nil, &users)
		return users.Total == 0
	})
}

func TestOnlyTheNamedHangingTransactionIsAborted(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1), kafkatest.Config("transaction.partition.verification.enable", "false"))
	r.writeHangingRecord("t", 4242)
	r.writeHangingRecord("t", 4343)
	var found transactions.Search
	r.Must("GET", "/api/transactions/hanging?minutes=600", nil, &found)
	if len(found.Rows) != 0 {
		t.Errorf("recent transactions hang: %s", r.Body)
	}
	r.refuses(409, "does not hang", "POST", "/api/transactions/hanging/abort", transactions.Hanging{Topic: "t", ProducerID: 4242, FirstOffset: 1})
}

func TestSchemasKeepTheirTypeAndAreOnlySoftDeleted(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	registry, _ := registrytest.Start(t, addr, "schema.compatibility.level=NONE")
	r := rigFor(t, addr, map[string]string{"schema.registry.url": registry})
	for _, schema := range []string{`{"type":"string"}`, `{"type":"boolean"}`} {
		r.Must("POST", "/api/schemas?subject=s", schemas.Definition{Type: "JSON", Schema: schema}, nil)
	}
	r.Must("DELETE", "/api/schemas?subject=s&version=1", nil, nil)
	var s schemas.Subject
	r.Must("GET", "/api/schemas/subject?subject=s", nil, &s)
	if fmt.Sprint(s.Versions) != "[2]" || s.Selected.Type != "JSON" {
		t.Errorf("the subject is %s", r.Body)
	}
	r.Must("DELETE", "/api/schemas?subject=s", nil, nil)
	direct := r.Browser()
	direct.URL = registry
	direct.Must("GET", "/schemas/ids/1", nil, nil)
}

func TestReadOnlyModeHoldsForUsersWhoHaveSignedIn(t *testing.T) {
	t.Parallel()
	root := signIn(startSecured(t, "read.only", "true"), "root")
	if status := root.Do("DELETE", "/api/topics/t", nil, nil); status != 403 {
		t.Errorf("got %d %s", status, root.Body)
	}
}

func TestSigningInAgainEndsTheFormerSession(t *testing.T) {
	t.Parallel()
	c := startSecured(t)
	response, _ := send(t, c, "POST", "/api/session", `{"user":"root","password":"root"}`)
	cookie := response.Cookies()[0]
	response, _ = send(t, c, "POST", "/api/session", `{"user":"alice","password":"alice"}`, "Origin", "https"+c.URL[len("http"):])
	if !response.Cookies()[0].Secure {
		t.Error("a cookie for an HTTPS page may travel without TLS")
	}
	if response, _ := send(t, c.Browser(), "GET", "/api/topics", "", "Cookie", cookie.Name+"="+cookie.Value); response.StatusCode != 401 {
		t.Errorf("the former cookie: status %d", response.StatusCode)
	}
}
