package groupmember

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestALeaseEndsByTheClockAndIsNotRevived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Session
		s.renew(time.Minute)
		first := s.Lease()
		time.Sleep(59 * time.Second)
		s.renew(time.Minute)
		time.Sleep(59 * time.Second)
		if !first.Held() || s.Lease() != first {
			t.Fatal("a renewal did not extend the lease")
		}
		time.Sleep(time.Second)
		s.renew(time.Minute)
		if first.Held() || !s.Lease().Held() {
			t.Fatal("a late renewal did not replace the lease")
		}
		s.end()
		if s.Lease().Held() {
			t.Error("the lease outlasts an eviction")
		}
	})
}
