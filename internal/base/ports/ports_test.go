package ports

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func TestAReservedPortCanBeBoundButNotReservedAgain(t *testing.T) {
	var first, second Reservations
	at, err := first.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	if second.reserve(at) == nil {
		t.Errorf("%s was reserved twice", at)
	}
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	if Check(at.String()) == nil {
		t.Errorf("%s counts as free while it has a listener", at)
	}
	marker := first.markers[0]
	if err := errors.Join(l.Close(), first.Release(), second.Release()); err != nil {
		t.Error(err)
	}
	if err := marker.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Release left the socket open: %v", err)
	}
}

func TestAHeldPortIsNotReservedUntilItsHoldExpires(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var r Reservations
	at, err := r.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	end, err := Hold(at)
	if err := errors.Join(err, r.Release()); err != nil {
		t.Fatal(err)
	}
	if r.reserve(at) == nil {
		t.Errorf("%s was reserved while it was held", at)
	}
	past := time.Now().Add(-2 * holdLimit)
	if err := errors.Join(os.Chtimes(holdPath(at), past, past), CheckHold(at), end(), r.Release()); err != nil {
		t.Error(err)
	}
}
