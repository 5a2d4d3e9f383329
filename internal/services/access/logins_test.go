package access

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/httpd"
)

// fakeKafka accepts the password "right" of the users that it has not deleted.
type fakeKafka struct {
	mu                  sync.Mutex
	deleted             map[string]bool
	down                bool
	delay               time.Duration
	checks, open, peaks int
}

func (k *fakeKafka) with(change func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change()
}

func (k *fakeKafka) check(ctx context.Context, c Credentials) (Login, error) {
	k.mu.Lock()
	k.checks++
	k.open++
	k.peaks = max(k.peaks, k.open)
	down := k.down
	delay := k.delay
	rejected := k.deleted[c.User] || c.Secret != "right"
	k.mu.Unlock()
	defer k.with(func() { k.open-- })
	if down {
		<-ctx.Done()
		return Login{}, errors.New("no broker responds")
	}
	time.Sleep(delay)
	if rejected {
		return Login{}, httpd.Errorf(CodeNotAuthenticated, "rejected")
	}
	return Login{Principal: userType + c.User}, nil
}

func withLogins(t *testing.T, test func(*testing.T, *fakeKafka, *Logins)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		kafka := &fakeKafka{deleted: map[string]bool{}, delay: 10 * time.Millisecond}
		logins := NewLogins(kafka.check)
		defer logins.Close()
		test(t, kafka, logins)
	})
}

func right(user string) Credentials { return Credentials{User: user, Secret: "right"} }

// outcome is "accepted", "unconfirmed" or the status of the error.
func outcome(t *testing.T, logins *Logins, c Credentials) string {
	t.Helper()
	login, err := logins.Verify(t.Context(), c)
	if refusal, ok := errors.AsType[*httpd.Error](err); ok {
		return strconv.Itoa(refusal.Status())
	}
	switch {
	case err != nil:
		return err.Error()
	case login.Unconfirmed:
		return "unconfirmed"
	}
	return "accepted"
}

func expect(t *testing.T, logins *Logins, c Credentials, want string) {
	t.Helper()
	if got := outcome(t, logins, c); got != want {
		t.Fatalf("%s with %q: %s, want %s", c.User, c.Secret, got, want)
	}
}

func TestDeletedUserIsRefusedWithinFiveSeconds(t *testing.T) {
	for _, gap := range []time.Duration{10 * time.Millisecond, 1900 * time.Millisecond, 3900 * time.Millisecond, time.Hour} {
		withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
			expect(t, logins, right("shop"), "accepted")
			expect(t, logins, Credentials{User: "shop", Secret: "wrong"}, "401")
			kafka.with(func() { kafka.deleted["shop"] = true })
			deleted := time.Now()
			for time.Sleep(gap); outcome(t, logins, right("shop")) != "401"; time.Sleep(gap) {
				if time.Since(deleted) > 5*time.Second {
					t.Fatalf("a request every %v is accepted after %v", gap, time.Since(deleted))
				}
			}
			expect(t, logins, right("shop"), "401")
		})
	}
}

func TestBusyCallerNeverWaitsAndCostsFewChecks(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		expect(t, logins, right("shop"), "accepted")
		for range 2000 {
			time.Sleep(10 * time.Millisecond)
			began := time.Now()
			expect(t, logins, right("shop"), "accepted")
			if time.Since(began) > 0 {
				t.Fatal("a request has waited for a check")
			}
		}
		synctest.Wait()
		kafka.with(func() {
			if kafka.checks > 11 {
				t.Errorf("%d checks in 20 seconds", kafka.checks)
			}
		})
	})
}

func TestThousandCallersHoldFewConnections(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		var callers sync.WaitGroup
		for i := range 1000 {
			callers.Go(func() {
				for range 10 {
					if got := outcome(t, logins, right(strconv.Itoa(i))); got != "accepted" {
						t.Errorf("caller %d: %s", i, got)
					}
					time.Sleep(time.Second)
				}
			})
		}
		callers.Wait()
		kafka.with(func() {
			if kafka.peaks > 2*maxChecks {
				t.Errorf("%d checks at a time", kafka.peaks)
			}
		})
	})
}

func TestKnownCallerReadsForAnHourOfAnOutage(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		expect(t, logins, right("shop"), "accepted")
		kafka.with(func() { kafka.down = true })
		for range 3 {
			time.Sleep(15 * time.Minute)
			expect(t, logins, right("shop"), "unconfirmed")
			expect(t, logins, right("new"), "503")
			expect(t, logins, Credentials{User: "shop", Secret: "wrong"}, "503")
		}
		time.Sleep(15 * time.Minute)
		expect(t, logins, right("shop"), "503")
		kafka.with(func() { kafka.down = false })
		expect(t, logins, right("shop"), "accepted")
	})
}

func TestWaitingBehindOtherChecksIsNoOutage(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		const others = 5 * maxChecks
		for i := range others + 1 {
			expect(t, logins, right(strconv.Itoa(i)), "accepted")
		}
		kafka.with(func() {
			kafka.delay = time.Second
			kafka.deleted["0"] = true
		})
		time.Sleep(time.Minute)
		var callers sync.WaitGroup
		defer callers.Wait()
		for i := range others {
			callers.Go(func() { outcome(t, logins, right(strconv.Itoa(i+1))) })
		}
		synctest.Wait()
		expect(t, logins, right("0"), "401")
	})
}

func TestFailedLoginsDoNotDelayARevocation(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		expect(t, logins, right("shop"), "accepted")
		kafka.with(func() {
			kafka.delay = 500 * time.Millisecond
			kafka.deleted["shop"] = true
		})
		time.Sleep(maxLoginAge)
		var flood sync.WaitGroup
		defer flood.Wait()
		for i := range 500 {
			flood.Go(func() { outcome(t, logins, Credentials{User: "guess", Secret: strconv.Itoa(i)}) })
		}
		synctest.Wait()
		began := time.Now()
		expect(t, logins, right("shop"), "401")
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("the check waited %v", waited)
		}
	})
}

func TestTableOfLoginsIsBounded(t *testing.T) {
	withLogins(t, func(t *testing.T, _ *fakeKafka, logins *Logins) {
		for i := range maxLogins + 3 {
			expect(t, logins, right(strconv.Itoa(i)), "accepted")
		}
		if _, kept := logins.accepted[logins.KeyOf(right("2"))]; kept || len(logins.accepted) != maxLogins {
			t.Errorf("%d results; one of the oldest is kept: %v", len(logins.accepted), kept)
		}
	})
}

func FuzzPrincipalOfAToken(f *testing.F) {
	f.Add("e30.eyJzdWIiOiJzaG9wIn0.")
	f.Fuzz(func(t *testing.T, token string) {
		if principal := (Brokers{Claim: "sub"}).principal(Credentials{Secret: token}); principal == userType {
			t.Error("a principal without a name")
		}
	})
}

func TestRevokedCallerLearnsItDuringAFloodOfLogins(t *testing.T) {
	withLogins(t, func(t *testing.T, kafka *fakeKafka, logins *Logins) {
		expect(t, logins, right("shop"), "accepted")
		for range maxChecks {
			logins.firstSlots <- struct{}{}
		}
		kafka.with(func() { kafka.deleted["shop"] = true })
		time.Sleep(recheckAge)
		expect(t, logins, right("shop"), "accepted") // the check that this starts has no waiting request
		time.Sleep(time.Second)
		expect(t, logins, right("shop"), "401")
		kafka.with(func() { kafka.down = true })
		expect(t, logins, right("shop"), "503")
	})
}
