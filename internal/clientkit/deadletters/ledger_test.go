package deadletters

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

func TestALetterIsReturnedOnceInAnyOrder(t *testing.T) {
	r := startRig(t)
	a := r.fail(r.put("plain", "k", "a"))
	b := r.fail(r.put("plain", "k", "b"))
	c := r.fail(r.put("plain", "k", "c"))
	stale := r.plan(Options{}, a, b, c)
	r.carryOut(r.plan(Options{}, c), Returned)
	r.carryOut(r.plan(Options{}, a, c), Returned, Earlier)
	pending, returned, err := r.open().Pending(t.Context(), func(*client.Record) bool { return true })
	if err != nil || returned != 2 || len(pending) != 1 || pending[0].Record.Offset != 1 {
		t.Fatalf("pending %+v, returned %d: %v", pending, returned, err)
	}
	r.carryOut(stale, Earlier, Returned, Earlier)
	r.expectValues("plain", "a b c c a b")
}

func TestUsersAtOnceWriteNoLetterTwiceNotEvenAborted(t *testing.T) {
	r := startRig(t)
	letter := r.fail(r.put("plain", "k", "a"))
	var users sync.WaitGroup
	plans := []*Plan{r.plan(Options{}, letter), r.plan(Options{}, letter), r.plan(Options{}, letter)}
	ctx := testwait.Context(t)
	for _, p := range plans {
		users.Go(func() {
			if err := p.Return(ctx); err != nil || p.Count(Returned, Earlier) != 1 {
				t.Errorf("%+v: %v", p.Steps[0], err)
			}
		})
	}
	users.Wait()
	r.expectValues("plain", "a a")
}

// startWriter returns a writer that has read the ledger.
func (r *rig) startWriter(p *Plan) *writer {
	w := &writer{plan: p}
	r.t.Cleanup(func() { w.closeProducer(r.t.Context()) })
	r.check(w.prepare(testwait.Context(r.t)))
	return w
}

func TestAUserWhoIsOvertakenWritesNothing(t *testing.T) {
	r := startRig(t)
	letter := r.fail(r.put("plain", "k", "a"))
	slow := r.startWriter(r.plan(Options{}, letter))
	r.carryOut(r.plan(Options{}, letter), Returned)
	if err := slow.commit(t.Context(), slow.plan.Steps); !errors.Is(err, errOvertaken) {
		t.Fatal(err)
	}
	r.expectValues("plain", "a a")
}

func TestAnOpenTransactionIsWaitedForAndAnAbortedOneMarksNothing(t *testing.T) {
	r := startRig(t)
	letter := r.fail(r.put("plain", "k", "a"))
	crashed := r.startWriter(r.plan(Options{}, letter))
	r.check(crashed.producer.BeginTransaction())
	r.check(crashed.claim(t.Context(), crashed.plan.Steps))
	hurried := r.clients
	hurried.Timeout = 100 * time.Millisecond
	if _, err := Open(t.Context(), hurried, "dead"); err == nil || !strings.Contains(err.Error(), "a transaction may be open") {
		t.Fatal(err)
	}
	r.check(crashed.producer.AbortTransaction(t.Context()))
	r.carryOut(r.plan(Options{}, letter), Returned)
}

func TestALetterThatTheBrokerRefusesIsNotMarked(t *testing.T) {
	r := startRig(t, kafkatest.Topic("strict", 1, "message.timestamp.before.max.ms=60000"))
	refused := r.fail(r.put("strict", "k", "a"))
	other := r.fail(r.put("table", "k", "b"))
	p := r.plan(Options{}, refused, other)
	p.Steps[0].record.Timestamp = time.UnixMilli(1)
	r.carryOut(p, Failed, Returned)
	r.carryOut(r.plan(Options{}, refused, other), Returned, Earlier)
}

func TestATopicThatIsCreatedAgainHasNewLetters(t *testing.T) {
	r := startRig(t)
	r.carryOut(r.plan(Options{}, r.fail(r.put("plain", "k", "a"))), Returned)
	stale := r.plan(Options{}, r.fail(r.put("plain", "k", "b")))
	r.recreate("dead")
	r.carryOut(stale, Failed)
	letter := r.fail(r.put("plain", "k", "c"))
	r.carryOut(r.plan(Options{}, letter), Returned)
	r.expect(r.plan(Options{}, letter), Earlier)

	stale = r.plan(Options{}, r.fail(r.put("plain", "k", "d")))
	r.recreate("plain")
	r.carryOut(stale, Failed)
}

func TestALedgerThatWouldForgetIsRefused(t *testing.T) {
	r := startRig(t, kafkatest.Topic("dead.returned", 1))
	err := r.plan(Options{}, r.fail(r.put("plain", "k", "a"))).Return(t.Context())
	if err == nil || !strings.Contains(err.Error(), "cleanup.policy=compact") {
		t.Fatal(err)
	}
	r.expectValues("plain", "a")
}

func TestTheStoredFormOfALedger(t *testing.T) {
	l := &ledger{mailboxID: "new", pages: map[pageKey]page{}}
	for key, id := range map[string]string{"0:0": "new", "0:8192": "new", "1:0": "old", "2:0": "new"} {
		if err := l.apply(&client.Record{Key: []byte(key), Value: []byte(`{"version":1,"topicId":"` + id + `","returned":"AQ=="}`)}); err != nil {
			t.Fatal(err)
		}
	}
	if !l.has(0, 8192) || l.has(0, 8193) || l.has(0, 8200) || l.has(1, 0) {
		t.Errorf("%+v", l.pages)
	}
	records, err := l.changes([]*Step{{Offset: 8192 + 9}}, map[int32]int64{0: 8192, 2: 8191})
	var got []string
	for _, r := range records {
		got = append(got, string(r.Key)+"="+string(r.Value))
	}
	if want := `0:0= 0:8192={"version":1,"topicId":"new","returned":"AQI="} 1:0=`; err != nil || strings.Join(got, " ") != want {
		t.Errorf("%q: %v", got, err)
	}
	l.restored = true
	if !l.has(1, 0) {
		t.Error("a restored topic has lost its marks")
	}
	for _, foreign := range [][2]string{{"order", "{}"}, {"0:1", `{"version":1}`}, {"0:0", `{"version":2}`}, {"0:0", "{}"}, {"0:0", `{"version":1,"returned":7}`}} {
		if l.apply(&client.Record{Key: []byte(foreign[0]), Value: []byte(foreign[1])}) == nil {
			t.Errorf("%q is accepted", foreign)
		}
	}
	long := strings.Repeat("x", 248)
	if name := ledgerName(long + "a"); len(name) != maxTopicName || name == ledgerName(long+"b") {
		t.Errorf("the name is %s", name)
	}
}

func FuzzALedgerReadsOrRefusesAnyRecord(f *testing.F) {
	f.Add([]byte("0:8192"), []byte(`{"version":1,"topicId":"","returned":"AQ=="}`), uint32(8192))
	f.Fuzz(func(t *testing.T, key, value []byte, offset uint32) {
		l := &ledger{pages: map[pageKey]page{}}
		if err := l.apply(&client.Record{Key: key, Value: value}); l.has(0, int64(offset)) && err != nil {
			t.Errorf("a refused record marks a letter: %v", err)
		}
	})
}
