package budget

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"barnabas/internal/base/testwait"
)

// mustBypassLock fails unless the account can take and return a byte while the lock is held.
func mustBypassLock(t *testing.T, a *Account) {
	t.Helper()
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	done := make(chan struct{})
	go func() {
		if a.TryTake(1) {
			a.Return(1)
			close(done)
		}
	}()
	testwait.Receive(t, "the account to take and return without the lock", done)
}

// A follower always has a fetch in progress, so its account is never empty.
func TestLockIsBypassedAgainAfterAShortage(t *testing.T) {
	b := New(100)
	b.SetPriorityReserve(100)
	client := b.Open()
	follower := b.Open()
	follower.Prioritize()
	mustBypassLock(t, &follower)

	mustTake(t, &client, 100)
	mustTake(t, &follower, 10)
	client.Return(100)
	mustTake(t, &follower, 10)
	follower.Return(10)
	mustBypassLock(t, &client)
	if used := b.Used(); used != 10 {
		t.Errorf("%d bytes are used, want 10", used)
	}
}

func TestLimitHoldsWhileSomeBypassTheLockAndOthersTakeIt(t *testing.T) {
	const limit = 1000
	b := New(limit)
	var held atomic.Int64
	var wg sync.WaitGroup
	for seed := range uint64(8) {
		wg.Go(func() {
			a := b.Open()
			r := rand.New(rand.NewPCG(seed, 2))
			for range 5000 {
				n := r.Int64N(400)
				if !a.TryTake(n) {
					continue
				}
				if sum := max(held.Add(n), b.Used()); sum > limit {
					t.Errorf("%d bytes are held", sum)
					return
				}
				runtime.Gosched()
				held.Add(-n)
				a.Return(n)
			}
		})
	}
	wg.Wait()
	if used := b.Used(); used != 0 {
		t.Errorf("%d bytes are used at the end", used)
	}
}
